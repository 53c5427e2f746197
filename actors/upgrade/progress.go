package upgrade

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
)

// Mirror is this node's copy of the Java nodes' data. Package observer implements it.
type Mirror interface {
	// Lag returns why the copy may be incomplete, or "".
	Lag() string
	// StandingOf returns the standing of the Java node at an address.
	StandingOf(address string) switchover.Standing
}

// standing returns this node's standing.
func (n *Node) standing() switchover.Standing {
	counts, status := n.Views.Counts(), n.State.Status()
	s := switchover.Standing{
		Registry:        switchover.RegistrySyncing,
		Counts:          &switchover.Counts{Services: counts.Services, Instances: counts.Instances},
		Pending:         n.Mirror.Lag(),
		RejectedClients: n.RejectedClients(),
	}
	if s.Pending != "" || status.State != nodestate.Up || n.Views.Stale() {
		s.Pending = cmp.Or(s.Pending, status.Reason)
		return s
	}
	s.Registry = switchover.RegistryComplete
	s.Pending = n.StoreNotReady()
	if !n.Services.Synced() {
		s.Pending = cmp.Or(s.Pending, switchover.HandingOff)
	}
	return s
}

// assess sets the progress of an explanation.
func (n *Node) assess(e *switchover.Explanation) {
	evidence := switchover.Evidence{Coordinator: n.Upgrade.owner(), Standings: map[string]switchover.Standing{}}
	evidence.Never1X = n.Upgrade.never1X()
	if since := n.Upgrade.switchDue.Load(); since != nil {
		evidence.Waited = time.Since(*since)
	}
	for _, m := range e.Members {
		if m.Java {
			evidence.Standings[m.ID] = n.Mirror.StandingOf(m.Address)
		} else if member := n.Directory.Members().Find(m.ID); member != nil {
			shared := n.Upgrade.standingOf(member.ID, member.Process)
			evidence.Standings[m.ID] = withGossip(member, shared, e.Closed())
		}
	}
	e.Progress = e.Assess(evidence)
}

// withGossip completes a Nactor node's standing. Once double write is closed, nodes share none, so
// gossip is the only evidence.
func withGossip(m *cluster.Member, s switchover.Standing, closed bool) switchover.Standing {
	switch {
	case !m.Up():
		s = switchover.Standing{}
	case m.State == cluster.Leaving:
		s.Pending = "it is stopping"
	case m.State == cluster.Joining:
		s.Registry = switchover.RegistrySyncing
	case closed:
		s = switchover.Standing{Registry: switchover.RegistryComplete}
	}
	s.Release = m.Release
	s.Pending = cmp.Or(s.Pending, m.Problem())
	return s
}

// scrapeTimeout keeps the metrics available while the coordinator does not respond.
const scrapeTimeout = 500 * time.Millisecond

// progressLifetime spares the coordinator a request for each poll of the console, which gathers the metrics.
const progressLifetime = 5 * time.Second

// progressCache keeps a progress for progressLifetime, or until the next decision.
type progressCache struct {
	last atomic.Pointer[cachedProgress]
}

type cachedProgress struct {
	progress *switchover.Progress
	state    switchover.State
	at       time.Time
}

func (c *progressCache) get(state switchover.State, load func(switchover.State) *switchover.Progress) *switchover.Progress {
	last := c.last.Load()
	if last == nil || last.state.Epoch != state.Epoch || time.Since(last.at) >= progressLifetime {
		last = &cachedProgress{load(state), state, time.Now()}
		c.last.Store(last)
	}
	return last.progress
}

// Progress returns the decision in effect on this node and a recent progress, for metrics.
func (n *Node) Progress() (switchover.State, *switchover.Progress) {
	state := n.decision()
	return state, n.progress.get(state, n.loadProgress)
}

// loadProgress queries the coordinator. After the switch, or without one, it takes the votes from gossip.
func (n *Node) loadProgress(state switchover.State) *switchover.Progress {
	if state.Mode == switchover.V1 || !n.Directory.Clustered() {
		ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
		defer cancel()
		if e, err := n.Explain(ctx); err == nil {
			return e.Progress
		}
	}
	e := switchover.Explanation{State: state}
	for _, m := range n.Upgrade.topology.Load().Members {
		e.Members = append(e.Members, switchover.MemberExplanation{
			ID: m.ID, Address: m.Address, Version: m.Version, Java: m.Java, Status: m.Status, Ready: m.Ready,
		})
		if !m.Up {
			e.WaitsFor = append(e.WaitsFor, m.Address+" is "+m.Status)
		}
	}
	n.assess(&e)
	return e.Progress
}
