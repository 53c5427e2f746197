package simnet

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/proto"
)

// link carries messages from one process to another, in order.
type link struct {
	net    *Network
	from   *Host
	to     *Host
	queue  []envelope
	last   time.Time // when the last message is due
	armed  bool
	slowAt time.Time // when a part of a slow message last arrived
}

// linkKey identifies a link.
type linkKey struct{ from, to *Host }

// envelope is a message in flight. It is serialized, so that hosts share no memory.
type envelope struct {
	target string
	sender *actor.PID
	kind   proto.Message
	body   []byte
	due    time.Time
}

// lostInterval is the minimum time between reports of a lost connection while a process keeps sending to a dead
// one.
const lostInterval = 250 * time.Millisecond

// send sends a message to an actor of another host without blocking. Messages may be lost, but are
// never reordered.
func (h *Host) send(ip netip.Addr, m envelope) {
	var err error
	if m.body, err = proto.Marshal(m.kind); err != nil {
		panic(fmt.Sprintf("marshal %T: %v", m.kind, err))
	}
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	target := n.hostAt(ip)
	if target == nil || h.dead {
		return
	}
	to := target.name
	action := n.action(h.name, to, ActorPort)
	if target.dead && action != Discard || action == Refuse {
		n.stats.Lost++
		if n.reachable(h.name, to) && n.reachable(to, h.name) && time.Since(h.notifiedAt[to]) >= lostInterval {
			h.notifiedAt[to] = time.Now()
			time.AfterFunc(2*n.latency(h.name, to), func() { h.notifyLost(target) })
		}
		return
	}
	if target.dead || !n.buffered(h.name, to) && (action == Discard || n.shouldDrop(h.name, to)) {
		return
	}
	n.stats.Messages++
	n.stats.Bytes += len(m.body)
	key := linkKey{h, target}
	l := n.links[key]
	if l == nil {
		l = &link{net: n, from: h, to: target}
		n.links[key] = l
	}
	left := len(m.body)
	var began time.Time
	for ; left > quantum; left -= quantum {
		n.transmit(h.name, to, l, quantum, func() {
			if began = cmp.Or(began, time.Now()); time.Since(began) >= slowMessage {
				l.slowAt = time.Now()
			}
		})
	}
	n.transmit(h.name, to, l, left, func() {
		l.last = later(l.last, time.Now().Add(n.latency(h.name, to)))
		m.due = l.last
		l.queue = append(l.queue, m)
		l.arm()
	})
}

// As in package cluster/guard.
const (
	slowMessage  = 250 * time.Millisecond
	arrivingTime = 500 * time.Millisecond
)

// Arriving reports whether a message from an actor address is arriving slowly.
func (h *Host) Arriving(addr string) bool {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[linkKey{n.hostAt(netip.MustParseAddrPort(addr).Addr()), h}]
	return l != nil && time.Since(l.slowAt) < arrivingTime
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
		l.to.receive(m)
	}
	if len(l.queue) == 0 && l.from.dead {
		delete(n.links, linkKey{l.from, l.to})
	}
	l.arm()
}
