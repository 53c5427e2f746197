package javanodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// filler makes paused Java nodes equal to this cluster. It remembers what it has copied, so that
// later passes send requests only for what has changed.
type filler struct {
	fb      *Failback
	java    *Cluster
	ownData bool // the nodes keep their switches and configs

	byCommand bool // nactor upgrade return has paused the nodes, and resumes them
	switches  *naming.Switches
	restorer  *Restorer
	views     map[naming.Key]*naming.View // as they were copied
	sent      distro.Datums
	leaseEnd  time.Time // of the oldest list in sent
}

// fillLease is how far ahead the heartbeats of the copied instances are dated. The nodes check them as
// soon as they lead, so all lists are sent again if that takes longer.
const fillLease = 15 * time.Second

// copyAll pauses the nodes, and copies the persistent data.
func (f *filler) copyAll(ctx context.Context) error {
	fb := f.fb
	for _, address := range f.java.Nodes {
		s, err := fb.Client.Node(address).Switches(ctx)
		if err != nil {
			return err
		}
		f.byCommand = f.byCommand || distro.Paused(s) && !fb.Client.AwaitsLead(s)
	}
	if err := f.pause(ctx, f.rejection()); err != nil {
		return err
	}
	if err := f.copyEmbedded(ctx); err != nil { // first: a pause does not cover configs and users
		return err
	}
	if err := fb.CheckFailback(); err != nil {
		return err
	}
	if err := f.java.CheckWritable(ctx); err != nil {
		return err
	}
	return f.whileMerging(ctx, f.copyServices)
}

// copyServices copies all persistent services.
func (f *filler) copyServices(ctx context.Context) (err error) {
	fb := f.fb
	f.restorer, err = f.java.NewRestorer(ctx)
	if err != nil {
		return err
	}
	if base := fb.base.Load(); base != nil && f.ownData {
		f.restorer.Base = *base
	}
	f.views, f.sent = map[naming.Key]*naming.View{}, distro.Datums{}
	want := f.persistent(f.takeChanges())
	if rejected := want.Rejected(); len(rejected) > 0 {
		fb.Logger.Warn("the Java nodes cannot store these persistent services, because of their names", "services", rejected)
	}
	if err := f.restorer.Restore(ctx, want); err != nil || f.byCommand { // which starts the node without files
		return err
	}
	return f.restorer.Replicate(ctx)
}

// catchUp returns when the nodes have listed everything, and few changes are left to copy.
func (f *filler) catchUp(ctx context.Context) error {
	for _, step := range []func(context.Context) error{f.awaitAccounts, f.copyChanges, f.renewLease, f.verify} {
		if err := f.whileMerging(ctx, step); err != nil {
			return err
		}
	}
	if err := f.copyEmbedded(ctx); err != nil {
		return err
	}
	return f.keepUp(ctx)
}

// keepUp returns when few changes are left to copy, and the lease has not ended.
func (f *filler) keepUp(ctx context.Context) error {
	if err := f.renewLease(ctx); err != nil {
		return err
	}
	for last := failbackTimeout; ; {
		start := time.Now()
		if err := f.copyChanges(ctx); err != nil {
			return err
		}
		if err := f.copyEmbedded(ctx); err != nil {
			return err
		}
		took := time.Since(start)
		if took <= freezeLimit/2 || took >= last {
			return f.renewLease(ctx)
		}
		last = took
	}
}

// copyLast copies the last changes once writes are held, and lets heartbeats pass, which
// the Nactor nodes forward as soon as the lead changes.
func (f *filler) copyLast(ctx context.Context) error {
	if err := wake.Sleep(ctx, freezeDelay); err != nil {
		return err
	}
	if err := f.fb.SyncStore(ctx); err != nil {
		return err
	}
	var embedded errgroup.Group
	embedded.Go(func() error { return f.finishEmbedded(ctx) })
	if err := cmp.Or(f.copyChanges(ctx), embedded.Wait()); err != nil {
		return err
	}
	return f.pause(ctx, f.rejection().ExceptHeartbeats())
}

// open makes the nodes serve clients, once they lead.
func (f *filler) open(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), switchesTimeout)
	defer cancel()
	if err := f.sendLateChanges(ctx); err != nil {
		f.fb.Logger.Warn("client writes of the last second may be lost for half a minute", "err", err)
	}
	if !f.byCommand {
		resumeAwaiting(ctx, f.fb.Client, f.fb.JavaNodes(), f.fb.Logger)
	} else if err := f.pause(ctx, distro.RejectNothing); err != nil {
		f.fb.Logger.Warn("the Java nodes lead, but reject clients until nactor upgrade return completes", "err", err)
	}
}

func (f *filler) rejection() distro.Rejection {
	if f.byCommand {
		return distro.RejectInstances
	}
	return distro.RejectUntilLead
}

// pause pauses the nodes, and gives them this cluster's switches unless they keep their own.
func (f *filler) pause(ctx context.Context, rejected distro.Rejection) error {
	f.switches = f.fb.Switches()
	var errs []error
	for _, address := range f.java.Nodes {
		if node := f.fb.Client.Node(address); f.ownData {
			errs = append(errs, node.Pause(ctx, rejected))
		} else {
			errs = append(errs, node.PauseWith(ctx, f.switches, rejected))
		}
	}
	return errors.Join(errs...)
}

