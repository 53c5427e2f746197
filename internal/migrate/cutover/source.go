package cutover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// batch is what has changed in Java since the previous one. A batch with the number 0 has everything.
type batch struct {
	Number     int
	Plan       plan
	Switches   []*backup.Switch  // only with the number 0
	Registered copies.Registered // likewise
	Services   []service
	Fence      fenceOrder
}

const (
	// listLag is how long Java takes to list a change that it has acknowledged.
	listLag = time.Second
	// maxListLag is how long a busy Java may take, or one that gets an ephemeral instance from another node.
	maxListLag = 2500 * time.Millisecond

	// quickRead is how long the last read before the switch or the fence should take.
	quickRead = time.Second
	// maxReads ends the wait for a quick read on a server that is too large or too busy.
	maxReads = 8
)

// source is the Java node that is copied, and those that it must not lag behind.
type source struct {
	java     *nacosclient.SyncAPI
	others   map[settings.Peer]*nacosclient.SyncAPI
	fenced   bool // the copy ends behind a fence
	switches func(context.Context) (*naming.Switches, error)
	// registered reads the registrations of the services, as far as Java reveals them. It may be nil.
	registered func(context.Context, []service) copies.Registered
	// settingsChanged returns the latest time at which the settings of a service may have changed.
	settingsChanged func() time.Time
}

// copy stages batches until the last one is recent, and then ends the copy behind the fence.
func (s source) copy(ctx context.Context, p plan, stage func(context.Context, *batch) error) error {
	p.Began = time.Now()
	r := &reader{source: s, plan: p}
	for reads, isLast := 1, false; !isLast; reads++ {
		b, _, err := r.next(ctx)
		if err != nil {
			return err
		}
		took := time.Since(b.Plan.Origin.At)
		isQuick := b.Number > 0 && took < quickRead
		isLast = isQuick || reads == maxReads
		if isLast && s.fenced {
			if 2*(listLag+took) > fenceLimit-fenceReserve { // clients would wait in vain
				return fmt.Errorf("a read of Java's changes takes %.1f s, so %w", took.Seconds(), errFenceExpired)
			}
			b.Fence = raiseFence
		}
		if err := stage(ctx, b); err != nil {
			return err
		}
	}
	if !s.fenced {
		return nil
	}
	fenced, cancel := context.WithTimeoutCause(ctx, fenceLimit, errFenceExpired)
	defer cancel()
	if err := r.finish(fenced, stage); err != nil {
		return cmp.Or(context.Cause(fenced), err)
	}
	return nil
}

// finish copies behind the fence until maxListLag has passed, and a read finds nothing written since the read before.
// A Java node that was stalled lists its last writes late, and a stalled raft leader delays those of all nodes.
// So each read begins a whole listLag after all nodes have responded.
func (r *reader) finish(ctx context.Context, stage func(context.Context, *batch) error) error {
	earliestEnd := time.Now().Add(maxListLag)
	for pause, isFirst := listLag, true; ; pause, isFirst = max(listLag, time.Until(earliestEnd)), false {
		if err := wake.Sleep(ctx, pause); err != nil {
			return err
		}
		b, wasWritten, err := r.next(ctx)
		if err != nil {
			return err
		}
		if !wasWritten && !isFirst {
			b.Fence = checkFence
			return stage(ctx, b)
		}
		b.Fence = probeJava
		if err := stage(ctx, b); err != nil {
			return err
		}
	}
}

type lister = func(context.Context) (nacosclient.Lists, error)

// checkComplete returns an error if another Java node has instances that the source lacks, as after
// its restart.
func (s source) checkComplete(ctx context.Context, listed nacosclient.Lists, list lister) error {
	for member, other := range s.others {
		listOther, err := other.Lister(ctx)
		if err == nil {
			err = awaitSubset(ctx, listOther, list, listed)
		}
		if err != nil {
			return fmt.Errorf("compare with the Java node %s: %w; wait until they agree, or restart the node that is wrong", member, err)
		}
	}
	return nil
}

// comparisons is how often an instance must be missing, a second apart, to be more than in transit.
const comparisons = 10

// awaitSubset returns nil once each instance of theirs has been among ours, or gone. listed is our latest listing.
func awaitSubset(ctx context.Context, theirs, ours lister, listed nacosclient.Lists) error {
	var missing []string
	for round := range comparisons {
		other, err := theirs(ctx)
		if err != nil {
			return err
		}
		have, want := instanceSet(listed), instanceSet(other)
		if round == 0 {
			missing = slices.Collect(maps.Keys(want))
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return have[name] || !want[name] })
		if len(missing) == 0 {
			return nil
		}
		_ = wake.Sleep(ctx, time.Second) // the listing fails then
		listed, err = ours(ctx)
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("it lists %d instances that this one lacks, such as %s", len(missing), slices.Min(missing))
}

// instanceSet describes each instance, as far as two nodes must agree on it.
func instanceSet(lists nacosclient.Lists) map[string]bool {
	set := map[string]bool{}
	for key, list := range lists {
		for _, in := range list.Instances {
			set[fmt.Sprintf("%s with weight=%g and enabled=%t", copies.AddressOf(key, in), in.Weight, in.Enabled)] = true
		}
	}
	return set
}

// readRegistered returns what applications have registered in some services.
func readRegistered(ctx context.Context, java *nacosclient.Client, services []service) (copies.Registered, error) {
	conn, err := java.DialMember(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var at []*naming.Instance
	for _, s := range services {
		at = append(at, s.Instances...)
	}
	ephemeral, ephemeralErr := conn.EphemeralRegistrations()
	persistent, err := conn.PersistentRegistrations(ctx, slices.DeleteFunc(at, func(in *naming.Instance) bool { return in.Ephemeral }))
	registered := copies.Registered{}
	for _, read := range []nacosclient.Registrations{ephemeral, persistent} {
		for key, instances := range read {
			for _, in := range instances {
				registered.Add(key, in)
			}
		}
	}
	return registered, cmp.Or(ephemeralErr, err)
}
