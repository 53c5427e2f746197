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

	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/persistence/records"
)

// maxCost is how many bytes a group of batches may cost on the disk.
const maxCost = 8 << 20

// raftJob is one batch on its way to the log, encoded.
type raftJob struct {
	encoded []byte
	cost    int64 // on the disk
	done    func(error)
}

// waiter is who waits for a command of this process to be applied here.
type waiter struct {
	mu     sync.Mutex
	number uint64 // 0: nobody
	out    chan []error
}

// expect returns a channel that gets the results of a command.
func (w *waiter) expect(number uint64) <-chan []error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.number, w.out = number, make(chan []error, 1)
	return w.out
}

// claim reports whether somebody waits for a command. The results must be delivered then.
func (w *waiter) claim(number uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	claimed := w.number == number && number != 0
	if claimed {
		w.number = 0
	}
	return claimed
}

// giveUp ends the waiting. It reports false when the results are about to come.
func (w *waiter) giveUp() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	waited := w.number != 0
	w.number = 0
	return waited
}

// commits tells who appended commands of any node to the log when they are applied.
type commits struct {
	mu   sync.Mutex
	out  map[entries.Origin][]chan struct{}
	last map[string]appended // by node
}

// appended is a command in the log, and the term of the leader that put it there.
type appended struct {
	origin entries.Origin
	term   uint64
}

// begin tells whether a command has to be appended to the log: who asks twice while the
// same leader leads has it there already.
func (c *commits) begin(o entries.Origin, term uint64) bool {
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

func (c *commits) expect(o entries.Origin) chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out == nil {
		c.out = map[entries.Origin][]chan struct{}{}
	}
	out := make(chan struct{}, 1)
	c.out[o] = append(c.out[o], out)
	return out
}

func (c *commits) forget(o entries.Origin, out chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out[o] = slices.DeleteFunc(c.out[o], func(other chan struct{}) bool { return other == out }); len(c.out[o]) == 0 {
		delete(c.out, o)
	}
}

func (c *commits) deliver(o entries.Origin) {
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
	// Here, since all nodes apply the same bytes.
	if err := r.View(func(tx *bbolt.Tx) error { return records.KeepUnknown(tx, b.Changes) }); err != nil {
		done(err)
		return
	}
	j := raftJob{entries.AppendBatch(nil, b), b.Size(), done}
	err := naming.Invalid("%d records in %d bytes cannot be stored at once, at most %d bytes can: split them", len(b.Changes), len(j.encoded), entries.MaxBatch)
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
		return naming.Unavailable("the cluster does not keep up: %d writes are waiting on this node; try again later", entries.MaxBatches)
	}
}

// write is the writer: it takes all that waits, makes one command of it, and answers when
// this node has applied it. The next group gathers meanwhile. One command at a time keeps
// the order, whoever leads.
func (r *Store) write() {
	defer close(r.wrote)
	for first := range r.jobs {
		group, cost := r.gather(first)
		results, err := r.replicate(group, cost)
		for i, j := range group {
			if err == nil {
				j.done(results[i])
			} else {
				j.done(err)
			}
		}
	}
}

func (r *Store) gather(first raftJob) (group []raftJob, cost int64) {
	group, cost = []raftJob{first}, first.cost
	for size := len(first.encoded); size < entries.GroupSize && cost < maxCost && len(group) < entries.MaxBatches; {
		select {
		case j, ok := <-r.jobs:
			if !ok {
				return group, cost
			}
			group, cost, size = append(group, j), cost+j.cost, size+len(j.encoded)
		default:
			return group, cost
		}
	}
	return group, cost
}

// replicate brings a group into the log, and returns what became of each batch.
func (r *Store) replicate(group []raftJob, cost int64) ([]error, error) {
	if err := r.failure.Load(); err != nil {
		return nil, *err
	}
	// Refused before any disk is full: here it has to be applied in any case.
	if err := r.space(2 * max(cost-maxCost, 0)); err != nil {
		return nil, err
	}
	r.number++
	encoded := make([][]byte, len(group))
	for i, j := range group {
		encoded[i] = j.encoded
	}
	body := entries.Append([]byte{forwardVersion, opApply}, entries.Origin{Node: r.id.Store, Start: r.start, Number: r.number}, encoded)
	results := r.waiter.expect(r.number)
	ctx, cancel := context.WithTimeout(r.life, r.opt.Patience)
	defer cancel()

	var last error
	for {
		changed := r.leader.Next()
		attempt, end := context.WithCancel(ctx)
		asked := make(chan error, 1)
		r.calls.Go(func() { asked <- r.ask(attempt, body, r.applyHere) })
		again := time.NewTimer(retryAfter)
		again.Stop()
		for waiting := true; waiting; {
			select {
			case out := <-results:
				end()
				if len(out) != len(group) {
					return nil, fmt.Errorf("the store answered for %d of %d writes", len(out), len(group))
				}
				return out, nil
			case err := <-asked:
				if naming.KindOf(err) == naming.KindInvalid && r.waiter.giveUp() {
					end()
					return nil, err
				}
				if last = err; err != nil {
					again.Reset(retryAfter)
				} // else it is committed, and will be applied here
			case <-again.C:
				waiting = false
			case <-changed:
				waiting = false
			case <-r.broken:
				end()
				return nil, *r.failure.Load()
			case <-ctx.Done():
				end()
				again.Stop()
				if r.waiter.giveUp() {
					return nil, r.unavailable(last)
				}
				return <-results, nil
			}
		}
		again.Stop()
		end()
	}
}

