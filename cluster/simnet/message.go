package simnet

import (
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
)

// link carries messages from one process to another, in order.
type link struct {
	net   *Network
	from  *Host
	to    *Host
	queue []envelope
	last  time.Time // when the last message is due
	armed bool
}

// linkKey identifies a link.
type linkKey struct{ from, to *Host }

// envelope is a message in flight. It is serialized, so that hosts share no memory.
type envelope struct {
	inbox string
	kind  proto.Message
	body  []byte
	due   time.Time
}

// lostInterval is the minimum time between OnLost callbacks while a process keeps sending to a dead
// one.
const lostInterval = 250 * time.Millisecond

// Send sends a message to an inbox of another host without blocking. Messages may be lost, but are
// never reordered.
func (h *Host) Send(to, inbox string, message proto.Message) {
	body, err := proto.Marshal(message)
	if err != nil {
		panic(fmt.Sprintf("marshal %T: %v", message, err))
	}
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	target := n.hosts[to]
	if target == nil || h.dead {
		return
	}
	action := n.action(h.name, to, ActorPort)
	if target.dead && action != Discard || action == Refuse {
		n.stats.Lost++
		if n.reachable(h.name, to) && n.reachable(to, h.name) && time.Since(h.notifiedAt[to]) >= lostInterval {
			h.notifiedAt[to] = time.Now()
			time.AfterFunc(2*n.latency(), func() { h.notifyLost(to) })
		}
		return
	}
	if target.dead || !n.buffered(h.name, to) && (action == Discard || n.shouldDrop(h.name, to)) {
		return
	}
	n.stats.Messages++
	n.stats.Bytes += len(body)
	key := linkKey{h, target}
	l := n.links[key]
	if l == nil {
		l = &link{net: n, from: h, to: target}
		n.links[key] = l
	}
	l.last = later(l.last, time.Now().Add(n.latency()))
	l.queue = append(l.queue, envelope{inbox, message, body, l.last})
	l.arm()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// arm sets the timer for the first queued message. The caller holds the lock.
func (l *link) arm() {
	if l.armed || len(l.queue) == 0 {
		return
	}
	l.armed = true
	time.AfterFunc(time.Until(l.queue[0].due), func() {
		l.net.mu.Lock()
		l.armed = false
		l.net.mu.Unlock()
		l.deliver()
	})
}

// connects reports whether the link is between a and b, in either direction.
func (l *link) connects(a, b string) bool {
	return l.from.name == a && l.to.name == b || l.from.name == b && l.to.name == a
}

// deliver delivers the messages that are due, unless a pause or a cut delays them.
func (l *link) deliver() {
	n := l.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.eitherPaused(l.from.name, l.to.name) || n.buffered(l.from.name, l.to.name) {
		return // Resume, Restore and Heal call deliver again
	}
	now := time.Now()
	for len(l.queue) > 0 && !l.queue[0].due.After(now) {
		m := l.queue[0]
		l.queue[0] = envelope{}
		l.queue = l.queue[1:]
		if n.cut[route{l.from.name, l.to.name}] || n.action(l.from.name, l.to.name, ActorPort) != accept || l.to.dead {
			n.stats.Lost++
			continue
		}
		if in := l.to.inboxes[m.inbox]; in != nil {
			in.post(l.from.name, m)
		}
	}
	if len(l.queue) == 0 && l.from.dead {
		delete(n.links, linkKey{l.from, l.to})
	}
	l.arm()
}

// inbox delivers messages one at a time. Its goroutine runs only while messages are queued.
type inbox struct {
	receive func(from string, message proto.Message)

	mu      sync.Mutex
	queue   []arrival
	running bool
}

type arrival struct {
	from string
	envelope
}

func (in *inbox) post(from string, m envelope) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.queue = append(in.queue, arrival{from, m})
	if !in.running {
		in.running = true
		go in.run()
	}
}

func (in *inbox) run() {
	for {
		in.mu.Lock()
		if len(in.queue) == 0 {
			in.running = false
			in.mu.Unlock()
			return
		}
		m := in.queue[0]
		in.queue = in.queue[1:]
		in.mu.Unlock()
		message := m.kind.ProtoReflect().New().Interface()
		if err := proto.Unmarshal(m.body, message); err != nil {
			panic(fmt.Sprintf("unmarshal %T: %v", message, err))
		}
		in.receive(m.from, message)
	}
}