// copyChanges copies the services that have changed since the last pass.
func (f *filler) copyChanges(ctx context.Context) error {
	changed := f.takeChanges()
	if err := f.restorer.Update(ctx, f.persistent(changed)); err != nil {
		return err
	}
	return f.send(ctx, f.unsent(changed))
}

// takeChanges updates f.views, and returns the services that have changed. Views are immutable.
func (f *filler) takeChanges() (changed []naming.Key) {
	current := make(map[naming.Key]*naming.View, len(f.views))
	for k := range f.fb.Reader.Services("") {
		if v := f.fb.Reader.View(k); v != nil {
			current[k] = v
			if v != f.views[k] {
				changed = append(changed, k)
			}
		}
	}
	for k := range f.views {
		if current[k] == nil {
			changed = append(changed, k)
		}
	}
	f.views = current
	return changed
}

func (f *filler) persistent(keys []naming.Key) Services {
	all := make(Services, len(keys))
	for _, k := range keys {
		all[k] = nil
		if v := f.views[k]; v != nil {
			all[k] = PersistentPart(v)
		}
	}
	return all
}

// ephemeral returns the lists of services, without what a Java node rejects because of its name.
func (f *filler) ephemeral(keys []naming.Key) distro.Datums {
	lists := make(distro.Datums, len(keys))
	for _, k := range keys {
		if fsm.ValidInV1(k, nil) {
			lists[k] = slices.DeleteFunc(distro.InstancesOf(f.views[k]), func(in distro.Instance) bool {
				return !fsm.ValidInV1(k, []*naming.Instance{{Cluster: in.Cluster}})
			})
		}
	}
	return lists
}

// unsent returns those lists of the services that differ from what was sent.
func (f *filler) unsent(keys []naming.Key) distro.Datums {
	lists := f.ephemeral(keys)
	maps.DeleteFunc(lists, func(k naming.Key, list []distro.Instance) bool {
		return distro.Checksum(list) == distro.Checksum(f.sent[k])
	})
	return lists
}

// send overwrites lists on all nodes.
func (f *filler) send(ctx context.Context, lists distro.Datums) error {
	maps.Copy(f.sent, lists)
	leased := lists.WithLastBeat(time.Now().Add(fillLease).UnixMilli())
	for _, address := range f.java.Nodes {
		if err := f.fb.Client.Node(address).Put(ctx, leased); err != nil {
			return err
		}
	}
	return nil
}

// renewLease overwrites all ephemeral instances of the nodes, unless it has done so recently.
func (f *filler) renewLease(ctx context.Context) error {
	if time.Now().Before(f.leaseEnd) {
		return nil
	}
	theirs, err := f.java.Lists(ctx)
	if err != nil {
		return err
	}
	// An empty list would create its service, so it is sent only to remove instances.
	lists := f.ephemeral(slices.AppendSeq(slices.Collect(maps.Keys(f.views)), maps.Keys(theirs)))
	maps.DeleteFunc(lists, func(k naming.Key, list []distro.Instance) bool { return len(list)+len(theirs[k]) == 0 })
	f.leaseEnd = time.Now().Add(fillLease)
	return f.send(ctx, lists)
}

// verify waits until the nodes list the instances that were copied, and copies again what they lack.
func (f *filler) verify(ctx context.Context) error {
	for delay := 100 * time.Millisecond; ; delay = min(2*delay, ReplicationLag) {
		expected := f.sent
		if !f.switches.DefaultInstanceEphemeral { // then a list creates no service, but the next heartbeat does
			expected = nil
		}
		differing, err := f.restorer.Verify(ctx, expected)
		if expected == nil {
			differing = slices.DeleteFunc(differing, func(k naming.Key) bool { return len(f.sent[k]) > 0 })
		}
		if err != nil || len(differing) == 0 {
			return err
		}
		progress.Report(ctx, "comparing "+f.java.Nodes[0]+" with Nactor", max(len(f.views)-len(differing), 0), len(f.views))
		if err := f.restorer.Update(ctx, f.persistent(differing)); err != nil {
			return err
		}
		lists := f.ephemeral(differing)
		maps.DeleteFunc(lists, func(k naming.Key, _ []distro.Instance) bool { return !f.restorer.Has(k) && len(f.sent[k]) == 0 })
		err = f.send(ctx, lists)
		if err == nil {
			err = wake.Sleep(ctx, delay)
		}
		if err != nil {
			return fmt.Errorf("the Java node lists other instances in %d services, such as %s: %w", len(differing), differing[0], err)
		}
	}
}

// sendLateChanges sends what heartbeats, timeouts and slow writes have changed since the last pass. It
// preserves the changes that were made on the nodes in the meantime.
func (f *filler) sendLateChanges(ctx context.Context) error {
	late := f.unsent(f.takeChanges())
	if len(late) == 0 {
		return nil
	}
	remote, err := f.fb.Client.Node(f.java.Nodes[0]).Datum(ctx, slices.Collect(maps.Keys(late))...)
	if err != nil {
		return err
	}
	for k, list := range late {
		late[k] = distro.Merge(f.sent[k], list, remote[k])
	}
	return f.send(ctx, late)
}
