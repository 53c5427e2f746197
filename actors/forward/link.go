package forward

import (
	"context"
	"runtime"
	"sync"
	"time"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// link is what goes to one node, and who waits for its answers. What gathers while a message is
// being made travels together.
type link struct {
	r    *Router
	to   string
	wake wake.Signal
	quit chan struct{}

	mu       sync.Mutex
	out      bool // commands were sent a moment ago, and none of them was answered yet: others gather
	commands []*actorpb.Command
	replies  []*actorpb.Reply
	waiting  map[uint64]*question
}

// question is a command that waits for its answer.
type question struct {
	*actorpb.Command
	sent   time.Time
	repeat bool                // when there is no answer
	answer chan *actorpb.Reply // capacity 1; nil: the node was lost
}

// Bounds.
const (
	maxWaiting = 20_000 // commands that wait for one node's answer
	atOnce     = 256    // commands or replies in a message
)

// gatherTime is for how long commands gather, if the node has not answered the ones before.
const gatherTime = 5 * time.Millisecond

// link returns the link to a node.
func (r *Router) link(to string) *link {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.links[to]
	if l == nil {
		l = &link{r: r, to: to, wake: wake.New(), quit: make(chan struct{}), waiting: map[uint64]*question{}}
		if r.closed {
			return l // nothing leaves any more
		}
		r.links[to] = l
		r.wg.Go(l.run)
	}
	return l
}

// ask has a command carried out on another node, and waits until this one has what came of it.
func (r *Router) ask(ctx context.Context, to string, key naming.Key, cmd naming.Command, version naming.Version) (naming.Result, error) {
	id := r.ids.Add(1)
	pb, ok := actorpb.FromCommand(id, key, cmd, version)
	if !ok {
		return naming.Result{}, service.ErrMoved
	}
	l := r.link(to)
	q := &question{Command: pb, sent: time.Now(), repeat: !service.Durable(cmd), answer: make(chan *actorpb.Reply, 1)}
	l.mu.Lock()
	if len(l.waiting) >= maxWaiting {
		l.mu.Unlock()
		return naming.Result{}, naming.Unavailable("node %s is overloaded: %d requests are waiting; try again later", to, maxWaiting)
	}
	l.waiting[id] = q
	l.commands = append(l.commands, pb)
	if l.ready() {
		l.wake.Send()
	}
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.waiting, id)
	}()
	for {
		changed := r.cfg.Owners.Changed()
		if r.cfg.Owners.Owner(key.Partition()) != to {
			return naming.Result{}, errLost
		}
		select {
		case reply := <-q.answer:
			return r.learn(ctx, key, reply)
		case <-changed:
		case <-ctx.Done():
			return naming.Result{}, naming.Unavailable("service %s did not answer in time: %w; the request may still be carried out", key.Grouped(), ctx.Err())
		}
	}
}

// learn takes over what an answer says has changed: its caller finds it here.
func (r *Router) learn(ctx context.Context, key naming.Key, reply *actorpb.Reply) (naming.Result, error) {
	switch {
	case reply == nil:
		return naming.Result{}, errLost
	case reply.Moved:
		return naming.Result{}, service.ErrMoved
	}
	if len(reply.Changes) > 0 {
		changes, err := actorpb.DecodeRegistrations(reply.Changes, r.cfg.Clock.Now())
		if err != nil {
			return naming.Result{}, naming.Unavailable("the answer of service %s cannot be read: %w; the request may have been carried out", key.Grouped(), err)
		}
		r.cfg.Views.Merge(key, changes, replica.FromReplica, r.cfg.Time.Date)
		if r.cfg.Owners.Owner(key.Partition()) == r.cfg.Self { // since a moment ago, and the service may be here already
			r.cfg.Services.Changed(key)
		}
	}
	if r.cfg.Log != nil && reply.Stored > 0 && !reply.Failed {
		if err := r.cfg.Log.AwaitIndex(ctx, reply.Stored); err != nil {
			return naming.Result{}, naming.Unavailable("the change to service %s is stored, but this node has not received it yet: %w; use another node", key.Grouped(), err)
		}
	}
	return reply.Naming()
}

// reply has an answer sent when the link is woken next.
func (l *link) reply(m *actorpb.Reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replies = append(l.replies, m)
}

func (l *link) answered(replies []*actorpb.Reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range replies {
		if q := l.waiting[m.Id]; q != nil {
			delete(l.waiting, m.Id)
			q.answer <- m
		}
	}
	if l.out = false; len(l.commands) > 0 {
		l.wake.Send()
	}
}

// lost answers those who wait for a node that has gone, or whose connection broke.
func (l *link) lost() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commands, l.out = nil, false
	for id, q := range l.waiting {
		delete(l.waiting, id)
		q.answer <- nil
	}
}

// run sends what gathers until quit is closed.
func (l *link) run() {
	t, pause := time.NewTicker(clock.Repeat), time.NewTimer(gatherTime)
	defer t.Stop()
	defer pause.Stop()
	for {
		select {
		case <-l.wake:
			runtime.Gosched() // what others are about to say goes with it
		case <-pause.C:
			l.mu.Lock()
			waiting := len(l.waiting) > 0
			l.out = false
			l.mu.Unlock()
			if waiting && l.r.cfg.Awaiting != nil {
				l.r.cfg.Awaiting(l.to)
			}
		case now := <-t.C:
			l.again(now)
		case <-l.quit:
			return
		}
		for l.flush(pause) {
		}
	}
}

// again sends commands once more that were not answered and do no harm when they come twice.
func (l *link) again(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, q := range l.waiting {
		if q.repeat && now.Sub(q.sent) >= clock.Repeat {
			q.sent = now
			l.commands = append(l.commands, q.Command)
		}
	}
}

// flush sends some of what waits and reports whether there may be more. pause tells when commands have gathered for long
// enough, if none of those is answered that are sent.
func (l *link) flush(pause *time.Timer) bool {
	l.mu.Lock()
	var commands []*actorpb.Command
	more := false
	if l.ready() {
		commands, more = shift(&l.commands)
	}
	if len(commands) > 0 {
		l.out = true
		pause.Reset(gatherTime)
	}
	replies, moreReplies := shift(&l.replies)
	l.mu.Unlock()
	if len(commands) > 0 {
		l.r.cfg.Send(l.to, Inbox, &actorpb.Commands{Commands: commands, Time: l.r.cfg.Time.Now()})
	}
	if len(replies) > 0 {
		l.r.cfg.Send(l.to, Inbox, &actorpb.Replies{Replies: replies, Time: l.r.cfg.Time.Now()})
	}
	return more || moreReplies
}

// ready reports whether commands are to be sent now: they need not gather any more, or fill a message. The lock is held.
func (l *link) ready() bool { return !l.out || len(l.commands) >= atOnce }

// shift takes the first of a queue.
func shift[T any](queue *[]T) ([]T, bool) {
	all := *queue
	if len(all) <= atOnce {
		*queue = nil
		return all, false
	}
	*queue = all[atOnce:]
	return all[:atOnce:atOnce], true
}
