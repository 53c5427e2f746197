// Package push pushes service changes over UDP to subscribed Nacos 1.x clients.
package push

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/replica"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/pushhold"
	"nactor/internal/naming/wire"
	"nactor/internal/sys/network"
)

// Rules of Nacos's UdpPushService.
const (
	ackTimeout    = 10 * time.Second // followed by a single retry
	gzipThreshold = 1024             // JSON size from which a packet is compressed
	maxDatagram   = 65507            // UDP over IPv4; clients must poll for anything larger
	pushAttempts  = 2
)

// Config configures the push actor.
type Config struct {
	Logger      *slog.Logger // naming-push.log
	Views       naming.Reader
	Subscribers naming.Subscriptions
	Events      *events.Recorder // may be nil
	Switches    func() *naming.Switches
	Delay       time.Duration // changes within this time are coalesced into one push
	Network     network.Network
	Bind        string        // local address of the socket; "" for all
	AckTimeout  time.Duration // 10 s if zero, as in Nacos

	// JavaMayServe reports whether a client's next poll may reach a Nacos 1.x node. It must not block.
	JavaMayServe func() bool

	// Packet appends the JSON of a push packet to dst. The packet has the state of a service,
	// filtered by the subscriber's clusters, with now as that state's lastRefTime and ref as the packet's.
	Packet func(dst []byte, v *naming.View, clusters string, cacheMillis int64, now time.Time, ref int64) []byte
}

// Push pushes changes to subscribers over UDP as Nacos does: it sends a packet, and resends it once
// if it is not acknowledged within 10 s. A subscription has at most one packet in flight; a newer
// state replaces an older one. A service that this node does not know is never pushed as empty.
type Push struct {
	cfg       Config
	system    *actor.ActorSystem
	pid       *actor.PID
	socket    *socket
	coalescer *coalescer
	stats     counters
}

type counters struct {
	sent, failed, acked, totalCost, maxCost, oversized atomic.Int64
}

// Stats holds counters since startup, for metrics.
type Stats struct {
	Sent, Failed     int64 // pushes, not counting retries
	Acked            int64
	AvgCost, MaxCost time.Duration // from sending to acknowledgement
	Oversized        int64         // states too large for a datagram, not sent
	Dropped          int64         // packets and acknowledgements dropped at a full queue
}

// Start opens the socket and starts the actor.
func Start(system *actor.ActorSystem, cfg Config) (*Push, error) {
	if cfg.AckTimeout == 0 {
		cfg.AckTimeout = ackTimeout
	}
	p := &Push{cfg: cfg, system: system}
	var err error
	if p.socket, err = openSocket(cfg.Network, cfg.Bind); err != nil {
		return nil, err
	}
	p.pid, err = system.Root.SpawnNamed(actor.PropsFromProducer(func() actor.Actor { return newPusher(p) }), "push")
	if err != nil {
		p.socket.close()
		return nil, fmt.Errorf("start the push actor: %w", err)
	}
	p.coalescer = newCoalescer(cfg.Delay, func(n []replica.Notice) { system.Root.Send(p.pid, &due{n}) })
	p.socket.run(func() { system.Root.Send(p.pid, acksWaiting) })
	return p, nil
}

// Notify schedules a push. It does not block.
func (p *Push) Notify(n replica.Notice) { p.coalescer.Add(n) }

// Stop stops pushing, and abandons the pushes in flight.
func (p *Push) Stop(ctx context.Context) error {
	p.coalescer.Close()
	p.socket.close()
	return waitStopped(ctx, p.system.Root.StopFuture(p.pid))
}

func waitStopped(ctx context.Context, f *actor.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Wait() }() // bounded by the future's own timeout
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Stats returns the current counters.
func (p *Push) Stats() Stats {
	s := &p.stats
	out := Stats{
		Sent: s.sent.Load(), Failed: s.failed.Load(), Acked: s.acked.Load(),
		MaxCost: time.Duration(s.maxCost.Load()), Oversized: s.oversized.Load(), Dropped: p.socket.dropped.Load(),
	}
	if out.Acked > 0 {
		out.AvgCost = time.Duration(s.totalCost.Load() / out.Acked)
	}
	return out
}

type due struct{ notices []replica.Notice }

type (
	wakeForAcks struct{}
	ackTimer    struct{}
)

var (
	acksWaiting = &wakeForAcks{}
	ackOverdue  = &ackTimer{}
)

// pusher is the actor behind Push.
type pusher struct {
	*Push
	ref      int64
	byAck    map[ack]*packet
	byTarget map[target]*packet
	unacked  []*packet // in the order in which their acknowledgements are due
	timer    *time.Timer
	armed    bool
	gzip     *gzip.Writer // reused, because each allocates about a megabyte

	holds     map[list]pushhold.Hold
	holdsKept int // by the last pruning
}

type target struct {
	addr     netip.AddrPort
	key      naming.Key
	clusters string
}

type packet struct {
	target
	ref      int64
	data     []byte
	sent     time.Time // time of the first attempt
	due      time.Time
	attempts int
	done     bool // acknowledged, replaced or abandoned
}

func newPusher(p *Push) actor.Actor {
	// ref increases across restarts, and stays exact as a JavaScript number.
	return &pusher{
		Push: p, ref: time.Now().UnixMicro(), gzip: gzip.NewWriter(nil),
		byAck: map[ack]*packet{}, byTarget: map[target]*packet{}, holds: map[list]pushhold.Hold{},
	}
}

