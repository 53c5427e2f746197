package replication

import (
	"cmp"
	"iter"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Peer is another node of the cluster.
type Peer struct {
	ID      string // of the node
	Process string // identifies its current run
	Suspect bool   // possibly dead or partitioned: it is not waited for, and owns nothing
	Remote  bool   // far away: the last choice for a copy that a caller waits for
}

// link is the replication state between this node and one process of another node.
type link struct {
	r        *Replicator
	peer     Peer
	wake     wake.Signal
	sendNow  wake.Signal // a caller waits for the new changes
	sendSoon wake.Signal // the new changes can be batched
	ping     wake.Signal // ping the peer
	quit     chan struct{}

	awaited  bool        // a command waits for the peer; guarded by the replicator's mu
	reported atomic.Bool // the peer was reported as unresponsive
	served   uint64      // id of the last digest that was served; used only by run

	mu           sync.Mutex
	next         uint64         // sequence number of the next change to send
	acked        uint64         // the peer has merged all changes up to this one
	rewoundFrom  uint64         // next, before the last rewind
	urgent       bool           // the last message needs an immediate ack; the next batch grows until then
	unackedSince naming.Instant // send time of the oldest unacknowledged message, or 0
	sent         naming.Instant // time of the last message or acknowledgement
	lastProgress naming.Instant // time of the last resend, or of the last advance of acked
	inFlight     inFlight
	transfer     transfer
	goal         uint64 // the feed's last change at goalSet; see [link.lagging]
	goalSet      naming.Instant

	peerProcess uint64          // of the peer's last changes, or 0
	merged      pendingAck      // delayed acknowledgement for the peer
	pull        pull            // this node's exchange with the peer
	digest      *actorpb.Digest // the peer's digest that is still to be served, or nil
	serveAt     naming.Instant  // not before this
}

// Limits on what is in flight to one node.
const (
	maxUnacked  = 8192 // changes
	maxChanges  = 512
	messageSize = 512 << 10 // a message is full once it exceeds this
	// maxRegistrations limits one chunk of a service, so that a message exceeds messageSize by far
	// less than a node accepts. It is at least as large as a grain's batch.
	maxRegistrations = 256
)

// maxChunkMetadata is the size of metadata at which a chunk ends early.
const maxChunkMetadata = minWindow

// chunks splits the registrations of a service into chunks that fit into a message. It never splits
// a publication, and puts tombstones last, so that a removal does not arrive before its replacement.
func chunks(all []naming.Registration) iter.Seq[[]naming.Registration] {
	return func(yield func([]naming.Registration) bool) {
		rest := all
		if chunkLen(all) < len(all) {
			rest = slices.Clone(all)
			slices.SortStableFunc(rest, func(a, b naming.Registration) int { return cmp.Compare(a.Health, b.Health) })
		}
		for len(rest) > 0 {
			n := chunkLen(rest)
			if !yield(rest[:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// chunkLen returns how many registrations the next chunk takes.
func chunkLen(all []naming.Registration) (n int) {
	for size, count := 0, 0; n < len(all) && count < maxRegistrations && size < maxChunkMetadata; n++ {
		instances, metadata := weigh(&all[n])
		count, size = count+instances, size+metadata
	}
	return n
}

// weigh returns the number of instances in a registration, and the size of their metadata.
func weigh(r *naming.Registration) (count, metadata int) {
	instances := []*naming.Instance{r.Instance}
	if p := r.Publication; p != nil && !p.Withdrawn() {
		instances = p.Instances
	}
	for _, in := range instances {
		if in != nil {
			metadata += in.Metadata.Size()
		}
	}
	return len(instances), metadata
}

// batchDelay is how long changes that no caller waits for are batched.
const batchDelay = 5 * time.Millisecond

func newLink(r *Replicator, p Peer) *link {
	l := &link{
		r: r, peer: p, wake: wake.New(), sendNow: wake.New(), sendSoon: wake.New(), ping: wake.New(),
		quit: make(chan struct{}), sent: r.cfg.Clock.Now(), inFlight: inFlight{window: minWindow}, pull: pull{page: maxWindow},
	}
	l.next = r.feed.join(l)
	l.acked = l.next - 1
	return l
}

// run sends until quit is closed.
func (l *link) run() {
	t, batchTimer := wake.NewTicker(timeouts.RetryInterval/2), time.NewTimer(batchDelay)
	defer t.Stop()
	defer batchTimer.Stop()
	for {
		for l.serveDigest() || l.send() {
		}
		now, soon := l.sendNow, l.sendSoon
		if !l.canSend() {
			now, soon = nil, nil // changes accumulate until the peer acknowledges
		}
		select {
		case <-l.wake:
		case <-now:
			runtime.Gosched() // let other goroutines add to the batch
		case <-soon:
			batchTimer.Reset(batchDelay)
			select {
			case <-batchTimer.C:
			case <-l.wake:
			case <-now:
			case <-l.quit:
				return
			}
		case <-l.ping:
			l.pingIfIdle(0)
		case <-t.C:
			l.retry()
		case <-l.quit:
			return
		}
	}
}

// send sends the next changes. It reports whether there may be more.
func (l *link) send() bool {
	l.mu.Lock()
	from, urgent, room, ok := l.next, l.urgent, l.inFlight.room(), l.canSendLocked()
	l.mu.Unlock()
	if !ok {
		return false
	}
	changes, missed := l.r.feed.read(make([]change, 0, 32), from, maxChanges) // usually on the stack
	if missed || len(changes) > 0 && l.r.stale() {
		l.skip()
		return true
	}
	if len(changes) == 0 {
		return false
	}
	m := l.message(from, from)
	m.Services = make([][]byte, 0, len(changes))
	size := 0
	awaited := uint64(0) // the last change that a caller waits for
	for i, c := range changes {
		m.To = from + uint64(i)
		if c.awaited {
			awaited = m.To
		}
		// Skip the node that gets the change in the response to its command. If that response is
		// lost, the command is resent. If its caller has timed out as well, anti-entropy delivers
		// the change.
		if c.skipNode == l.peer.ID && !urgent {
			continue
		}
		encoded := c.encoded
		if encoded == nil {
			encoded = l.r.encode(c)
		}
		m.Services = append(m.Services, encoded)
		if size += len(encoded); size >= room {
			break
		}
	}
	m.Patient = !urgent && size < room && from > l.r.feed.urgent.Load() && (awaited == 0 || l.r.feed.replicated(awaited))
	l.mu.Lock()
	l.next, l.urgent = max(l.next, m.To+1), !m.Patient
	l.mu.Unlock()
	l.transmit(m, size)
	return true
}

// skip leaves the unacknowledged changes to anti-entropy.
func (l *link) skip() {
	next := l.r.feed.skip(l)
	l.mu.Lock()
	l.next, l.acked, l.urgent = next, next-1, false
	l.inFlight.reset()
	l.transfer.backlog = true
	l.mu.Unlock()
	l.exchangeSoon() // the digest shows the peer that it is behind
}

func (l *link) canSend() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.canSendLocked()
}

// canSendLocked reports whether more may be sent before the peer acknowledges. l.mu is held.
func (l *link) canSendLocked() bool {
	return l.next-l.acked <= maxUnacked && l.inFlight.room() > 0 && (!l.urgent || l.next == l.acked+1)
}

// message returns an empty message for a range of sequence numbers.
func (l *link) message(from, to uint64) *actorpb.Changes {
	hold := int64(l.r.cfg.Clock.Now()) < l.r.holdUntil.Load()
	return &actorpb.Changes{Process: l.r.process, From: from, To: to, Sure: l.sure(), Hold: hold, Time: l.r.cfg.Time.Now()}
}

// transmit sends a message with size bytes of changes, and starts the timeout for its acknowledgement.
func (l *link) transmit(m *actorpb.Changes, size int) {
	l.mu.Lock()
	l.sent = max(1, l.r.cfg.Clock.Now())
	if l.unackedSince == 0 {
		l.unackedSince = l.sent
	}
	if size > 0 && l.acked < m.To && m.To < l.next { // unless it was acknowledged or rewound meanwhile
		l.inFlight.add(m.To, size, l.sent)
	}
	l.mu.Unlock()
	l.r.cfg.Send(l.peer.ID, InboxReplica, m)
}

// retry resends what is overdue, and pings an idle peer.
func (l *link) retry() {
	now := l.r.cfg.Clock.Now()
	if l.lagging(now) || l.unresponsive(now) && !l.idle() {
		l.skip() // replaying a long backlog would show the peer's subscribers states that are over
	}
	l.mu.Lock()
	l.rewind(now, timeouts.RetryInterval)
	l.mu.Unlock()
	l.pingIfIdle(timeouts.RetryInterval)
	l.resendDigest(now)
	l.wake.Send()
}

// maxDelay is how long a change may wait for a peer that is slow. Anti-entropy then takes over the
// backlog, and newer changes pass it.
const maxDelay = 2 * maxTransit

// lagging reports whether the peer has needed more than maxDelay for the changes up to some point.
func (l *link) lagging(now naming.Instant) bool {
	last := l.r.feed.last()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acked >= l.goal {
		l.goal, l.goalSet = last, now
	}
	return now.Since(l.goalSet) > maxDelay
}

// pingIfIdle pings the peer if nothing was sent or acknowledged for d.
func (l *link) pingIfIdle(d time.Duration) {
	l.mu.Lock()
	idle := l.acked+1 == l.next && l.r.cfg.Clock.Now().Since(l.sent) >= d
	from := l.next
	l.mu.Unlock()
	if idle {
		l.transmit(l.message(from, from-1), 0)
	}
}

// rewind goes back to the first unacknowledged change if there was no progress for the given time.
// l.mu is held.
func (l *link) rewind(now naming.Instant, after time.Duration) {
	if l.acked+1 < l.next && now.Since(max(l.lastProgress, l.unackedSince)) >= after {
		l.rewoundFrom = max(l.rewoundFrom, l.next)
		l.next, l.lastProgress, l.urgent = l.acked+1, now, true
		l.inFlight.reset()
	}
}

// receiveAck handles an acknowledgement.
func (l *link) receiveAck(m *actorpb.Merged) {
	l.mu.Lock()
	now, blocked := l.r.cfg.Clock.Now(), !l.canSendLocked()
	l.unackedSince, l.sent = 0, now
	switch {
	case m.From > l.acked+1: // an earlier message was lost
		if m.From >= l.rewoundFrom { // otherwise the resend is queued behind this one
			l.rewind(now, timeouts.RetryInterval/10)
		}
	case m.To > l.acked:
		l.acked, l.lastProgress, l.urgent = m.To, now, false
		l.next = max(l.next, l.acked+1) // next may have been rewound meanwhile
		l.inFlight.ack(l.acked, now)
	}
	if l.acked+1 < l.next {
		l.unackedSince = now
	}
	acked, blocked := l.acked, blocked || l.urgent
	l.mu.Unlock()
	l.r.feed.ack(l, acked)
	if blocked {
		l.wake.Send()
	}
}

// arriving is called while a message is arriving slowly, here or at the peer. Responses wait behind it,
// and a resend would only lengthen that queue. It returns the process that the peer's last changes came from.
func (l *link) arriving(now naming.Instant) (process uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unackedSince != 0 && !l.reported.Load() { // only an acknowledgement ends that
		l.unackedSince = now
	}
	if l.transfer.seen == 0 { // the link was assumed to be fast
		l.pull.page = minWindow
	}
	l.transfer.extend(now)
	if now.Since(l.transfer.began) > longTransfer {
		l.r.cfg.Views.HoldTombstones()
		l.r.holdUntil.Store(int64(now.Add(timeouts.MaxPause)))
	}
	l.pull.received = now
	l.pull.slack = timeouts.Request // a full link loses packets, and retransmits them late
	return l.peerProcess
}

// unresponsive reports whether an acknowledgement is overdue by more than a pause could explain.
func (l *link) unresponsive(now naming.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unackedSince != 0 && now.Since(l.unackedSince) > timeouts.MaxPause
}

// catchingUp reports whether the peer is still pulling changes that were skipped.
func (l *link) catchingUp(now naming.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.transfer.backlog && l.transfer.running(now, timeouts.MaxPause)
}

// idle reports whether the peer has merged all changes that were not skipped.
func (l *link) idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked == l.r.feed.last()
}
