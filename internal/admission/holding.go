package admission

import (
	"net/netip"
	"sync"
)

// Holding is the memory that a connection holds. A nil Holding admits everything.
type Holding struct {
	c    *Controller
	addr netip.Addr
	// returned says that the client has come back for its listed instances.
	returned bool

	// Transient says that memory is short, so the connection should end after its request.
	Transient bool

	mu    sync.Mutex
	bytes int64 // 0 once it is closed
}

// ConnectClient admits the connection of a 2.x client. One that comes back for its listed instances goes
// before newcomers. With exempt, an operator's limit on clients decides instead.
func (c *Controller) ConnectClient(addr netip.Addr, exempt bool) (*Holding, error) {
	return c.connect(addr, clientCost, func(h *Holding) bool {
		h.returned = c.memory.reconnecting[addr]
		return exempt || c.allows(newClients, c.Usage(), addr) || h.returned && c.Usage() < returningUntil
	})
}

// ConnectHTTP admits an HTTP connection. With exempt, an operator's limit on those decides instead.
func (c *Controller) ConnectHTTP(addr netip.Addr, exempt bool) (*Holding, error) {
	return c.connect(addr, connectionCost, func(h *Holding) bool {
		h.Transient = !exempt && !c.allows(newClients, c.Usage(), addr)
		return exempt || c.allows(newConnections, c.Usage(), addr)
	})
}

func (c *Controller) connect(addr netip.Addr, n int64, check func(*Holding) bool) (*Holding, error) {
	if c == nil || c.opt.Disabled {
		return nil, nil
	}
	h := &Holding{c: c, addr: addr, bytes: n}
	if err := c.charge(addr, account{connected: n}, func() bool { return check(h) }); err != nil {
		return nil, err
	}
	return h, nil
}

// Subscribe admits n more bytes of subscriptions or listeners.
func (h *Holding) Subscribe(n int64) error {
	return h.add(n, func() bool {
		return h.c.allows(newItems, h.c.Usage(), h.addr) || h.returned && h.c.Usage() < returningUntil
	})
}

// Release returns n bytes that were admitted.
func (h *Holding) Release(n int64) { _ = h.add(-n, always) }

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
	err := h.c.charge(h.addr, account{connected: n}, check)
	if err == nil {
		h.bytes += n
	}
	return err
}

// Close returns all that the connection holds. It is idempotent.
func (h *Holding) Close() { h.Release(1 << 62) }
