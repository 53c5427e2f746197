package javanodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// Every rollback ends here, whether nactor upgrade return has started the Java node or an operator:
// the node is paused, made equal to this cluster, and given the lead.

const (
	// failbackTimeout is how long a failback may make no progress.
	failbackTimeout = 2 * time.Minute
	// requestWait is how long a failback that an operator has requested waits for the next request.
	requestWait = 30 * time.Second
	// switchesTimeout limits reading or setting the switches of the Java nodes.
	switchesTimeout = 5 * time.Second
	// statePoll is how often a wait checks the lead and the probe results.
	statePoll = 50 * time.Millisecond
)

// FailbackConfig holds the dependencies of a [Failback].
type FailbackConfig struct {
	*mixed.State

	Logger *slog.Logger
	Self   string // this node's ip:port, as in the member list
	Client *distro.Client

	IsOnlyNactor  func() bool  // whether no other member is a Nactor node
	CheckFailback func() error // see [mixed.View.CheckFailback]
	// SyncStore waits until this node has applied all acknowledged writes.
	SyncStore func(context.Context) error
	// SetFrozen blocks or unblocks writes on all nodes.
	SetFrozen func(ctx context.Context, on bool) error
	// PutLead stores the next lead, unless the old one has been replaced.
	PutLead func(ctx context.Context, old, next mixed.Lead) error

	Reader         naming.Reader
	Switches       func() *naming.Switches
	Embedded       *reconcile.Local // the local configs and users; nil if they are in a database
	SharesAccounts bool             // users are copied from the Java nodes while those lead
}

// Failback runs the failbacks that give the lead back to the Java nodes.
type Failback struct {
	FailbackConfig
	requests  chan *failbackRequest
	restarted wake.Signal // restarted Java nodes should get the lead
	due       atomic.Bool // restarted Java nodes do not lead yet
	base      atomic.Pointer[Services]

	embeddedLock *semaphore.Weighted // held across requests to the Java node
	embedded     *embeddedFill
	discarded    discardList
}

// NewFailback returns a Failback that does nothing until it is run.
func NewFailback(cfg FailbackConfig) *Failback {
	return &Failback{FailbackConfig: cfg, requests: make(chan *failbackRequest), restarted: wake.New(), embeddedLock: semaphore.NewWeighted(1)}
}

// Apply executes what a decision says about the failback. It does not block.
func (fb *Failback) Apply(d mixed.Decision) {
	fb.due.Store(d.FailbackDue)
	if d.StartFailback {
		fb.restarted.Send()
	}
}

// SetBase records the services as they were when the Java nodes in [mixed.Lead.Last] stopped, or nil
// if that is not known.
func (fb *Failback) SetBase(services *Services) { fb.base.Store(services) }

// failbackRequest is an operator's request to give the lead to the Java nodes.
type failbackRequest struct {
	ctx    context.Context
	result chan error // of capacity 1
}

// Request gives the lead to the Java nodes at an operator's request. If ctx ends first, the
// copying goes on, and the next request completes the failback.
func (fb *Failback) Request(ctx context.Context) error {
	r := &failbackRequest{ctx, make(chan error, 1)}
	for requests := fb.requests; ; requests = nil {
		select {
		case requests <- r:
		case err := <-r.result:
			return err
		case <-ctx.Done():
			return errdefs.Unavailable("the Java nodes are still being filled; try again in a moment")
		}
	}
}

// Run runs one failback at a time, until ctx is done: at an operator's request, and to Java
// nodes that have started while Nactor leads, because clients use them whichever side leads.
func (fb *Failback) Run(ctx context.Context) {
	lastErr := ""
	for {
		var request *failbackRequest
		var err error
		select {
		case request = <-fb.requests:
		case <-fb.restarted:
			if fb.Lead().Java {
				continue
			}
			err = fb.checkStartedByHand(ctx)
		case <-ctx.Done():
			return
		}
		if err == nil {
			err = fb.giveLeadToJava(ctx, request)
		}
		if err == nil {
			lastErr = ""
		} else if err.Error() != lastErr && ctx.Err() == nil {
			lastErr = err.Error()
			fb.Logger.Warn("cannot hand the lead to the Java nodes yet. "+
				"If this persists, run nactor upgrade return on their machines", "err", err)
		}
	}
}

// checkStartedByHand returns an error if nactor upgrade return may be filling a Java node. It starts
// the node without the Nactor members, and pauses it before it adds them.
func (fb *Failback) checkStartedByHand(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, switchesTimeout)
	defer cancel()
	for _, peer := range fb.Peers() {
		if peer.Kind != mixed.Java {
			continue
		}
		s, err := fb.Client.Node(peer.Address).Switches(ctx)
		switch {
		case err != nil:
			return err
		case len(peer.Members) == 0:
			return fmt.Errorf("%s rejects this node: check nacos.core.auth.server.identity.key and .value", peer.Address)
		case !slices.Contains(peer.Members, fb.Self):
			return fmt.Errorf("%s does not list this node, as while nactor upgrade return runs", peer.Address)
		case distro.Paused(s) && !fb.Client.AwaitsLead(s):
			return fmt.Errorf("nactor upgrade return has paused %s", peer.Address)
		}
	}
	return nil
}

