package copies

import (
	"context"
	"slices"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// bridgeSource has the copies of a bridge that takes over running applications. Those are its mirrored and
// merged instances, which are current when their clients arrive.
type bridgeSource struct {
	cfg    Config
	bridge Bridge
}

// Bridge is what an [Adopter] needs of the bridge. Only ForwardBeat blocks.
type Bridge interface {
	// TakingOver returns the ID of the bridge if it takes a service over, and otherwise "".
	TakingOver(naming.Key) string
	// Claimed reports whether a persistent instance was registered at any node during this bridge.
	Claimed(naming.Key, *naming.Instance) bool
	// Registered returns what applications are known to have registered on the remote at an instance's address,
	// the latest first.
	Registered(naming.Key, *naming.Instance) []*naming.Instance
	// ForwardBeat passes on the heartbeat of a mirrored instance, and reports whether that stays on the remote.
	ForwardBeat(context.Context, naming.Key, *naming.Instance) bool
}

// NewBridgeAdopter returns the adopter for all takeovers of a node's bridge.
func NewBridgeAdopter(cfg Config, bridge Bridge) *Adopter {
	return &Adopter{source: &bridgeSource{cfg, bridge}}
}

// awaitEnd lasts as long as the node, because an operator may start a takeover at any time.
func (*bridgeSource) awaitEnd(ctx context.Context) { <-ctx.Done() }

func (s *bridgeSource) migration(key naming.Key) string { return s.bridge.TakingOver(key) }

// arrive fails if it cannot keep the edits. The copy then stays listed, and the client tries again.
func (s *bridgeSource) arrive(ctx context.Context, a arrival) (endCopies func(), _ error) {
	claimed := !a.registered[0].Ephemeral && s.bridge.Claimed(a.Key, a.registered[0])
	if a.first && !claimed {
		err := s.keepEdits(ctx, a.target, a.registered)
		if err != nil && errdefs.KindOf(err) != errdefs.KindNotFound { // the copy may have just ended
			return nil, errdefs.Unavailable("keep the operator's edits of the instance from Nacos: %w", err)
		}
	}
	return func() { s.unmirror(ctx, a.target) }, nil
}

func (s *bridgeSource) deregistered(ctx context.Context, t target) { s.unmirror(ctx, t) }

// keepEdits stores the values of the copies that a first registration lacks.
func (s *bridgeSource) keepEdits(ctx context.Context, t target, registered []*naming.Instance) error {
	v := s.cfg.Reader.View(t.Key)
	if v == nil {
		return nil
	}
	copied := slices.DeleteFunc(slices.Clone(naming.AtHost(v.Instances, t.IP, t.Port)), func(in *naming.Instance) bool {
		fromApplication := in.Ephemeral && !in.Client.IsMirror()
		return in.Cluster != t.Cluster || in.Ephemeral != registered[0].Ephemeral || fromApplication
	})
	if len(copied) == 0 {
		return nil
	}
	own := s.bridge.Registered(t.Key, copied[0])
	drained := offline(copied) && !offline(registered) && !offlineByItself(copied[0], own)
	if drained && !v.Overrides[t.Addr].SetsEnabled() {
		drain := naming.Patch{Addr: t.Addr, Enabled: new(false)} // no guess, because no registration may end it
		if err := s.cfg.infer(ctx, t, copied[0], drain, []string{string(naming.EnabledField)}); err != nil {
			return err
		}
	}
	return s.cfg.guess(ctx, t, copied, registered, own)
}

// unmirror removes the mirrored instances at an address, which the bridge cannot do once the remote is off.
func (s *bridgeSource) unmirror(ctx context.Context, t target) {
	if v := s.cfg.Reader.View(t.Key); v != nil {
		for _, in := range naming.AtHost(v.All(), t.IP, t.Port) {
			if in.Client.IsMirror() && in.Ordinal <= 1 {
				_, _ = s.cfg.Registry.Do(ctx, t.Key, naming.Unmirror(in)) // otherwise it ends with the bridge
			}
		}
	}
}

func (s *bridgeSource) beat(ctx context.Context, r registry, key naming.Key, beat naming.Beat) (naming.Result, error) {
	if listed := s.mirrored(target{key, beat.Addr}); listed != nil {
		// While its other connections can still change the instance on the remote, it stays there.
		if s.bridge.ForwardBeat(ctx, key, listed) {
			return naming.Result{Known: true, Interval: naming.BeatInterval(listed.Metadata)}, nil
		}
		if err := s.registerOwn(ctx, r, key, listed); err != nil {
			return naming.Result{}, err
		}
	}
	return r.register(ctx, key, beat, beat.Instance)
}

// mirrored returns the listed instance at an address if it is a mirrored one, or nil.
func (s *bridgeSource) mirrored(t target) *naming.Instance {
	if v := s.cfg.Reader.View(t.Key); v != nil {
		if in := v.FindClient(t.IP, t.Port, true); in != nil && in.Client.IsMirror() && in.Cluster == t.Cluster {
			return in
		}
	}
	return nil
}

// registerOwn repeats, at the first heartbeat, what the application had registered on the remote. Its SDK
// would register less, such as an offline instance as online, and its heartbeats would stall if the remote held that.
func (s *bridgeSource) registerOwn(ctx context.Context, r registry, key naming.Key, listed *naming.Instance) error {
	own := s.bridge.Registered(key, listed)
	if len(own) == 0 {
		// The heartbeat would make an offline state the application's own, which its next registration ends.
		online := withHeartbeats(listed)
		online.Enabled = true
		return s.keepEdits(ctx, target{key, listed.Addr()}, []*naming.Instance{online})
	}
	in := withHeartbeats(own[0])
	in.ID, in.Cluster = listed.ID, listed.Cluster
	_, err := r.Do(ctx, key, naming.Register{Instance: in})
	return err
}

// earlier returns what applications have registered at the addresses of instances, there or here, if
// their service is taken over.
func (s *bridgeSource) earlier(key naming.Key, at []*naming.Instance) (found []*naming.Instance) {
	if s.bridge.TakingOver(key) == "" {
		return nil
	}
	v := s.cfg.Reader.View(key)
	for _, in := range at {
		found = append(found, s.bridge.Registered(key, in)...)
		if v == nil {
			continue
		}
		for _, listed := range naming.AtHost(v.Instances, in.IP, in.Port) {
			found = append(found, listed.Base())
		}
	}
	return found
}
