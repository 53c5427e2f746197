package copies

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Adopter hands the copies over to their clients. Nacos does not show which values an operator has
// set, so those in which a copy differs from its client's first registration become an override.
// A nil Adopter does nothing.
type Adopter struct {
	log        *slog.Logger
	registry   naming.Registry
	reader     naming.Reader
	awaitPeers func(context.Context)
	copied     atomic.Pointer[map[naming.Key]*naming.View] // as the node started; nil once the window is over
	adopted    sync.Map                                    // of target
	used       wake.Signal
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
// awaitPeers waits, for a limited time, until the other nodes serve this node's durable writes.
func NewAdopter(log *slog.Logger, origin Origin, registry naming.Registry, reader naming.Reader, awaitPeers func(context.Context)) *Adopter {
	if time.Since(origin.At) > maxAge {
		return nil
	}
	copied := map[naming.Key]*naming.View{}
	for key := range reader.Services("") {
		copied[key] = reader.View(key)
	}
	a := &Adopter{log: log, registry: registry, reader: reader, awaitPeers: awaitPeers, used: wake.New()}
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

// find returns the copies that are listed at an address, and whether they were copied as offline.
func (a *Adopter) find(t target, ephemeral bool) (listed []*naming.Instance, wasOffline bool) {
	copied := a.copied.Load()
	if copied == nil {
		return nil, false
	}
	a.used.Send()
	original := copiesAt((*copied)[t.Key], t.Addr, ephemeral)
	if _, adopted := a.adopted.Load(t); adopted || len(original) == 0 {
		return nil, false
	}
	return copiesAt(a.reader.View(t.Key), t.Addr, ephemeral), offline(original)
}

// copiesAt returns the instances at an address that may be copies. A persistent one has no mark.
func copiesAt(v *naming.View, addr naming.Addr, ephemeral bool) (found []*naming.Instance) {
	if v == nil {
		return nil
	}
	for _, in := range naming.AtHost(v.All(), addr.IP, addr.Port) {
		awaitsClient := in.Client != nil && in.Client.Node == process
		mayBeCopy := awaitsClient || in.Precedence == naming.ByHeartbeat || !in.Ephemeral
		if mayBeCopy && in.Cluster == addr.Cluster && in.Ephemeral == ephemeral {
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
		listed, wasOffline := a.find(t, ephemeral)
		if len(listed) == 0 {
			continue
		}
		if patch := edits(listed, registered); patch.Weight != nil || patch.Metadata != nil {
			a.write(ctx, t, patch)
			a.awaitPeers(ctx) // the registration bypasses raft, and would overtake the override
		}
		selfDisabled[t] = wasOffline && offline(registered)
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

// write only logs a failure: an instance with another weight is better than none.
func (a *Adopter) write(ctx context.Context, t target, cmd naming.Command) {
	if _, err := a.registry.Do(ctx, t.Key, cmd); err != nil {
		a.log.Warn("cannot carry over the operator's edits of an instance from Nacos; check its values",
			"service", t.Key, "ip", t.IP, "port", t.Port, "err", err)
	}
}

// revisionKeys are metadata that Dubbo changes with each start or export. If they differ, the copy
// is outdated, and pinning its metadata would break calls.
var revisionKeys = []string{"timestamp", "dubbo.metadata.revision"}

// edits returns the weight and metadata that all copies at an address have, and a registration lacks.
func edits(listed, registered []*naming.Instance) naming.Patch {
	first := listed[0]
	patch := naming.Patch{Addr: first.Addr()}
	edited := func(lacks func(*naming.Instance) bool) bool {
		return !slices.ContainsFunc(listed, lacks) && slices.ContainsFunc(registered, lacks)
	}
	if edited(func(in *naming.Instance) bool { return in.Weight != first.Weight }) {
		patch.Weight = new(first.Weight)
	}
	var metadata naming.Metadata
	for _, pair := range first.Metadata {
		if !edited(func(in *naming.Instance) bool { return !slices.Contains(in.Metadata, pair) }) {
			continue
		}
		if slices.Contains(revisionKeys, pair.Key) {
			return patch
		}
		metadata = append(metadata, pair)
	}
	if metadata != nil {
		patch.Metadata = &metadata
	}
	return patch
}
