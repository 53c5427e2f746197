package admission

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Holding is the memory that a connection holds. A nil Holding admits everything.
type Holding struct {
	c         *Controller
	addr      netip.Addr
	http      bool        // it cannot be shed
	expected  bool        // it replaces one; see [Holding.ExpectReturn]
	transient atomic.Bool // changed with [memory.mu] held

	mu       sync.Mutex
	bytes    int64 // 0 once it is closed
	local    int64 // the part of bytes that is not in the registry
	credited bool  // see [Holding.ExpectReturn]
}

// ConnectClient admits the connection of a 2.x client. With exempt, an operator's limit decides instead.
func (c *Controller) ConnectClient(addr netip.Addr, exempt bool) (*Holding, error) {
	return c.connect(addr, clientCost, func(h *Holding) bool {
		h.expected = c.memory.accounts[addr].claim(clientCost)
		b, usage := newClients, c.Usage()
		if c.memory.peers.Load().room { // this node will shed as many
			b = anyClients
		}
		return h.expected || c.admits(b.depth(usage), usage < Full, addr, clientCost) || exempt
	})
}

// ConnectHTTP admits an HTTP connection. With exempt, an operator's limit decides instead.
func (c *Controller) ConnectHTTP(addr netip.Addr, exempt bool) (*Holding, error) {
	return c.connect(addr, connectionCost, func(h *Holding) bool {
		h.http = true
		if usage := c.Usage(); c.admits(newClients.depth(usage), usage < Full, addr, connectionCost) || exempt {
			return true
		}
		ok := c.memory.transient < minTransient || c.allows(newConnections.depth(c.Usage()), addr)
		h.setTransient(ok)
		return ok
	})
}

func (c *Controller) connect(addr netip.Addr, n int64, check func(*Holding) bool) (*Holding, error) {
	if c == nil || c.opt.Disabled {
		return nil, nil
	}
	h := &Holding{c: c, addr: addr, bytes: n, local: n}
	if err := c.charge(addr, n, 0, func() bool { return check(h) }); err != nil {
		return nil, err
	}
	c.memory.connections.Add(n)
	return h, nil
}

// Transient reports whether the connection should end after its request, because memory is short.
func (h *Holding) Transient() bool { return h != nil && h.transient.Load() }

func (h *Holding) setTransient(transient bool) {
	switch was := h.transient.Swap(transient); {
	case transient && !was:
		h.c.memory.transient++
	case was && !transient:
		h.c.memory.transient--
	}
}

// Subscribe admits n more bytes of subscriptions or listeners. The connection may then stay.
func (h *Holding) Subscribe(n int64) error {
	return h.add(n, true, func() bool {
		usage := h.c.Usage()
		depth, ceiling := h.c.localDepth(), anyItems.to
		if h.http { // its next long poll goes to another node
			depth, ceiling = newItems.depth(usage), Full
		}
		ok := h.expected && h.c.memory.accounts[h.addr].claim(n) || h.c.admits(depth, usage < ceiling, h.addr, n)
		h.setTransient(h.Transient() && !ok)
		return ok
	})
}

// Publish admits n more bytes of instances, which all nodes will hold. Those that the cluster already lists
// go before new ones, and need nothing more of the other nodes.
func (h *Holding) Publish(n int64, listed func() bool) error {
	if h == nil || n <= 0 {
		h.release(-n, false)
		return nil
	}
	depth := h.c.registryDepth()
	returned := depth >= 0 && (h.expected || h.c.Usage() < anyItems.to) && listed()
	return h.add(n, false, func() bool { return h.c.admits(depth, h.c.clusterUsage() < anyItems.to, h.addr, n) || returned })
}

// Release returns n bytes that [Holding.Subscribe] has admitted.
func (h *Holding) Release(n int64) { h.release(n, true) }

func (h *Holding) release(n int64, local bool) {
	_ = h.add(-n, local, func() bool { // it allows everything
		if !h.Transient() && !h.credited && h.c.Tracking() {
			h.c.memory.account(h.addr).addCredit(min(n, h.bytes), time.Now())
		}
		h.setTransient(false)
		return true
	})
}

// ExpectReturn reserves what a connection would free for its address, however full the node is. An SDK that is
// asked to reconnect opens its new connection first, and may know no other node.
func (h *Holding) ExpectReturn() {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.c.memory.mu.Lock()
	defer h.c.memory.mu.Unlock()
	h.credited = true
	a := h.c.memory.account(h.addr)
	a.reserved, a.creditUntil = a.reserved+h.local, time.Now().Add(creditTime)
}

func (h *Holding) add(n int64, local bool, check func() bool) error {
	if h == nil || n == 0 {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.bytes == 0 {
		return nil
	}
	n = max(n, -h.bytes)
	if err := h.c.charge(h.addr, n, 0, check); err != nil {
		return err
	}
	if h.bytes += n; local {
		n = max(n, -h.local)
		h.local += n
		h.c.memory.connections.Add(n)
	}
	return nil
}

// Close returns all that the connection holds. It is idempotent.
func (h *Holding) Close() { h.Release(1 << 62) }
