package javanodes

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/mixed"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// A pause covers only naming requests. So until a returning node with embedded storage leads, clients
// write configs, namespaces and accounts on both sides. With authentication, it starts locked, without
// accounts, and so at least rejects them until it has a copy.

const (
	// mergeInterval is how often configs are merged while services are copied.
	mergeInterval = 500 * time.Millisecond
	// probeLag is how long a Java node may have served clients when a probe first finds it.
	probeLag = time.Minute
	// accountsLag is how long a Java node may take to use new accounts. It reloads them every 15 s.
	accountsLag = 17 * time.Second
	// maxDiscarded limits the discarded writes that the status lists. The log has all.
	maxDiscarded = 1000
)

// embeddedFill is the state of the copy to one run of a Java node. It outlasts failed failbacks.
type embeddedFill struct {
	node     mixed.Peer
	lead     uint64 // version of the lead
	accounts *AccountCopier
	configs  *reconcile.Merger // nil before the first merge

	locked  bool      // it had no accounts at the last merge
	opensAt time.Time // when it will use the copied accounts
}

// withEmbedded calls do with exclusive use of the copy to a Java node, if the storage is embedded.
func (fb *Failback) withEmbedded(ctx context.Context, address string, do func(*embeddedFill) error) error {
	if fb.Embedded == nil {
		return nil
	}
	if err := fb.embeddedLock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer fb.embeddedLock.Release(1)
	lead := fb.Lead()
	if lead.Java {
		return errdefs.Unavailable("the Java nodes have just got the lead")
	}
	node := fb.peerAt(address)
	if e := fb.embedded; e == nil || e.lead != lead.Version || e.node.Address != address || !e.node.UpSince.Equal(node.UpSince) {
		fb.discarded.reset()
		accounts := &AccountCopier{From: fb.Embedded, Java: fb.Client.Node(address).API(), Discarded: fb.discard}
		fb.embedded = &embeddedFill{node: node, lead: lead.Version, accounts: accounts}
	}
	return do(fb.embedded)
}

func (fb *Failback) peerAt(address string) mixed.Peer {
	for _, p := range fb.Peers() {
		if p.Address == address {
			return p
		}
	}
	return mixed.Peer{Address: address}
}

// MergeEmbedded brings the embedded storage of a Java node that has returned up to date, and adopts
// what clients have written there. The lead stays with Nactor.
func (fb *Failback) MergeEmbedded(ctx context.Context) error {
	nodes := fb.JavaNodesByUptime()
	returned := len(nodes) > 0 && fb.peerAt(nodes[0]).UpSince.After(fb.Lead().DecidedAt)
	closed := errdefs.KindOf(fb.CheckFailback()) == errdefs.KindInvalid
	if !returned || closed {
		return nil
	}
	defer fb.publish(switchover.Failback{})
	ctx = fb.publishProgress(ctx)
	if err := fb.withEmbedded(ctx, nodes[0], func(e *embeddedFill) error { return fb.merge(ctx, e) }); err != nil {
		return errdefs.Unavailable("copy the configs and users to %s: %w", nodes[0], err)
	}
	return nil
}

// merge leaves a locked node locked. Another gets the accounts first, because it may have the default password.
func (fb *Failback) merge(ctx context.Context, e *embeddedFill) (err error) {
	locked := false
	if fb.SharesAccounts {
		locked, err = e.accounts.Locked(ctx)
		if err != nil {
			return err
		}
	}
	if locked {
		e.locked = true
	} else if err := fb.copyAccounts(ctx, e); err != nil {
		return err
	}
	if e.configs == nil {
		now, secured, err := e.accounts.Java.Clock(ctx)
		if err != nil {
			return err
		}
		uptime := min(time.Since(e.node.UpSince.Add(-probeLag)), time.Since(fb.Lead().DecidedAt))
		e.configs = &reconcile.Merger{Local: *fb.Embedded, Java: e.accounts.Java, Started: now.Add(-uptime), Discarded: fb.discard}
		if fb.SharesAccounts { // otherwise no write needs a password
			e.configs.Secured = secured
			if secured.After(now) {
				e.opensAt = time.Now().Add(secured.Sub(now))
			}
		}
	}
	return e.configs.Merge(ctx)
}