// retryAfter is how long a refusal is waited out when no other leader turns up.
const retryAfter = 50 * time.Millisecond

// ask has the leader do something: here, when that is this node, or by sending body.
func (r *Store) ask(ctx context.Context, body []byte, here func(context.Context, []byte) error) error {
	leader, ok := r.Leader()
	switch {
	case !ok:
		return errNoLeader
	case leader.ID == r.id.Store:
		return here(ctx, body[2:])
	case leader.Addr == "":
		return fmt.Errorf("the address of the leader %s is not known", leader.ID)
	}
	b, err := r.transport.Call(ctx, leader.ID, leader.Addr, body)
	if err != nil {
		return err
	}
	return readAnswer(b)
}

var errNoLeader = errors.New("there is no leader")

// applyHere appends a command to the log, if this node is the leader, and waits until it is
// committed and applied.
func (r *Store) applyHere(ctx context.Context, data []byte) error {
	c, err := entries.Decode(data)
	if err == nil {
		err = c.Validate()
	}
	if err != nil || len(data) > entries.MaxSize {
		return naming.Invalid("a command that cannot be read: %w", err)
	}
	if !r.isMember(raft.ServerID(c.Origin.Node)) {
		return naming.Unavailable("node %s is not a member of the cluster", c.Origin.Node)
	}
	if r.raft.State() != raft.Leader {
		return errNotLeader
	}
	if err := r.space(int64(len(data))); err != nil {
		r.handover.Send() // others may have room
		return err
	}
	// Not raft's future: one that is under way when raft ends may never answer.
	out := r.commits.expect(c.Origin)
	defer r.commits.forget(c.Origin, out)
	if done, err := r.isApplied(c.Origin); done || err != nil {
		return err
	}
	changed, patience := r.leader.Next(), time.NewTimer(r.opt.Patience)
	defer patience.Stop()
	if term := r.raft.CurrentTerm(); r.commits.begin(c.Origin, term) {
		begun := time.Now()
		r.raft.Apply(data, r.opt.Patience)
		if time.Since(begun) >= r.opt.Patience { // raft did not take it
			r.commits.begin(c.Origin, 0)
		}
	}
	for {
		if r.raft.State() != raft.Leader {
			return errNotLeader
		}
		select {
		case <-out:
			return nil
		case <-changed:
			changed = r.leader.Next()
		case <-patience.C:
			return naming.Unavailable("no majority of the cluster answered within %v", r.opt.Patience)
		case <-r.broken:
			return *r.failure.Load()
		case <-ctx.Done():
			return naming.Unavailable("the write was given up: %w", ctx.Err())
		}
	}
}

// isApplied tells whether this node has a command already.
func (r *Store) isApplied(c entries.Origin) (bool, error) {
	last, err := r.machine.LastOf(c.Node)
	return err == nil && !c.After(last.Origin), err
}

// unavailable says why a write found no majority in time.
func (r *Store) unavailable(last error) error {
	const may = "it may still take effect; try again later"
	members := r.Peers()
	switch {
	case r.life.Err() != nil:
		return file.ErrClosed()
	case len(members) == 0:
		return naming.Unavailable("this node is not a member of a cluster yet; try again when it is")
	case !r.isMember(raft.ServerID(r.id.Store)):
		return naming.Unavailable("this node is no member of the cluster any more")
	}
	seen := 1
	for _, m := range members {
		if m.ID != r.id.Store && r.hasSeen(m.ID) {
			seen++
		}
	}
	if seen <= len(members)/2 {
		return naming.Unavailable("no quorum: this node sees %d of %d nodes of the cluster, and needs %d; %s", seen, len(members), len(members)/2+1, may)
	}
	if last == nil {
		return naming.Unavailable("the write was not applied within %v; %s", r.opt.Patience, may)
	}
	return naming.Unavailable("no leader took the write within %v: %w; %s", r.opt.Patience, last, may)
}

// applied takes note of what the machine did, on its goroutine. Whoever waits for a write is told when
// this node's readers are.
func (r *Store) applied(did machine.Applied) {
	if did.Restored || len(did.Configs) > 0 {
		r.TellOfConfigs(did.Configs) // none: it may be all
	}
	var own *machine.Outcome
	for i, c := range did.Commands {
		waited := c.Origin.Node == r.id.Store && c.Origin.Start == r.start && r.waiter.claim(c.Origin.Number)
		r.opt.OnApply(c.Records, !waited)
		r.commits.deliver(c.Origin)
		if waited {
			own = &did.Commands[i]
		}
	}
	if did.Restored {
		r.opt.OnRestore(did.Services)
	}
	r.visible.advance(r.machine.AppliedIndex())
	if own != nil {
		r.waiter.out <- own.Results
	}
	if did.Restored {
		r.deliverRestored()
	}
	if did.Restored || did.Members {
		r.members.Tell()
	}
	if did.Settings || len(did.Documents) > 0 {
		r.followers.note(did.Settings, did.Documents)
	}
	if r.logTooLarge() {
		r.compact.Send()
	}
	r.nudge.Send()
}

// deliverRestored answers who waits for a command that came within a snapshot.
func (r *Store) deliverRestored() {
	o, err := r.machine.LastOf(r.id.Store)
	if err != nil {
		r.fail(err)
		return
	}
	if o.Origin.Start == r.start && r.waiter.claim(o.Origin.Number) {
		r.waiter.out <- o.Results
	}
}