// giveLeadToJava makes the Java nodes equal to this cluster, and then makes them lead. After an
// error they stay paused, so that their clients use Nactor nodes. request is nil unless an operator
// has started the failback.
func (fb *Failback) giveLeadToJava(ctx context.Context, request *failbackRequest) error {
	t := &transfer{fb: fb, old: fb.Lead(), request: request, java: &Cluster{Client: fb.Client, Nodes: fb.JavaNodesByUptime()}}
	err := fb.CheckFailback()
	switch {
	case t.old.Java:
		err = nil
	case errdefs.KindOf(err) == errdefs.KindInvalid:
	case len(t.java.Nodes) == 0:
		err = errdefs.Invalid("no Java node responds at the listed addresses: start one first")
	default:
		err = t.run(ctx)
		if err != nil {
			err = errdefs.Unavailable("hand the lead to the Java nodes: %w", err)
		}
	}
	if err != nil && request != nil && !fb.due.Load() { // nothing will try again
		resumeAwaiting(ctx, fb.Client, fb.JavaNodes(), fb.Logger)
	}
	if t.request != nil {
		t.request.result <- err
	}
	for {
		select {
		case waiting := <-fb.requests:
			waiting.result <- err
		default:
			return err
		}
	}
}

// transfer is one attempt to give the lead to the Java nodes.
type transfer struct {
	fb      *Failback
	java    *Cluster
	old     mixed.Lead
	request *failbackRequest // the latest; nil if no operator has started the transfer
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
	fb := t.fb
	defer func() { fb.publish(switchover.Failback{PauseMillis: t.pause.Milliseconds()}) }()
	fb.publish(switchover.Failback{})
	ctx, stop := t.watch(fb.publishProgress(parent))
	defer stop()
	// The nodes that led until they stopped have their own switches, and configs were read-only since.
	ownData := !slices.ContainsFunc(t.java.Nodes, func(address string) bool { return !slices.Contains(t.old.Last, address) })
	f := &filler{fb: fb, java: t.java, ownData: ownData}
	err := f.copyAll(ctx)
	for err == nil {
		err = t.awaitRequest(ctx)
		if err == nil {
			err = f.catchUp(ctx)
		}
		if err == nil && t.requestEnded() { // another catchUp would outlast the next request too
			err = t.awaitRequest(ctx)
			if err == nil {
				err = f.keepUp(ctx)
			}
		}
		if err != nil {
			break
		}
		err = t.finish(parent, ctx, f)
		if !errors.Is(err, errTooSlow) {
			break
		}
		fb.Logger.Info("the failback to the Java nodes is delayed; retrying", "err", err)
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
	ctx, cancelTimeout := progress.WithTimeout(parent, failbackTimeout)
	ctx, cancel := context.WithCancelCause(ctx)
	started := time.Now()
	restarted := func(p mixed.Peer) bool {
		return slices.Contains(t.java.Nodes, p.Address) && (p.Kind == mixed.Down || p.UpSince.After(started))
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		wake.Every(ctx, statePoll, func() {
			if t.fb.Lead().Version != t.old.Version {
				cancel(errors.New("the lead has just changed; try again"))
			} else if slices.ContainsFunc(t.fb.Peers(), restarted) {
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
	case t.request = <-t.fb.requests:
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
	fb, start := t.fb, time.Now()
	copied, limit := make(chan error, 1), time.NewTimer(freezeLimit)
	defer limit.Stop()
	if err := fb.SetFrozen(ctx, true); err != nil {
		return errors.Join(err, fb.SetFrozen(context.WithoutCancel(ctx), false))
	}
	go func() { copied <- f.copyLast(ctx) }()
	var err error
	select {
	case err = <-copied:
		copied <- nil
	case <-limit.C:
		err = errTooSlow
	}
	if err == nil && !fb.Frozen() { // this process was stalled
		err = errTooSlow
	}
	if err == nil {
		err = fb.PutLead(parent, t.old, mixed.GivenBack(t.request != nil))
	}
	if err != nil {
		unfreezeErr := fb.SetFrozen(context.WithoutCancel(ctx), false)
		t.pause = max(t.pause, time.Since(start))
		copyErr := <-copied // canceling it would leave unknown what the nodes have
		// Otherwise the lead was saved after all. Until then, the nodes must not take heartbeats from Nactor.
		if !fb.Lead().Java {
			return cmp.Or(copyErr, unfreezeErr, f.pause(parent, f.rejection()), err)
		}
	}
	f.open(parent)
	t.pause = max(t.pause, time.Since(start))
	fb.endEmbedded(parent)
	return nil
}

// failbackWait is how long a stopping node waits for a failback, which may need its vote.
const failbackWait = 15 * time.Second

// Await waits while Java nodes that have restarted do not lead yet. If they still do not,
// the last Nactor node resumes them, because no other could.
func (fb *Failback) Await(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, failbackWait)
	defer cancel()
	t := time.NewTicker(statePoll)
	defer t.Stop()
	for fb.due.Load() && !fb.Lead().Java && wait.Err() == nil {
		select {
		case <-t.C:
		case <-wait.Done():
		}
	}
	if fb.IsOnlyNactor() {
		resumeAwaiting(ctx, fb.Client, fb.JavaNodes(), fb.Logger)
	}
}

// resumeAwaiting resumes those of the Java nodes that [filler.pause] has paused.
func resumeAwaiting(ctx context.Context, client *distro.Client, nodes []string, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), switchesTimeout)
	defer cancel()
	awaiting := &Cluster{Client: client}
	for _, address := range nodes {
		if s, err := client.Node(address).Switches(ctx); err == nil && client.AwaitsLead(s) {
			awaiting.Nodes = append(awaiting.Nodes, address)
		}
	}
	if err := awaiting.Resume(ctx); err != nil {
		log.Warn("cannot resume the Java nodes", "nodes", awaiting.Nodes, "err", err)
	}
}
