package observer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/mixed"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// Every rollback ends here, whether nactor upgrade return has started the Java node or an operator:
// the node is paused, made equal to this cluster, and given the lead.

const (
	// handoverTimeout is how long a handover may make no progress.
	handoverTimeout = 2 * time.Minute
	// requestWait is how long a handover that an operator has requested waits for the next request.
	requestWait = 30 * time.Second
)

// handoverRequest is an operator's request to give the lead to the Java nodes.
type handoverRequest struct {
	ctx    context.Context
	result chan error // of capacity 1
}

// requestHandover gives the lead to the Java nodes at an operator's request. If ctx ends first, the
// copying goes on, and the next request completes the handover.
func (o *Observer) requestHandover(ctx context.Context) error {
	r := &handoverRequest{ctx, make(chan error, 1)}
	for requests := o.handoverRequests; ; requests = nil {
		select {
		case requests <- r:
		case err := <-r.result:
			return err
		case <-ctx.Done():
			return errdefs.Unavailable("the Java nodes are still being filled; try again in a moment")
		}
	}
}

// runHandovers runs one handover at a time, until ctx is done: at an operator's request, and to Java
// nodes that have started while Nactor leads, because clients use them whichever side leads.
func (o *Observer) runHandovers(ctx context.Context) {
	lastErr := ""
	for {
		var request *handoverRequest
		var err error
		select {
		case request = <-o.handoverRequests:
		case <-o.restarted:
			if o.Lead().Java {
				continue
			}
			err = o.checkStartedByHand(ctx)
		case <-ctx.Done():
			return
		}
		if err == nil {
			err = o.giveLeadToJava(ctx, request)
		}
		if err == nil {
			lastErr = ""
		} else if err.Error() != lastErr && ctx.Err() == nil {
			lastErr = err.Error()
			o.Logger.Warn("cannot hand the lead to the Java nodes yet. "+
				"If this persists, run nactor upgrade return on their machines", "err", err)
		}
	}
}

// checkStartedByHand returns an error if nactor upgrade return may be filling a Java node. It starts
// the node without the Nactor members, and pauses it before it adds them.
func (o *Observer) checkStartedByHand(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	for _, peer := range o.Peers() {
		if peer.Kind != mixed.Java {
			continue
		}
		s, err := o.Client.Node(peer.Address).Switches(ctx)
		switch {
		case err != nil:
			return err
		case len(peer.Members) == 0:
			return fmt.Errorf("%s rejects this node: check nacos.core.auth.server.identity.key and .value", peer.Address)
		case !slices.Contains(peer.Members, o.Self):
			return fmt.Errorf("%s does not list this node, as while nactor upgrade return runs", peer.Address)
		case distro.Paused(s) && !o.Client.AwaitsLead(s):
			return fmt.Errorf("nactor upgrade return has paused %s", peer.Address)
		}
	}
	return nil
}

// giveLeadToJava makes the Java nodes equal to this cluster, and then makes them lead. After an
// error they stay paused, so that their clients use Nactor nodes. request is nil unless an operator
// has started the handover.
func (o *Observer) giveLeadToJava(ctx context.Context, request *handoverRequest) error {
	t := &transfer{o: o, old: o.Lead(), request: request, java: &handover.Cluster{Client: o.Client, Nodes: o.JavaNodesByUptime()}}
	err := o.CheckHandover()
	switch {
	case t.old.Java:
		err = nil
	case errdefs.KindOf(err) == errdefs.KindInvalid:
	case len(t.java.Nodes) == 0:
		err = errdefs.Invalid("no Java node responds at the listed addresses: start one first")
	default:
		if err = t.run(ctx); err != nil {
			err = errdefs.Unavailable("hand the lead to the Java nodes: %w", err)
		}
	}
	if err != nil && request != nil && !o.handoverDue.Load() { // nothing will try again
		o.resumeAwaiting(ctx)
	}
	if t.request != nil {
		t.request.result <- err
	}
	for {
		select {
		case waiting := <-o.handoverRequests:
			waiting.result <- err
		default:
			return err
		}
	}
}

// transfer is one attempt to give the lead to the Java nodes.
type transfer struct {
	o       *Observer
	java    *handover.Cluster
	old     mixed.Lead
	request *handoverRequest // the latest; nil if no operator has started the transfer
	pause   time.Duration    // the longest for which writes have waited
}

const (
	// freezeDelay lets the writes that began before a freeze reach this node.
	freezeDelay = 200 * time.Millisecond
	// freezeLimit is how long writes may wait for the last changes to be copied. Nodes reject a write
	// after 3 s, and saving the lead takes time too.
	freezeLimit = 2 * time.Second
	// freezeBackoff is the time between two freezes.
	freezeBackoff = 3 * time.Second
)

