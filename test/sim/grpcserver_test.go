package sim

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"nactor/internal/naming"
)

// This file models package grpc: what lies between a 2.x client and the connection actors.

const (
	monitorInterval  = 500 * time.Millisecond
	idleTimeout      = 20 * time.Second // until a silent connection is probed
	detectTimeout    = 3 * time.Second  // from the probe to the ejection
	reconnectTimeout = 10 * time.Second // from a reset to the ejection
	drainTimeout     = 2 * time.Second  // how long a stopping node waits for its clients to leave
	unknownPushDelay = 30 * time.Second // until a service that the node does not know is pushed
)

// conn is a 2.x client's connection to a node. The world's model lock guards it.
type conn struct {
	id     string
	client *grpcClient
	node   *node
	handle naming.Connection
	subs   map[naming.Key]*subscription

	abandoned bool // the client no longer uses it, and the node may not know
	detached  bool // it has ended, but its instances stay for the grace period

	predecessor  string // the connection whose address it has taken over
	reconnecting bool   // it has closed just after that, and nothing else keeps its client listed

	heardAt, probedAt, resetAt, displacedAt, endedAt time.Time
}

// subscription is what a connection was last pushed of a service.
type subscription struct {
	since      time.Time
	pushed     bool
	view       *naming.View // nil for an empty list
	staleSince time.Time    // when the checker first saw the node list something else
}

// accept opens a connection. It returns nil if the node is not ready.
func (n *node) accept(client *grpcClient, number int) *conn {
	n.w.model.Lock()
	draining := n.draining
	n.w.model.Unlock()
	if draining || !n.serving() || !n.reachable() {
		return nil
	}
	c := &conn{
		id: fmt.Sprintf("%s#%d@%s", client.name, number, n.name), client: client, node: n, subs: map[naming.Key]*subscription{},
		heardAt: time.Now(), probedAt: never, resetAt: never, endedAt: never,
	}
	addr := netip.AddrPortFrom(netip.MustParseAddr(client.ip), uint16(40000+number))
	c.handle = n.Clients.Connect(naming.ConnectionInfo{ID: c.id, Addr: addr, Changed: c.push, Idle: c.idle})
	n.w.model.Lock()
	defer n.w.model.Unlock()
	n.conns = append(n.conns, c)
	client.log("%s opens", c.id)
	return c
}

// idle returns the time since the client last sent anything.
func (c *conn) idle() time.Duration {
	c.node.w.model.Lock()
	defer c.node.w.model.Unlock()
	return time.Since(c.heardAt)
}

// execute passes a request to the connection's actor.
func (c *conn) execute(ctx context.Context, r *request) error {
	if len(r.endpoints) == 0 {
		return c.handle.Withdraw(ctx, c.client.key, &naming.Addr{IP: c.client.ip, Port: r.withdrawn.port, Cluster: r.withdrawn.cluster})
	}
	c.noteDisplacement(r)
	return c.handle.Publish(ctx, c.client.key, r.instances())
}

// noteDisplacement records that a connection's first publication has an address that its node lists for
// another.
func (c *conn) noteDisplacement(r *request) {
	c.node.w.model.Lock()
	defer c.node.w.model.Unlock()
	v := c.node.Views.View(c.client.key)
	if v == nil || c.handle.Publishes(c.client.key) {
		return
	}
	for _, e := range r.endpoints {
		if others := naming.AtHost(v.Instances, c.client.ip, e.port); len(others) > 0 {
			c.predecessor, c.displacedAt = others[0].Client.ID, time.Now()
			return
		}
	}
}

// succeeds reports whether the connection's predecessor is known to be over.
func (c *conn) succeeds() bool {
	v := c.node.Views.View(c.client.key)
	return v == nil || !slices.ContainsFunc(v.Publications, func(p *naming.Publication) bool {
		return p.Client.ID == c.predecessor && !p.Detached && c.node.Views.ProcessAlive(p.Client.Node)
	})
}

// subscribe pushes a known service immediately. For an unknown one the client keeps its cached list.
func (c *conn) subscribe(key naming.Key) {
	c.node.w.model.Lock()
	c.subs[key] = &subscription{since: time.Now()}
	c.node.w.model.Unlock()
	c.handle.Subscribe(key, "")
	if c.node.Views.View(key) != nil {
		c.push(key, 1)
	}
}

// push sends the current list. The real server coalesces pushes, so it may send any of these.
func (c *conn) push(key naming.Key, _ int) {
	w := c.node.w
	w.model.Lock()
	defer w.model.Unlock()
	if sub := c.subs[key]; sub != nil {
		sub.pushed, sub.view = true, c.node.Views.View(key)
		w.check.checkList(c.node, key, sub.view, "pushes to "+c.id)
	}
}

// close ends the connection at the node. After a reset its instances stay registered.
func (c *conn) close(why string) {
	n := c.node
	n.w.model.Lock()
	open, reset := c.endedAt == never && n.exitedAt == never, c.resetAt != never
	if open {
		c.endedAt, c.detached = time.Now(), reset || n.draining
		c.reconnecting = time.Since(c.displacedAt) < reconnectWindow && c.succeeds()
		n.conns = slices.DeleteFunc(n.conns, func(o *conn) bool { return o == c })
		c.client.log("%s is %s, detached: %v", c.id, why, c.detached)
	}
	n.w.model.Unlock()
	switch {
	case open && reset:
		c.handle.Detach()
	case open:
		c.handle.Close()
	}
}

// resetConnections asks all 2.x clients to reconnect. New ones are rejected while serving is false.
func (n *node) resetConnections() {
	n.w.model.Lock()
	defer n.w.model.Unlock()
	for _, c := range n.conns {
		if c.resetAt == never {
			c.resetAt = time.Now()
			c.client.log("%s is reset", c.id)
		}
	}
}

// drainConnections sends the 2.x clients to other nodes before a graceful shutdown.
func (n *node) drainConnections() {
	n.w.model.Lock()
	n.draining = true
	n.w.model.Unlock()
	n.Clients.DetachAll()
	n.resetConnections()
	for end := time.Now().Add(drainTimeout); n.connected() && time.Now().Before(end); {
		time.Sleep(clientTick)
	}
}

func (n *node) connected() bool {
	n.w.model.Lock()
	defer n.w.model.Unlock()
	return len(n.conns) > 0
}

// monitor ejects unresponsive clients and sends the delayed pushes, until the process exits.
func (n *node) monitor() {
	t := time.NewTicker(monitorInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-n.ctx.Done():
			return
		}
		if !n.w.net.Paused(n.name) {
			for _, do := range n.dueWork(time.Now()) {
				do()
			}
		}
	}
}

// dueWork returns what monitor has to do without the model lock.
func (n *node) dueWork(now time.Time) (work []func()) {
	n.w.model.Lock()
	defer n.w.model.Unlock()
	for _, c := range n.conns {
		switch {
		case !c.abandoned && !c.client.frozen && !n.offline.Load():
			c.heardAt, c.probedAt = now, never
		case now.Sub(c.heardAt) >= idleTimeout:
			c.probedAt = earliest(c.probedAt, now)
		}
		if now.Sub(c.probedAt) >= detectTimeout || now.Sub(c.resetAt) >= reconnectTimeout {
			work = append(work, func() { c.close("ejected") })
			continue
		}
		for key, sub := range c.subs {
			if !sub.pushed && now.Sub(sub.since) >= unknownPushDelay {
				work = append(work, func() { c.push(key, 1) })
			}
		}
	}
	return work
}
