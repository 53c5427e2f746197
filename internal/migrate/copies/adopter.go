package copies

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Adopter hands the copies over to their clients. Nacos does not show which values an operator has
// set, so those in which a copy differs from its client's first registration become a [naming.Guess].
// A nil Adopter does nothing.
type Adopter struct {
	cfg     Config
	copied  atomic.Pointer[map[naming.Key]*naming.View] // as the node started; nil once the window is over
	adopted sync.Map                                    // of target
	used    wake.Signal
}

// Config configures an [Adopter] or a [Takeover]. Only the former uses Origin, FirstStart and Registered.
type Config struct {
	Logger     *slog.Logger
	Record     func(events.Event)
	Registry   naming.Registry
	Reader     naming.Reader
	Origin     Origin
	FirstStart bool // otherwise nothing is guessed; see [FirstStart]
	Registered Registered
	// AwaitPeers waits, for a limited time, until the other nodes serve this node's durable writes.
	AwaitPeers func(context.Context)
}

type target struct {
	naming.Key
	naming.Addr
}

const (
	// maxAge is the age of a cutover from which a starting node takes no instance for a copy.
	maxAge = 10 * time.Minute
	// window is how long clients take to come back, from the first of them.
	window = 2 * naming.ConnectionGrace
)

// NewAdopter returns nil unless the cutover is recent. Call it before the node serves.
func NewAdopter(cfg Config) *Adopter {
	if time.Since(cfg.Origin.At) > maxAge {
		return nil
	}
	copied := map[naming.Key]*naming.View{}
	for key := range cfg.Reader.Services("") {
		copied[key] = cfg.Reader.View(key)
	}
	a := &Adopter{cfg: cfg, used: wake.New()}
	a.copied.Store(&copied)
	return a
}

// Run returns when the adoption has ended.
func (a *Adopter) Run(ctx context.Context) {
	if a == nil {
		return
	}
	select {
	case <-a.used:
		_ = wake.Sleep(ctx, window)
	case <-time.After(maxAge):
	case <-ctx.Done():
	}
	a.copied.Store(nil)
	a.adopted.Clear()
}

// find returns the copies that are listed at an address, and those that the node started with.
func (a *Adopter) find(t target, ephemeral bool) (listed, original []*naming.Instance) {
	copied := a.copied.Load()
	if copied == nil {
		return nil, nil
	}
	a.used.Send()
	original = copiesAt((*copied)[t.Key], t.Addr, ephemeral)
	if _, adopted := a.adopted.Load(t); adopted || len(original) == 0 {
		return nil, nil
	}
	return copiesAt(a.cfg.Reader.View(t.Key), t.Addr, ephemeral), original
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

// adopt calls register so that the listed values do not change in between.
func (a *Adopter) adopt(ctx context.Context, key naming.Key, instances []*naming.Instance, ephemeral bool, register func() error) error {
	if a.copied.Load() == nil {
		return register()
	}
	selfDisabled := map[target]bool{}
	for addr, registered := range byAddr(instances) {
		t := target{key, addr}
		listed, original := a.find(t, ephemeral)
		if len(listed) == 0 {
			continue
		}
		if a.cfg.FirstStart {
			a.logFailure(t, a.cfg.guess(ctx, t, slices.Concat(original, listed), registered, a.cfg.Registered.at(t)))
		}
		selfDisabled[t] = offline(original) && offline(registered)
	}
	if err := register(); err != nil {
		return err
	}
	for t, reset := range selfDisabled {
		a.adopted.Store(t, true)
		if reset {
			_, err := a.cfg.Registry.Do(ctx, t.Key, naming.Reset{Addr: t.Addr, OfflineOnly: true})
			a.logFailure(t, err)
		}
	}
	return nil
}

// logFailure lets a registration go on: an instance with another weight is better than none.
func (a *Adopter) logFailure(t target, err error) {
	if err != nil {
		a.cfg.Logger.Warn("cannot carry over the operator's edits of an instance from Nacos; check its values",
			"service", t.Key, "ip", t.IP, "port", t.Port, "err", err)
	}
}