func (fb *Failback) copyAccounts(ctx context.Context, e *embeddedFill) error {
	password, err := e.accounts.Copy(ctx)
	if err == nil && e.locked {
		e.locked = false
		e.opensAt = time.Now().Add(accountsLag)
	}
	if password != "" {
		fb.Logger.Warn("the default administrator of the Java nodes has a random password, because this cluster has no such user",
			"user", defaultAdmin)
	}
	return err
}

// copyEmbedded brings the embedded storage of the nodes up to date.
func (f *filler) copyEmbedded(ctx context.Context) error {
	return f.fb.withEmbedded(ctx, f.java.Nodes[0], func(e *embeddedFill) error {
		if !f.ownData {
			if err := f.fb.merge(ctx, e); err != nil {
				return err
			}
		}
		if e.locked || (f.ownData && f.fb.SharesAccounts) {
			return f.fb.copyAccounts(ctx, e)
		}
		return nil
	})
}

// awaitAccounts waits until the node accepts clients, and no longer its default password.
func (f *filler) awaitAccounts(ctx context.Context) error {
	var opensAt time.Time
	err := f.fb.withEmbedded(ctx, f.java.Nodes[0], func(e *embeddedFill) error {
		opensAt = e.opensAt
		return nil
	})
	if err != nil || time.Now().After(opensAt) {
		return err
	}
	return wake.Sleep(ctx, time.Until(opensAt))
}

// finishEmbedded is [filler.copyEmbedded] while writes are held.
func (f *filler) finishEmbedded(ctx context.Context) error {
	if f.ownData {
		return f.copyEmbedded(ctx)
	}
	return f.fb.withEmbedded(ctx, f.java.Nodes[0], func(e *embeddedFill) error {
		if e.configs == nil {
			return errdefs.Unavailable("the Java node has restarted")
		}
		var both errgroup.Group
		both.Go(func() error { return f.fb.copyAccounts(ctx, e) })
		return cmp.Or(e.configs.Finish(ctx), both.Wait())
	})
}

// whileMerging runs a long step, and keeps the configs of both sides current meanwhile.
func (f *filler) whileMerging(ctx context.Context, step func(context.Context) error) error {
	running, stop := context.WithCancel(ctx)
	var merging sync.WaitGroup
	defer merging.Wait()
	defer stop()
	merging.Go(func() {
		for wake.Sleep(running, mergeInterval) == nil {
			_ = f.copyEmbedded(ctx) // the next pass of the failback reports it
		}
	})
	return step(ctx)
}

// endEmbedded names the writes that the last copy has overwritten, once the Java nodes lead.
func (fb *Failback) endEmbedded(ctx context.Context) {
	if fb.embeddedLock.Acquire(ctx, 1) != nil {
		return
	}
	defer fb.embeddedLock.Release(1)
	if e := fb.embedded; e != nil && e.configs != nil {
		if err := e.configs.ReportOverwritten(ctx); err != nil {
			fb.Logger.Warn("cannot tell whether both sides have changed a config in the last second", "err", err)
		}
	}
	fb.embedded = nil
}

// discardList has a sentence for each write that a rollback has discarded.
type discardList struct {
	mu    sync.Mutex
	lines []string
}

func (d *discardList) add(line string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.lines) < maxDiscarded && !slices.Contains(d.lines, line) {
		d.lines = append(d.lines, line)
	}
}

func (d *discardList) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = nil
}

func (d *discardList) all() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clip(d.lines)
}

func (fb *Failback) discard(what string) {
	fb.Logger.Warn("the rollback discards a write", "what", what)
	fb.discarded.add(what)
}

// publish sets what the status of the upgrade says about the failback.
func (fb *Failback) publish(h switchover.Failback) {
	h.Discarded = fb.discarded.all()
	fb.SetFailback(&h)
}

func (fb *Failback) publishProgress(ctx context.Context) context.Context {
	return progress.Watch(ctx, func(s progress.Status) {
		fb.publish(switchover.Failback{Task: s.Task, Done: s.Done, Total: s.Total})
	})
}
