package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/persistence/records"
	"nactor/persistence/voters"
)

// maxCost limits the estimated disk space of a group of batches, in bytes.
const maxCost = 8 << 20

// raftJob is an encoded batch that is queued for replication.
type raftJob struct {
	encoded []byte
	cost    int64 // estimated disk space
	done    func(error)
}

// waiter delivers a command's results to the writer goroutine once it has been applied locally.
type waiter struct {
	mu     sync.Mutex
	number uint64 // sequence number of the awaited command, or 0
	out    chan []error
}

// expect returns a channel that receives the results of a command.
func (w *waiter) expect(number uint64) <-chan []error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.number, w.out = number, make(chan []error, 1)
	return w.out
}

// claim reports whether the writer is waiting for a command. If so, the caller must deliver the
// results.
func (w *waiter) claim(number uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	claimed := w.number == number && number != 0
	if claimed {
		w.number = 0
	}
	return claimed
}

// cancel stops waiting. It returns false if the results were already claimed and are about to
// arrive.
func (w *waiter) cancel() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	waited := w.number != 0
	w.number = 0
	return waited
}

// commitWaiters notifies the leader's request handlers when the commands that they appended, on
// behalf of any node, are committed.
type commitWaiters struct {
	mu   sync.Mutex
	out  map[entries.Origin][]chan struct{}
	last map[string]appended // by node
}

// appended is a command in the log, with the term in which it was appended.
type appended struct {
	origin entries.Origin
	term   uint64
}

// shouldAppend records a command and reports whether it must be appended to the log. A retry within
// the same term is already there.
func (c *commitWaiters) shouldAppend(o entries.Origin, term uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		c.last = map[string]appended{}
	}
	if c.last[o.Node] == (appended{o, term}) {
		return false
	}
	c.last[o.Node] = appended{o, term}
	return true
}

func (c *commitWaiters) expect(o entries.Origin) chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out == nil {
		c.out = map[entries.Origin][]chan struct{}{}
	}
	out := make(chan struct{}, 1)
	c.out[o] = append(c.out[o], out)
	return out
}

func (c *commitWaiters) cancel(o entries.Origin, out chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out[o] = slices.DeleteFunc(c.out[o], func(other chan struct{}) bool { return other == out })
	if len(c.out[o]) == 0 {
		delete(c.out, o)
	}
}

func (c *commitWaiters) deliver(o entries.Origin) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, out := range c.out[o] {
		out <- struct{}{}
	}
	delete(c.out, o)
}

// Commit implements [persistence.Store].
func (r *Store) Commit(batch []naming.Record, done func(error)) {
	var b file.Batch
	var err error
	if b.Changes, err = records.Plan(batch); err == nil {
		err = r.View(func(tx *bbolt.Tx) (err error) { b.Expects, err = records.Expectations(tx, batch); return err })
	}
	if err != nil {
		done(err)
		return
	}
	r.Submit(b, func(err error) {
		if errors.Is(err, file.ErrConflict) {
			err = naming.ErrStale
		}
		done(err)
	})
}

// Revisions returns the revisions of all services.
func (r *Store) Revisions() ([]naming.Record, error) { return records.Revisions(r.View) }

// Submit implements [records.Log].
func (r *Store) Submit(b file.Batch, done func(error)) {
	// Merge unknown fields before replication, since all nodes must apply the same bytes.
	if err := r.View(func(tx *bbolt.Tx) error { return records.KeepUnknown(tx, b.Changes) }); err != nil {
		done(err)
		return
	}
	j := raftJob{entries.AppendBatch(nil, b), b.Size(), done}
	err := errdefs.Invalid("cannot replicate %d bytes: a cluster stores at most %d bytes at once. "+
		"Split the data, or use an external database for configs", len(j.encoded), entries.MaxBatch)
	if len(j.encoded) <= entries.MaxBatch {
		err = r.enqueue(j)
	}
	if err != nil {
		done(err)
	}
}

func (r *Store) enqueue(j raftJob) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.closed {
		return file.ErrClosed()
	}
	select {
	case r.jobs <- j:
		return nil
	default:
		return errdefs.Unavailable("the cluster cannot keep up: %d writes are waiting on this node; try again later", entries.MaxBatches)
	}
}

// runWriter takes all queued batches, replicates them as one command, and runs their callbacks once
// this node has applied it. The next group accumulates meanwhile. Having only one command in flight
// preserves the order across leader changes.
func (r *Store) runWriter() {
	defer close(r.writerDone)
	var next forecast
	for first := range r.jobs {
		group, cost := r.collectGroup(first, next)
		began := time.Now()
		results, err := r.replicate(group, cost)
		next = forecast{}
		if err == nil && len(group) >= minBusyGroup {
			next = forecast{len(r.jobs) + len(group), time.Now().Add(min(time.Since(began)/2, maxGroupDelay))}
		}
		for i, j := range group {
			if err == nil {
				j.done(results[i])
			} else {
				j.done(err)
			}
		}
	}
}

