package replication

import (
	"runtime"
	"sync"
	"time"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Peer is another node that can be spoken to.
type Peer struct {
	ID      string // of the node
	Process string // this start of it
	Doubted bool   // it may be dead or cut off: nobody waits for it, and it owns nothing
}

// link is what this node has to tell one process of another node, and to ask it.
type link struct {
	r    *Replicator
	peer Peer
	wake wake.Signal
	now  wake.Signal // somebody waits for changes that are to be sent
	soon wake.Signal // nobody does
	ping wake.Signal // the peer is to be asked for a sign of life
	quit chan struct{}

	awaited bool // a command waits for the peer; guarded by the replicator's mu

	mu       sync.Mutex
	next     uint64         // number of the next change to send
	acked    uint64         // all up to this one are merged there
	pressing bool           // the last message is to be answered at once; the next one waits for that, and grows
	asked    naming.Instant // when the oldest message was sent that was not answered; 0: none is out
	sent     naming.Instant // when the last message was sent, or answered
	again    naming.Instant // when what was not merged was last sent again, or more was merged
	reported bool           // as silent

	merged   receipt         // what the peer was not told yet that is merged here
	pull     pull            // what this node asks the peer for
	digest   *actorpb.Digest // what the peer asks for; nil: nothing
	digestID uint64          // of its latest digest
}

// Bounds of what is on its way to one node.
const (
	window        = 8192 // changes
	changesAtOnce = 512
	messageSize   = 512 << 10 // from which on no more is put into a message
	// registrationsAtOnce bounds what is said of one service in one piece, so that what comes on top of
	// messageSize stays far below what a node accepts. It is not less than a grain publishes at once.
	registrationsAtOnce = 256
)

// gatherTime is for how long changes gather that nobody waits for.
const gatherTime = 5 * time.Millisecond

func newLink(r *Replicator, p Peer) *link {
	l := &link{r: r, peer: p, wake: wake.New(), now: wake.New(), soon: wake.New(), ping: wake.New(), quit: make(chan struct{}), sent: r.cfg.Clock.Now()}
	l.next = r.feed.join(l)
	l.acked = l.next - 1
	return l
}

// run sends until quit is closed.
func (l *link) run() {
	t, pause := time.NewTicker(clock.Repeat/2), time.NewTimer(gatherTime)
	defer t.Stop()
	defer pause.Stop()
	for {
		for l.answerDigest() || l.send() {
		}
		now, soon := l.now, l.soon
		if !l.free() {
			now, soon = nil, nil // what changes gathers until the peer has answered
		}
		select {
		case <-l.wake:
		case <-now:
			runtime.Gosched() // what others are about to change goes with it
		case <-soon:
			pause.Reset(gatherTime)
			select {
			case <-pause.C:
			case <-l.wake:
			case <-now:
			case <-l.quit:
				return
			}
		case <-l.ping:
			l.pingIfIdle(0)
		case <-t.C:
			l.repeat()
		case <-l.quit:
			return
		}
	}
}

// send sends the next changes. It reports whether there may be more.
func (l *link) send() bool {
	l.mu.Lock()
	from, pressing, room := l.next, l.pressing, l.room()
	l.mu.Unlock()
	if !room {
		return false
	}
	changes, missed := l.r.feed.read(from, changesAtOnce)
	if missed {
		next := l.r.feed.skip(l)
		l.mu.Lock()
		l.next, l.acked, l.pressing = next, next-1, false
		l.mu.Unlock()
		l.exchange(0, false) // the peer finds that it lacks something
		return true
	}
	if len(changes) == 0 {
		return false
	}
	m := l.message(from, from)
	m.Services = make([][]byte, 0, len(changes))
	size := 0
	awaited := uint64(0) // the last one that somebody waits for
	for i, c := range changes {
		m.To = from + uint64(i)
		if c.awaited {
			awaited = m.To
		}
		// Should the answer be lost, the command is repeated. If its caller has given up, the next comparison brings the change.
		if c.told == l.peer.ID && !pressing {
			continue
		}
		encoded := c.encoded
		if encoded == nil {
			encoded = l.r.encode(c)
		}
		m.Services = append(m.Services, encoded)
		if size += len(encoded); size > messageSize {
			break
		}
	}
	m.Patient = !pressing && from > l.r.feed.urgent.Load() && (awaited == 0 || l.r.feed.copied(awaited))
	l.mu.Lock()
	l.next, l.pressing = max(l.next, m.To+1), !m.Patient
	l.mu.Unlock()
	l.out(m)
	return true
}

func (l *link) free() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.room()
}

// room reports whether more may be sent before the peer has answered. The lock is held.
func (l *link) room() bool {
	return l.next-l.acked <= window && (!l.pressing || l.next == l.acked+1)
}

// message returns a message for changes from one number to another.
func (l *link) message(from, to uint64) *actorpb.Changes {
	return &actorpb.Changes{Process: l.r.process, From: from, To: to, Sure: !l.r.exchanging(l.r.cfg.Clock.Now()), Time: l.r.cfg.Time.Now()}
}

// out sends changes, and begins to wait for the answer.
func (l *link) out(m *actorpb.Changes) {
	l.mu.Lock()
	l.sent = max(1, l.r.cfg.Clock.Now())
	if l.asked == 0 {
		l.asked = l.sent
	}
	l.mu.Unlock()
	l.r.cfg.Send(l.peer.ID, InboxReplica, m)
}

// repeat sends again what was not merged for a while, and asks an idle peer for a sign of life.
func (l *link) repeat() {
	l.mu.Lock()
	now := l.r.cfg.Clock.Now()
	l.rewind(now, clock.Repeat)
	l.mu.Unlock()
	l.pingIfIdle(clock.Repeat)
	l.repeatDigest(now)
	l.wake.Send()
}

// pingIfIdle asks the peer for a sign of life if nothing was sent or acknowledged for a time.
func (l *link) pingIfIdle(d time.Duration) {
	l.mu.Lock()
	idle := l.acked+1 == l.next && l.r.cfg.Clock.Now().Since(l.sent) >= d
	from := l.next
	l.mu.Unlock()
	if idle {
		l.out(l.message(from, from-1))
	}
}

// rewind has all sent again that was not merged, if nothing was for a time. The lock is held.
func (l *link) rewind(now naming.Instant, after time.Duration) {
	if l.acked+1 < l.next && now.Since(max(l.again, l.asked)) >= after {
		l.next, l.again, l.pressing = l.acked+1, now, true
	}
}

// acknowledged takes note of an acknowledgement.
func (l *link) acknowledged(m *actorpb.Merged) {
	l.mu.Lock()
	now, waits := l.r.cfg.Clock.Now(), !l.room()
	l.asked, l.sent = 0, now
	switch {
	case m.From > l.acked+1: // something before it was lost
		l.rewind(now, clock.Repeat/10)
	case m.To > l.acked:
		l.acked, l.again, l.pressing = m.To, now, false
		l.next = max(l.next, l.acked+1) // it may have gone back meanwhile
	}
	if l.acked+1 < l.next {
		l.asked = now
	}
	acked, waits := l.acked, waits || l.pressing
	l.mu.Unlock()
	l.r.feed.ack(l, acked)
	if waits {
		l.wake.Send()
	}
}

// silent reports whether the peer has not answered for longer than it could be stalled.
func (l *link) silent(now naming.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.asked != 0 && now.Since(l.asked) > clock.Standstill
}

// idle reports whether the peer has merged everything.
func (l *link) idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked == l.r.feed.last()
}
