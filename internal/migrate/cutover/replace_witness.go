package cutover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// witness compares the copy with another Java node. A node that is cut off from raft keeps responding,
// but lacks the writes that the other nodes acknowledge, and no API reveals that.
type witness struct {
	reader
	staged   map[naming.Key]service
	switches []*backup.Switch
	fencedAt time.Time

	reading   sync.WaitGroup // owns reader and isCurrent meanwhile
	isCurrent bool           // the latest read behind the fence has succeeded
}

// observe notes a batch, and returns an error if the last batch leaves the copy different from the node.
// It also reads the node before the fence, so that the read behind the fence is quick.
func (w *witness) observe(ctx context.Context, b *batch) error {
	w.reading.Wait()
	if b.Number == 0 {
		w.staged, w.switches = map[naming.Key]service{}, b.Switches
	}
	for _, s := range b.Services {
		w.staged[s.Key] = s
	}
	switch b.Fence {
	case raiseFence:
		w.fencedAt = time.Now()
		return nil
	case probeJava: // the coordinator pauses as long, and the fence has no time for one read after the other
		pause := max(listLag, maxListLag-time.Since(w.fencedAt))
		w.reading.Go(func() { w.isCurrent = wake.Sleep(ctx, pause) == nil && w.readBehindFence(ctx) == nil })
		return nil
	case checkFence:
		return w.confirm(ctx)
	}
	return w.read(ctx)
}

func (w *witness) read(ctx context.Context) error {
	if _, _, err := w.next(ctx); err != nil {
		w.settingsRead = time.Time{} // the next read must not skip them
		return fmt.Errorf("read its Java node: %w", err)
	}
	return nil
}

func (w *witness) readBehindFence(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return w.read(ctx)
}

// confirm reads again after a difference, because the coordinator may have read later.
func (w *witness) confirm(ctx context.Context) error {
	if w.isCurrent && w.difference() == "" {
		return nil
	}
	if err := w.readBehindFence(ctx); err != nil {
		return err
	}
	if what := w.difference(); what != "" {
		return fmt.Errorf("its Java node disagrees with the first Java node about %s, so the copy may lack writes: "+
			"if that remains so in a minute, check that the nodes reach each other's raft port, and repeat the last change to it", what)
	}
	return nil
}

func (w *witness) difference() string {
	for _, s := range slices.Concat(w.switches, w.lastSwitches) {
		isSame := func(other *backup.Switch) bool { return *other == *s }
		if !slices.ContainsFunc(w.switches, isSame) || !slices.ContainsFunc(w.lastSwitches, isSame) {
			return "the switch " + s.Entry
		}
	}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(w.staged)), maps.Keys(w.copied)) {
		a, b := w.staged[key], w.copied[key].service
		if reconcile.Diff(a.agreedWith(b), b.agreedWith(a), reconcile.Kind|reconcile.ClusterMetadata) != 0 {
			return "the service " + key.String()
		}
	}
	return ""
}

// agreedWith returns the part of a service on which two nodes must agree. That excludes the ephemeral instances
// that the other node lacks, because each node times them out on its own, and their clients register them again.
// It also excludes the health of instances, unless no check would ever correct it.
func (s service) agreedWith(other service) *naming.View {
	listed := map[naming.Addr]bool{}
	for _, in := range other.Instances {
		listed[in.Addr()] = true
	}
	agreed := &naming.View{Meta: s.Meta}
	for _, in := range s.Instances {
		if in.Ephemeral && !listed[in.Addr()] {
			continue
		}
		in = new(*in)
		in.Healthy = in.Healthy && !in.Ephemeral && s.Meta.Unchecked(in.Cluster)
		agreed.Instances = append(agreed.Instances, in)
	}
	return agreed
}