// forecast is the size that the next group is expected to reach, and until when. Busy clients write
// again as soon as they get a response; without a delay they would form two groups that take turns,
// with twice the syncs.
type forecast struct {
	batches int
	until   time.Time
}

const (
	minBusyGroup  = 4 // a smaller group never delays the next
	maxGroupDelay = 10 * time.Millisecond
)

func (r *Store) collectGroup(first raftJob, expected forecast) (group []raftJob, cost int64) {
	group, cost = []raftJob{first}, first.cost
	delay := time.NewTimer(time.Until(expected.until))
	defer delay.Stop()
	for size := len(first.encoded); size < entries.GroupSize && cost < maxCost && len(group) < entries.MaxBatches; {
		if len(r.jobs) == 0 && len(group) >= expected.batches {
			break
		}
		select {
		case j, ok := <-r.jobs:
			if !ok {
				return group, cost
			}
			group, cost, size = append(group, j), cost+j.cost, size+len(j.encoded)
		case <-delay.C:
			expected.batches = 0
		}
	}
	return group, cost
}

// replicate commits a group to the log, and returns the result of each batch.
func (r *Store) replicate(group []raftJob, cost int64) ([]error, error) {
	if err := r.failure.Load(); err != nil {
		return nil, *err
	}
	// Callers and SDKs would time out before a waiting write does, and never learn the reason.
	if r.LacksQuorum() && r.isMember(raft.ServerID(r.id.Store)) {
		if err := r.checkQuorum("nothing was written"); err != nil {
			return nil, err
		}
	}
	// Check the local disk first: once committed, the command must be applied on this node too.
	if err := r.checkSpace(2 * max(cost-maxCost, 0)); err != nil {
		return nil, err
	}
	if err := r.overtakeStart(); err != nil {
		return nil, err
	}
	r.seq++
	encoded := make([][]byte, len(group))
	for i, j := range group {
		encoded[i] = j.encoded
	}
	body := entries.Append([]byte{forwardVersion, opApply}, entries.Origin{Node: r.id.Store, Start: r.start.Load(), Number: r.seq}, encoded)
	results := r.waiter.expect(r.seq)
	ctx, cancel := context.WithTimeout(r.ctx, r.opt.Timeout)
	defer cancel()

	var last error
	for {
		changed := r.leader.Next()
		attempt, cancelAttempt := context.WithCancel(ctx)
		result := make(chan error, 1)
		r.calls.Go(func() { result <- r.callLeader(attempt, body, r.applyAsLeader) })
		retry := time.NewTimer(retryInterval)
		retry.Stop()
		for waiting := true; waiting; {
			select {
			case out := <-results:
				cancelAttempt()
				if len(out) != len(group) {
					return nil, fmt.Errorf("the store returned %d results for %d writes", len(out), len(group))
				}
				return out, nil
			case err := <-result:
				if errdefs.KindOf(err) == errdefs.KindInvalid && r.waiter.cancel() {
					cancelAttempt()
					return nil, err
				}
				last = err
				if err != nil {
					retry.Reset(retryInterval)
				} // otherwise it is committed, and will be applied locally
			case <-retry.C:
				waiting = false
			case <-changed:
				waiting = false
			case <-r.failed:
				cancelAttempt()
				return nil, *r.failure.Load()
			case <-ctx.Done():
				cancelAttempt()
				retry.Stop()
				if r.waiter.cancel() {
					return nil, r.timeoutError(last)
				}
				return <-results, nil
			}
		}
		retry.Stop()
		cancelAttempt()
	}
}

// retryInterval is the delay before a failed request is retried, unless the leader changes first.
const retryInterval = 50 * time.Millisecond

// callLeader sends a request to the leader, or calls local if this node is the leader.
func (r *Store) callLeader(ctx context.Context, body []byte, local func(context.Context, []byte) error) error {
	leader, ok := r.Leader()
	switch {
	case !ok:
		return errNoLeader
	case leader.ID == r.id.Store:
		return local(ctx, body[2:])
	case leader.Addr == "":
		return fmt.Errorf("the address of the leader %s is not known", leader.ID)
	}
	b, err := r.transport.Call(ctx, leader.ID, leader.Addr, body)
	if err != nil {
		return err
	}
	return decodeResponse(b)
}

var errNoLeader = errors.New("there is no leader")