// Receive implements actor.Actor.
func (p *pusher) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *due:
		for _, n := range m.notices {
			p.push(n)
		}
		p.pruneHolds()
	case *wakeForAcks:
		p.socket.drain(p.acknowledged)
	case *ackTimer:
		p.armed = false
		p.retry(time.Now())
	case *actor.Stopping, *actor.Restarting:
		if p.timer != nil {
			p.timer.Stop()
		}
		return
	}
	p.arm()
}

// push sends the current state of a service to one new subscriber or to all. Subscribers to the
// same clusters share a packet.
func (p *pusher) push(n replica.Notice) {
	switches := p.cfg.Switches()
	view := p.cfg.Views.View(n.Key)
	if !switches.PushEnabled || view == nil {
		return
	}
	var subs []naming.Subscriber
	switch {
	case n.New == nil:
		subs = slices.DeleteFunc(p.cfg.Subscribers.Subscribers(n.Key), func(s naming.Subscriber) bool { return s.Connection != "" || s.Polling })
	case !p.delaysPoll(view, n.New.Clusters):
		subs = []naming.Subscriber{*n.New}
	}
	now := time.Now()
	byClusters := map[string]*packet{}
	for _, sub := range subs {
		pkt, seen := byClusters[sub.Clusters]
		if !seen && !p.postpone(view, sub.Clusters, now) {
			at := now
			if p.delaysPoll(view, sub.Clusters) {
				at = time.UnixMilli(0)
			}
			p.ref++
			pkt = &packet{ref: p.ref}
			pkt.data = p.compress(p.cfg.Packet(nil, view, sub.Clusters, switches.DefaultPushCacheMillis, at, p.ref))
		}
		byClusters[sub.Clusters] = pkt
		if pkt == nil {
			continue // postponed
		}
		if len(pkt.data) > maxDatagram {
			p.stats.oversized.Add(1)
			p.cfg.Logger.Warn("state is too large for a datagram; subscribers will poll it",
				"service", n.Key.String(), "bytes", len(pkt.data))
			continue
		}
		p.start(&packet{target: target{sub.Addr, n.Key, sub.Clusters}, ref: pkt.ref, data: pkt.data, sent: now})
	}
}

// delaysPoll reports whether a push could keep a subscriber outdated. The Java client ignores the response
// to its first poll after a push with a newer time, and polls an empty list only once a minute. Nactor
// would make up for that with an initial push, but Nacos 1.x sends none.
func (p *pusher) delaysPoll(view *naming.View, clusters string) bool {
	return p.cfg.JavaMayServe() && len(view.Select(wire.SplitClusters(clusters), false).Instances) == 0
}

func (p *pusher) start(pkt *packet) {
	if old := p.byTarget[pkt.target]; old != nil {
		p.finish(old)
	}
	p.byTarget[pkt.target] = pkt
	p.byAck[ack{pkt.addr, pkt.ref}] = pkt
	p.stats.sent.Add(1)
	p.send(pkt, pkt.sent)
}

func (p *pusher) send(pkt *packet, now time.Time) {
	pkt.attempts++
	pkt.due = now.Add(p.cfg.AckTimeout)
	p.unacked = append(p.unacked, pkt)
	p.socket.send(pkt.addr, pkt.data)
	p.cfg.Logger.Debug("push", "service", pkt.key.String(), "to", pkt.addr, "ref", pkt.ref, "attempt", pkt.attempts, "bytes", len(pkt.data))
}

func (p *pusher) finish(pkt *packet) {
	pkt.done = true
	delete(p.byAck, ack{pkt.addr, pkt.ref})
	if p.byTarget[pkt.target] == pkt {
		delete(p.byTarget, pkt.target)
	}
}

func (p *pusher) acknowledged(a ack) {
	pkt := p.byAck[a]
	if pkt == nil {
		return // late, replaced, or not ours
	}
	p.finish(pkt)
	p.cfg.Events.Confirm(events.Service(pkt.key), events.UDPSubscriber{AddrPort: pkt.addr}, pkt.sent)
	cost := int64(time.Since(pkt.sent))
	p.stats.acked.Add(1)
	p.stats.totalCost.Add(cost)
	p.stats.maxCost.Store(max(p.stats.maxCost.Load(), cost))
}

func (p *pusher) retry(now time.Time) {
	for len(p.unacked) > 0 && (p.unacked[0].done || !p.unacked[0].due.After(now)) {
		pkt := p.unacked[0]
		p.unacked[0] = nil
		p.unacked = p.unacked[1:]
		switch {
		case pkt.done:
		case pkt.attempts < pushAttempts:
			p.send(pkt, now)
		default:
			p.finish(pkt)
			p.stats.failed.Add(1)
			p.cfg.Logger.Info("push was not acknowledged", "service", pkt.key.String(), "to", pkt.addr, "ref", pkt.ref)
		}
	}
}

func (p *pusher) arm() {
	if p.armed || len(p.unacked) == 0 {
		return
	}
	p.armed = true
	wait := max(0, time.Until(p.unacked[0].due))
	if p.timer == nil {
		p.timer = time.AfterFunc(wait, func() { p.system.Root.Send(p.pid, ackOverdue) })
		return
	}
	p.timer.Reset(wait)
}

// compress gzips a packet at the same size threshold as Nacos.
func (p *pusher) compress(packet []byte) []byte {
	if len(packet) < gzipThreshold {
		return packet
	}
	var b bytes.Buffer
	p.gzip.Reset(&b)
	p.gzip.Write(packet) // neither fails on a bytes.Buffer
	p.gzip.Close()
	return b.Bytes()
}