// run copies everything, then what has changed meanwhile, and holds writes only for the last changes.
func (t *transfer) run(parent context.Context) error {
	o := t.o
	defer func() { o.SetHandover(&switchover.Handover{PauseMillis: t.pause.Milliseconds()}) }()
	o.SetHandover(nil)
	ctx, stop := t.watch(progress.Watch(parent, func(s progress.Status) {
		o.SetHandover(&switchover.Handover{Task: s.Task, Done: s.Done, Total: s.Total})
	}))
	defer stop()
	// The nodes that led until they stopped have their own switches, and configs were read-only since.
	ownData := !slices.ContainsFunc(t.java.Nodes, func(address string) bool { return !slices.Contains(t.old.Last, address) })
	f := &filler{o: o, java: t.java, ownData: ownData}
	err := f.copyAll(ctx)
	for err == nil {
		if err = t.awaitRequest(ctx); err == nil {
			err = f.catchUp(ctx)
		}
		if err == nil && t.requestEnded() { // another catchUp would outlast the next request too
			if err = t.awaitRequest(ctx); err == nil {
				err = f.keepUp(ctx)
			}
		}
		if err != nil {
			break
		}
		if err = t.finish(parent, ctx, f); !errors.Is(err, errTooSlow) {
			break
		}
		o.Logger.Info("the handover to the Java nodes is delayed; retrying", "err", err)
		if wake.Sleep(ctx, freezeBackoff) == nil {
			err = nil
		}
	}
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		err = fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// watch returns a context that ends when the copy stalls, or is no longer valid.
func (t *transfer) watch(parent context.Context) (_ context.Context, stop func()) {
	ctx, cancelTimeout := progress.WithTimeout(parent, handoverTimeout)
	ctx, cancel := context.WithCancelCause(ctx)
	started := time.Now()
	restarted := func(p mixed.Peer) bool {
		return slices.Contains(t.java.Nodes, p.Address) && (p.Kind == mixed.Down || p.UpSince.After(started))
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		wake.Every(ctx, initialSyncPoll, func() {
			if t.o.Lead().Version != t.old.Version {
				cancel(errors.New("the lead has just changed; try again"))
			} else if slices.ContainsFunc(t.o.Peers(), restarted) {
				cancel(errors.New("a Java node has stopped"))
			}
		})
	})
	return ctx, func() {
		cancel(nil)
		cancelTimeout()
		wg.Wait()
	}
}

func (t *transfer) requestEnded() bool { return t.request != nil && t.request.ctx.Err() != nil }

// awaitRequest waits for another request if the last one has ended. A client that was told to try
// again expects that Nactor still leads, and may write to the Java nodes before it does.
func (t *transfer) awaitRequest(ctx context.Context) error {
	if !t.requestEnded() {
		return nil
	}
	select {
	case t.request = <-t.o.handoverRequests:
		return nil
	case <-time.After(requestWait):
		return errors.New("the request has timed out, and was not repeated")
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errTooSlow = fmt.Errorf("the Java nodes take longer than %v to store the latest changes, which is as long as writes may wait", freezeLimit)

// finish holds writes, copies the last changes, and gives the lead to the Java nodes. ctx
// ends when the lead changes, unlike parent.
func (t *transfer) finish(parent, ctx context.Context, f *filler) error {
	o, start := t.o, time.Now()
	copied, limit := make(chan error, 1), time.NewTimer(freezeLimit)
	defer limit.Stop()
	if err := o.setFrozen(ctx, true); err != nil {
		return errors.Join(err, o.setFrozen(context.WithoutCancel(ctx), false))
	}
	go func() { copied <- f.copyLast(ctx) }()
	var err error
	select {
	case err = <-copied:
		copied <- nil
	case <-limit.C:
		err = errTooSlow
	}
	if err == nil && !o.Frozen() { // this process was stalled
		err = errTooSlow
	}
	if err == nil {
		err = o.putLead(parent, t.old, mixed.HandedOver(t.request != nil))
	}
	if err != nil {
		unfreezeErr := o.setFrozen(context.WithoutCancel(ctx), false)
		t.pause = max(t.pause, time.Since(start))
		copyErr := <-copied // canceling it would leave unknown what the nodes have
		// Otherwise the lead was saved after all. Until then, the nodes must not take heartbeats from Nactor.
		if !o.Lead().Java {
			return cmp.Or(copyErr, unfreezeErr, f.pause(parent, f.rejection()), err)
		}
	}
	f.open(parent)
	t.pause = max(t.pause, time.Since(start))
	return nil
}

// resumeAwaiting resumes the Java nodes that [filler.pause] has paused.
func (o *Observer) resumeAwaiting(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), decideTimeout)
	defer cancel()
	awaiting := &handover.Cluster{Client: o.Client}
	for _, address := range o.JavaNodes() {
		if s, err := o.Client.Node(address).Switches(ctx); err == nil && o.Client.AwaitsLead(s) {
			awaiting.Nodes = append(awaiting.Nodes, address)
		}
	}
	if err := awaiting.Resume(ctx); err != nil {
		o.Logger.Warn("cannot resume the Java nodes", "nodes", awaiting.Nodes, "err", err)
	}
}

// handoverWait is how long a stopping node waits for a handover, which may need its vote.
const handoverWait = 15 * time.Second

// awaitHandover waits while Java nodes that have restarted do not lead yet. If they still do not,
// the last Nactor node resumes them, because no other could.
func (o *Observer) awaitHandover(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, handoverWait)
	defer cancel()
	t := time.NewTicker(initialSyncPoll)
	defer t.Stop()
	for o.handoverDue.Load() && !o.Lead().Java && wait.Err() == nil {
		select {
		case <-t.C:
		case <-wait.Done():
		}
	}
	if len(o.Others()) == len(o.Members())-1 {
		o.resumeAwaiting(ctx)
	}
}
