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

// Config configures an [Adopter].
type Config struct {
	Logger     *slog.Logger
	Record     func(events.Event)
	Registry   naming.Registry
	Reader     naming.Reader
	Origin     Origin
	FirstStart bool // otherwise nothing is guessed; see [FirstStart]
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
			a.guess(ctx, t, slices.Concat(original, listed), registered)
		}
		selfDisabled[t] = offline(original) && offline(registered)
	}
	if err := register(); err != nil {
		return err
	}
	for t, reset := range selfDisabled {
		a.adopted.Store(t, true)
		if reset {
			a.write(ctx, t, naming.Reset{Addr: t.Addr, OfflineOnly: true})
		}
	}
	return nil
}

// guess keeps the values of the copies that a registration lacks.
func (a *Adopter) guess(ctx context.Context, t target, copied, registered []*naming.Instance) {
	patch := edits(copied, registered)
	if v := a.cfg.Reader.View(t.Key); v != nil {
		patch.Guesses = patch.Guesses.Without(v.Overrides[t.Addr].Sets)
	}
	if len(patch.Guesses) == 0 || !a.write(ctx, t, patch) {
		return
	}
	fields := patch.Guesses.Fields() // without values, which may be secret
	a.cfg.Logger.Info("inferred an override: the instance keeps what Nacos listed, until its application changes that or you run nactor instance reset",
		"service", t.Key, "ip", t.IP, "port", t.Port, "fields", fields)
	a.cfg.Record(events.Event{
		Kind: events.OverrideInferred, Resource: events.Service(t.Key),
		IP: t.IP, Port: t.Port, Cluster: t.Cluster, Persistent: !copied[0].Ephemeral, Details: &events.Details{Changed: fields},
	})
	a.cfg.AwaitPeers(ctx) // the registration bypasses raft, and would overtake the override
}

// write only logs a failure: an instance with another weight is better than none.
func (a *Adopter) write(ctx context.Context, t target, cmd naming.Command) (ok bool) {
	_, err := a.cfg.Registry.Do(ctx, t.Key, cmd)
	if err != nil {
		a.cfg.Logger.Warn("cannot carry over the operator's edits of an instance from Nacos; check its values",
			"service", t.Key, "ip", t.IP, "port", t.Port, "err", err)
	}
	return err == nil
}

// revisionKeys are metadata that Dubbo changes with each start or export. If they differ, the copy
// is outdated, and pinning its metadata would break calls.
var revisionKeys = []string{"timestamp", "dubbo.metadata.revision"}

// edits returns the values that all copies at an address have, and a registration lacks.
func edits(copied, registered []*naming.Instance) naming.Patch {
	first := copied[0]
	patch := naming.Patch{Addr: first.Addr(), Guesses: guessesAbout(naming.WeightField, copied, registered)}
	if patch.Guesses != nil {
		patch.Weight = new(first.Weight)
	}
	if first.Enabled && offline(registered) { // it starts offline, and a deployment script brings it online
		if found := guessesAbout(naming.EnabledField, copied, registered); found != nil {
			patch.Enabled, patch.Guesses = new(true), append(patch.Guesses, found...)
		}
	}
	var metadata naming.Metadata
	var guesses naming.Guesses
	for _, pair := range first.Metadata {
		found := guessesAbout(naming.MetadataField(pair.Key), copied, registered)
		if found == nil {
			continue
		}
		if slices.Contains(revisionKeys, pair.Key) {
			return patch
		}
		metadata = append(metadata, pair)
		guesses = append(guesses, found...)
	}
	if metadata != nil {
		patch.Metadata = &metadata
		patch.Guesses = append(patch.Guesses, guesses...)
	}
	return patch
}

// guessesAbout returns nil unless the copies agree on a field, and a registration differs.
func guessesAbout(f naming.Field, copied, registered []*naming.Instance) (guesses naming.Guesses) {
	differs := func(in *naming.Instance) bool { return f.Of(in) != f.Of(copied[0]) }
	if slices.ContainsFunc(copied, differs) || !slices.ContainsFunc(registered, differs) {
		return nil
	}
	for _, in := range registered {
		if g := (naming.Guess{Field: f, First: f.Of(in)}); !slices.Contains(guesses, g) {
			guesses = append(guesses, g)
		}
	}
	return guesses
}