// applyAsLeader appends a command to the log and waits until it is committed. It fails
// if this node is not the leader.
func (r *Store) applyAsLeader(ctx context.Context, data []byte) error {
	c, err := entries.Decode(data)
	if err == nil {
		err = c.Validate()
	}
	if err == nil && len(data) > entries.MaxSize {
		err = fmt.Errorf("it has %d bytes, the limit is %d", len(data), entries.MaxSize)
	}
	if err != nil {
		return errdefs.Invalid("malformed command: %w", err)
	}
	if !r.isMember(raft.ServerID(c.Origin.Node)) {
		return errdefs.Unavailable("node %s is not a member of the cluster", c.Origin.Node)
	}
	if r.raft.State() != raft.Leader {
		return errNotLeader
	}
	if err := r.checkSpace(int64(len(data))); err != nil {
		r.diskFull.Send() // another member may have space
		return err
	}
	// A retry has no future of its own, so success is taken from the state machine.
	out := r.commits.expect(c.Origin)
	defer r.commits.cancel(c.Origin, out)
	if done, err := r.isApplied(c.Origin); done || err != nil {
		return err
	}
	changed, timeout := r.leader.Next(), time.NewTimer(r.opt.Timeout)
	defer timeout.Stop()
	var result <-chan error
	if term := r.raft.CurrentTerm(); r.commits.shouldAppend(c.Origin, term) {
		result = r.futures.watch(func() raft.Future { return r.raft.Apply(data, r.opt.Timeout) })
	}
	for {
		if r.raft.State() != raft.Leader {
			return errNotLeader
		}
		select {
		case <-out:
			return nil
		case err := <-result:
			if err != nil {
				r.commits.shouldAppend(c.Origin, 0) // let a retry append it
				return asNotLeader(err)
			}
		case <-changed:
			changed = r.leader.Next()
		case <-timeout.C:
			return errdefs.Unavailable("no quorum of the cluster responded within %v", r.opt.Timeout)
		case <-r.failed:
			return *r.failure.Load()
		case <-ctx.Done():
			return errdefs.Unavailable("the write was canceled: %w", ctx.Err())
		}
	}
}

// isApplied reports whether this node has already applied a command.
func (r *Store) isApplied(c entries.Origin) (bool, error) {
	last, err := r.machine.LastOutcome(c.Node)
	return err == nil && !c.After(last.Origin), err
}

// timeoutError explains why a write was not committed in time.
func (r *Store) timeoutError(last error) error {
	const advice = "it may still take effect; try again later"
	switch {
	case r.ctx.Err() != nil:
		return file.ErrClosed()
	case len(r.Peers()) == 0:
		return errdefs.Unavailable("this node is not a member of a cluster yet; try again when it is")
	case !r.isMember(raft.ServerID(r.id.Store)):
		return errdefs.Unavailable("this node is no longer a member of the cluster")
	}
	leader, known := r.Leader()
	following := known && leader.ID != r.id.Store // followers hear nothing of each other
	if err := r.checkQuorum("it may still take effect"); err != nil && !following {
		return err
	}
	if last == nil {
		return errdefs.Unavailable("the write was not applied within %v; %s", r.opt.Timeout, advice)
	}
	return errdefs.Unavailable("no leader accepted the write within %v: %w; %s", r.opt.Timeout, last, advice)
}

// onApplied runs after each transaction, one call at a time. It notifies this node's
// readers first, and then the writer that is waiting.
func (r *Store) onApplied(applied machine.Applied) {
	if applied.Restored || len(applied.Configs) > 0 {
		r.NotifyConfigs(applied.Configs) // no keys means that any config may have changed
	}
	if applied.Restored || applied.Members || slices.Contains(applied.Documents, voters.StoreDocument) {
		if err := r.refreshIdentity(); err != nil {
			r.fail(err)
		}
		r.opt.OnIdentity()
	}
	var own *machine.Outcome
	for i, c := range applied.Commands {
		waited := c.Origin.Node == r.id.Store && c.Origin.Start == r.start.Load() && r.waiter.claim(c.Origin.Number)
		r.opt.OnApply(c.Records, !waited)
		r.commits.deliver(c.Origin) // for a retry that has arrived since the commit
		if waited {
			own = &applied.Commands[i]
		}
	}
	if applied.Restored {
		r.opt.OnRestore(applied.Services)
	}
	r.visible.advance(r.machine.AppliedIndex())
	if own != nil {
		r.waiter.out <- own.Results
	}
	if applied.Restored {
		r.deliverRestored()
	}
	if applied.Restored || applied.Members {
		r.members.Notify()
	}
	if applied.Settings || len(applied.Documents) > 0 {
		r.watchers.markChanged(applied.Settings, applied.Documents)
	}
	if r.logTooLarge() {
		r.compact.Send()
	}
}

// deliverRestored delivers the results of a pending command that arrived as part of a snapshot.
func (r *Store) deliverRestored() {
	o, err := r.machine.LastOutcome(r.id.Store)
	if err != nil {
		r.fail(err)
		return
	}
	if o.Origin.Start == r.start.Load() && r.waiter.claim(o.Origin.Number) {
		r.waiter.out <- o.Results
	}
}
