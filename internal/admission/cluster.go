package admission

import (
	"math"
	"net/netip"
	"time"

	"nactor/internal/nodestate"
)

const (
	// shedFrom is the usage above which a node sheds clients. It is below RejectFrom, so that a node whose
	// cluster has room also accepts new ones.
	shedFrom = 0.45
	// shedGap is how much lower another node's usage must be, and the part of it that connections hold. That part
	// does not fluctuate with GC cycles, so two nodes never shed to each other.
	shedGap = 0.05
	// roomParts spreads the use of a node's room over several rounds. Its report lags, and others shed too.
	roomParts = 8

	// A client is asked to repeat its rejected requests once the depth in the band is retryMargin below the one
	// that rejects it, and the CPU has not been short for retryDelay.
	retryMargin = 0.25
	retryDelay  = 5 * time.Second
)

// Report is what nodes exchange.
type Report = nodestate.Memory

// itemDepth returns how short a node is of memory for instances and subscriptions. Its connections count only
// up to the usage elsewhere, because their clients could be served there, unless the node is really full.
func itemDepth(r Report, elsewhere float64) float64 {
	return max(newItems.depth(min(r.Usage, max(r.Usage-r.Connections, elsewhere))), anyItems.depth(r.Usage))
}

// peers are the reports of the other nodes. It is immutable.
type peers struct {
	reports           []Report
	emptiest, fullest float64 // usages
	room              bool    // one of them has some
	depth             float64 // the highest [itemDepth]
}

func summarize(reports []Report) *peers {
	p := &peers{reports: reports, emptiest: math.Inf(1), depth: math.Inf(-1)}
	for _, r := range reports {
		p.fullest, p.depth, p.room = max(p.fullest, r.Usage), max(p.depth, itemDepth(r, 0)), p.room || r.Room > 0
		if r.Room > 0 || r.Usage >= shedFrom { // or it takes no clients, whatever its memory
			p.emptiest = min(p.emptiest, r.Usage)
		}
	}
	return p
}

// SetVacancies sets how many more 2.x clients the node would accept if it had the memory.
func (c *Controller) SetVacancies(n int) {
	if c != nil {
		c.memory.vacancies.Store(int64(n))
	}
}

func (c *Controller) own() Report {
	return Report{Usage: c.Usage(), Connections: c.memory.share(c.memory.connections.Load())}
}

// report returns what the other nodes learn of this one.
func (c *Controller) report() (r Report) {
	m := &c.memory
	if own := c.own(); own.Usage >= trackFrom {
		r = own
	}
	r.Room = int(min(m.vacancies.Load(), ClientsIn(int64(RejectFrom*float64(m.limit.Load()))-m.held())))
	return r
}

// clusterUsage returns the usage of the fullest node.
func (c *Controller) clusterUsage() float64 { return max(c.Usage(), c.memory.peers.Load().fullest) }

// localDepth is the depth for what only this node will hold.
func (c *Controller) localDepth() float64 { return itemDepth(c.own(), c.memory.peers.Load().emptiest) }

// registryDepth is the depth for instances and services, which every node will hold.
func (c *Controller) registryDepth() float64 { return max(c.localDepth(), c.memory.peers.Load().depth) }

// Surplus returns how many 2.x clients should now be on their way to a node that has more room.
func (c *Controller) Surplus() (clients int) {
	if c.Usage() < shedFrom {
		return 0
	}
	m := &c.memory
	usage := m.share(m.measured.Load() + m.admitted.Load()) // without those that have left since the last GC cycle
	for _, r := range m.peers.Load().reports {
		excess := min(usage-max(shedFrom, r.Usage+shedGap), c.own().Connections-r.Connections-shedGap)
		clients = max(clients, min(int(ClientsIn(int64(excess*float64(m.limit.Load())))), (r.Room+roomParts-1)/roomParts))
	}
	return clients
}

// HasRoomFor reports whether the registrations and subscriptions of an address would now be admitted.
func (c *Controller) HasRoomFor(addr netip.Addr) bool {
	c.mu.Lock()
	calm := !c.pacing.Load() && time.Since(c.episodes[CPU].lastOverload) > retryDelay
	c.mu.Unlock()
	c.memory.mu.Lock()
	defer c.memory.mu.Unlock()
	return calm && c.allows(c.registryDepth()+retryMargin, addr)
}
