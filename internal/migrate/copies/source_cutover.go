package copies

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// cutoverSource has the copies that a cutover has installed before the node's start.
type cutoverSource struct {
	cfg    Config
	copied atomic.Pointer[map[naming.Key]*naming.View] // as the node started; nil once the window is over
	used   wake.Signal
}

const (
	// cutoverID identifies the migration, of which a store has only one.
	cutoverID = "cutover"
	// maxAge is the age of a cutover from which a starting node takes no instance for a copy.
	maxAge = 10 * time.Minute
	// window is how long clients take to come back, from the first of them.
	window = 2 * naming.ConnectionGrace
)

// NewCutoverAdopter returns nil unless the cutover is recent. Call it before the node serves.
func NewCutoverAdopter(cfg Config) *Adopter {
	if time.Since(cfg.Origin.At) > maxAge {
		return nil
	}
	copied := map[naming.Key]*naming.View{}
	for key := range cfg.Reader.Services("") {
		copied[key] = cfg.Reader.View(key)
	}
	s := &cutoverSource{cfg: cfg, used: wake.New()}
	s.copied.Store(&copied)
	return &Adopter{source: s}
}

func (s *cutoverSource) awaitEnd(ctx context.Context) {
	select {
	case <-s.used:
		_ = wake.Sleep(ctx, window)
	case <-time.After(maxAge):
	case <-ctx.Done():
	}
	s.copied.Store(nil)
}

func (s *cutoverSource) migration(naming.Key) string {
	if s.copied.Load() == nil {
		return ""
	}
	return cutoverID
}

// find returns the copies that are listed at an address, and those that the node started with.
func (s *cutoverSource) find(t target, ephemeral bool) (listed, original []*naming.Instance) {
	copied := s.copied.Load()
	if copied == nil {
		return nil, nil
	}
	s.used.Send()
	original = copiesAt((*copied)[t.Key], t.Addr, ephemeral)
	if len(original) == 0 {
		return nil, nil
	}
	return copiesAt(s.cfg.Reader.View(t.Key), t.Addr, ephemeral), original
}

// copiesAt returns the instances at an address that may be copies.
func copiesAt(v *naming.View, addr naming.Addr, ephemeral bool) (found []*naming.Instance) {
	if v == nil {
		return nil
	}
	for _, in := range naming.AtHost(v.All(), addr.IP, addr.Port) {
		if in.MayBeCopy() && in.Cluster == addr.Cluster && in.Ephemeral == ephemeral {
			found = append(found, in)
		}
	}
	return found
}

func (s *cutoverSource) arrive(ctx context.Context, a arrival) (endCopies func(), _ error) {
	listed, original := s.find(a.target, a.ephemeral)
	if !a.first || len(listed) == 0 {
		return nil, nil
	}
	if s.cfg.FirstStart {
		s.logFailure(a.target, s.cfg.guess(ctx, a.target, slices.Concat(original, listed), a.registered, s.cfg.Registered.at(a.target)))
	}
	// The registration itself ends the copy. If both are offline, that state was the application's, and no override.
	selfDisabled := offline(original) && offline(a.registered)
	return func() {
		if selfDisabled {
			_, err := s.cfg.Registry.Do(ctx, a.Key, naming.Reset{Addr: a.Addr, OfflineOnly: true})
			s.logFailure(a.target, err)
		}
	}, nil
}

func (s *cutoverSource) beat(ctx context.Context, r registry, key naming.Key, beat naming.Beat) (naming.Result, error) {
	t := target{key, beat.Addr}
	listed, _ := s.find(t, true)
	if len(listed) == 0 || !listed[0].Published() || r.adopter.hasArrived(t, cutoverID) {
		return r.next.Do(ctx, key, beat)
	}
	// From now on heartbeats keep the copy. This one is reported as unknown, so that an SDK registers.
	_, err := r.next.Do(ctx, key, naming.Register{Instance: withHeartbeats(listed[0].Base())})
	return naming.Result{}, err
}

// deregistered has nothing to do, because the rules of services end these copies.
func (*cutoverSource) deregistered(context.Context, target) {}

// earlier returns nothing, so every redo is applied.
func (*cutoverSource) earlier(naming.Key, []*naming.Instance) []*naming.Instance { return nil }

// logFailure only logs. An instance with another weight is better than none, so its registration goes on.
func (s *cutoverSource) logFailure(t target, err error) {
	if err != nil {
		s.cfg.Logger.Warn("cannot carry over the operator's edits of an instance from Nacos; check its values",
			"service", t.Key, "ip", t.IP, "port", t.Port, "err", err)
	}
}
