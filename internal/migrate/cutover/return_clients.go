package cutover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// The steps of a return with the firewall that see the clients back to Java. The machine that has given Java
// the services holds copies of their instances, and so does the next one, in case that command dies.

// finisher returns the machine that has given Java the services, or -1.
func (r *rollback) finisher() int {
	return slices.IndexFunc(r.peers.all(), func(v vote) bool { return v.Stance == finished })
}

// isSecond reports whether this machine is the next after the finisher. The instances of a late
// machine are old, so that one is skipped.
func (r *rollback) isSecond() bool {
	first := r.finisher()
	if first < 0 || first >= r.peers.self || !r.found.known.has(portsClosed|storeCurrent) || !r.hasServices() {
		return false
	}
	inTime := r.peers.all()[first].Complete
	next := slices.IndexFunc(r.peers.members[first+1:], func(m settings.Peer) bool { return slices.Contains(inTime, m) })
	return next >= 0 && first+1+next == r.peers.self
}

// duplicateCopies registers a second set of copies.
func (r *rollback) duplicateCopies(ctx context.Context) error {
	before, after, err := r.readStores(true)
	if err != nil {
		return err
	}
	_, needed := expect(before, after)
	ctx, cancel := context.WithTimeout(ctx, closeTimeout) // the other machines are opening their ports
	defer cancel()
	if err := r.startCopies(ctx, needed); err != nil {
		return err
	}
	r.peers.announce(ctx, func(own *vote, _ []vote) { own.HoldsCopies = true })
	return nil
}

// awaitClients returns when no machine holds copies.
func (r *rollback) awaitClients(ctx context.Context) (string, error) {
	defer r.reportDeregistrations(ctx)()
	wait, cancel := context.WithTimeout(ctx, copies.MaxHoldTime)
	defer cancel()
	unseen := r.releaseCopies(ctx)
	r.peers.announce(ctx, func(own *vote, _ []vote) { own.HoldsCopies = false })
	_ = r.peers.changed.WaitUntil(wait, func() bool { // Java serves in any case
		votes := r.peers.all()
		return !slices.ContainsFunc(r.peers.others(), func(i int) bool { return r.peers.runs(i) && votes[i].HoldsCopies })
	})
	if len(unseen) > 0 {
		return "these have not registered again; restart them if they run: " + someOf(unseen), nil
	}
	return "the copies of their instances have ended", nil
}

func (r *rollback) releaseCopies(ctx context.Context) (unseen []string) {
	if r.copies == nil {
		return nil
	}
	r.copies.End(func(_ naming.Key, in *naming.Instance) bool { return isPlaceholder(in) }) // the probe
	release := copies.Release{Saved: r.saved, Copies: &r.copies.Held, Deregistrations: r.deregistrations, Ports: r.ports}
	release.Registered = func(ctx context.Context) (nacosclient.Registered, error) {
		return r.java.SyncAPI(r.version).Registered(ctx, func(id string) bool { return !strings.Contains(id, ownSource.String()) })
	}
	return release.Run(ctx)
}

// endCopies first waits for the clients if a step has failed after the other machines have opened their ports.
func (r *rollback) endCopies() {
	if r.copies == nil {
		return
	}
	if len(r.copies.Instances) > 0 && r.isRestored() {
		r.releaseCopies(r.Decided) // without new deregistrations, because the exchange of votes has ended
	}
	r.copies.close()
}

// repairReplicas keeps Nacos 2.2 from dropping the clients that have just come back.
func (r *rollback) repairReplicas(ctx context.Context) (string, error) {
	switch {
	case !r.clustered() || !r.hasServices() || !nacosclient.HasStaleReplicas(r.version):
		return "not needed", nil
	case r.copies == nil:
		return "left to another machine", nil
	}
	// Clients that have started during the pause have no copies, and so were not awaited.
	if err := wake.Sleep(ctx, naming.ConnectionGrace-time.Since(r.openedAt)); err != nil {
		return "", err
	}
	if first := r.finisher(); first != r.peers.self { // one after the other, because their writes would collide
		turn, cancel := context.WithTimeout(ctx, naming.ConnectionGrace)
		_ = r.peers.changed.WaitUntil(turn, func() bool { return !r.peers.runs(first) }) // a repair is due in any case
		cancel()
	}
	ctx, cancel := context.WithTimeout(ctx, restoreStall)
	defer cancel()
	var repaired int
	err := wake.Retry(ctx, compareInterval, func() error {
		members := map[string]*nacosclient.Client{}
		for _, m := range r.peers.members {
			if r.runsJava(ctx, m) { // one that starts later gets the right revisions
				members[m.String()] = r.clientOf(m)
				defer members[m.String()].Close()
			}
		}
		n, err := nacosclient.RepairReplicas(ctx, members)
		repaired += n
		return err
	})
	if err != nil { // Java serves, and a rerun would find nothing to return
		return fmt.Sprintf("failed, so Nacos %s may drop instances for some seconds, and then their overrides. "+
			"Check the offline instances in five minutes (%v)", r.version, err), nil
	}
	return fmt.Sprintf("%d repaired, which Nacos %s would have dropped", repaired, r.version), nil
}
