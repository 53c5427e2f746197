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
	transient atomic.Bool // changed with [memory.mu] held

	mu    sync.Mutex
	bytes int64 // 0 once it is closed
}

// ConnectClient admits the connection of a 2.x client. With exempt, an operator's limit decides instead.
func (c *Controller) ConnectClient(addr netip.Addr, exempt bool) (*Holding, error) {
	return c.connect(addr, clientCost, func(*Holding) bool { return c.admits(newClients, c.Usage(), addr, clientCost) || exempt })
}

// ConnectHTTP admits an HTTP connection. With exempt, an operator's limit decides instead.
func (c *Controller) ConnectHTTP(addr netip.Addr, exempt bool) (*Holding, error) {
	return c.connect(addr, connectionCost, func(h *Holding) bool {
		if c.admits(newClients, c.Usage(), addr, connectionCost) || exempt {
			return true
		}
		ok := c.memory.transient < minTransient || c.allows(newConnections, c.Usage(), addr)
		h.setTransient(ok)
		return ok
	})
}

func (c *Controller) connect(addr netip.Addr, n int64, check func(*Holding) bool) (*Holding, error) {
	if c == nil || c.opt.Disabled {
		return nil, nil
	}
	h := &Holding{c: c, addr: addr, bytes: n}
	if err := c.charge(addr, n, 0, func() bool { return check(h) }); err != nil {
		return nil, err
	}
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
	return h.add(n, func() bool {
		ok := h.c.admits(newItems, h.c.Usage(), h.addr, n)
		h.setTransient(h.Transient() && !ok)
		return ok
	})
}

// Publish admits n more bytes of instances, which all nodes will hold. Those that the cluster already lists
// go before new ones.
func (h *Holding) Publish(n int64, listed func() bool) error {
	if h == nil || n <= 0 {
		h.Release(-n)
		return nil
	}
	usage := h.c.clusterUsage()
	returned := usage >= newItems.from && usage < Full && listed()
	return h.add(n, func() bool { return h.c.admits(newItems, usage, h.addr, n) || returned })
}

// Release returns n bytes that were admitted.
func (h *Holding) Release(n int64) {
	_ = h.add(-n, func() bool { // it allows everything
		if !h.Transient() && h.c.Tracking() {
			h.c.memory.account(h.addr).addCredit(min(n, h.bytes), time.Now())
		}
		h.setTransient(false)
		return true
	})
}

func (h *Holding) add(n int64, check func() bool) error {
	if h == nil || n == 0 {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.bytes == 0 {
		return nil
	}
	n = max(n, -h.bytes)
	err := h.c.charge(h.addr, n, 0, check)
	if err == nil {
		h.bytes += n
	}
	return err
}

// Close returns all that the connection holds. It is idempotent.
func (h *Holding) Close() { h.Release(1 << 62) }
