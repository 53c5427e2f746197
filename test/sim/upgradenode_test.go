package sim

import (
	"fmt"
	"net/netip"
	"time"

	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// This file wires the upgrade into a simulated node, as package node does.

const (
	oldVersion = "1.4.2"
	newVersion = "2.0.4"
)

func (n *node) old() bool { return switchover.Is1X(n.version) }

// initialLayout returns the services' layout until the store delivers the decision.
func (n *node) initialLayout() naming.Layout {
	if n.old() {
		return naming.Layout{Serves: naming.V1}
	}
	return naming.Layout{Serves: naming.V1, DoubleWrite: true}
}

func (n *node) configureUpgrade() {
	n.upgrade.Configure(upgrade.Config{
		Logger: n.w.log(n.name), Clock: n.clock, Self: n.name, Process: n.membership.Load().Self().Process, Version: n.version,
		Rules: switchover.DefaultRules(), Store: n.store, Services: n.services.Host, Peers: n.services, Placement: n.placement,
		Topology: n.upgradeTopology, Blockers: n.upgradeBlockers, FaultPoint: n.onFaultPoint,
		Announce: func(ready *bool, closed bool) {
			n.membership.Load().Announce(func(self *cluster.Member) { self.ReadyToUpgrade, self.DoubleWriteClosed = ready, closed })
		},
	})
}

// upgradeTopology lists all nodes, because absent ones are expected to return.
func (n *node) upgradeTopology() *upgrade.Topology {
	ms := n.members()
	t := &upgrade.Topology{Owner: ms.Ring().Owner(naming.PartitionOf(upgrade.Identity))}
	for _, name := range n.w.names {
		member := switchover.Member{ID: name, Address: name, Status: "not seen since this node started"}
		m := ms.Find(name)
		if m == nil {
			t.Members = append(t.Members, upgrade.Member{Member: member})
			continue
		}
		member.Process, member.Version, member.Status, member.Up = m.Process, m.Version, string(m.Status), m.Up()
		t.Members = append(t.Members, upgrade.Member{Ready: m.ReadyToUpgrade, Member: member})
	}
	return t
}

func (n *node) upgradeBlockers() []string {
	var out []string
	if blocker := n.storeBlocker(); blocker != "" {
		out = append(out, blocker)
	}
	if !n.services.Synced() {
		out = append(out, "a service handoff is in progress")
	}
	return out
}

// storeBlocker returns why the store is not ready, or "" if it is.
func (n *node) storeBlocker() string {
	switch {
	case !n.w.hasQuorum(n.name):
		return "the store has no leader"
	case n.store.behind():
		return "the store is catching up"
	}
	return ""
}

// applyDecision applies the cluster's decision. A 1.X node waits until the cluster has downgraded.
func (n *node) applyDecision() error {
	if err := n.upgrade.Start(n.ctx); err != nil {
		return err
	}
	n.decisionApplied.Store(true)
	n.w.upgradeCheck.checkAll() // check the initial state before Run can correct it
	n.wg.Go(func() { n.upgrade.Run(n.running) })
	for n.old() && n.upgrade.Stored().Mode != switchover.V1 {
		if err := n.checkJoinAllowed(); err != nil {
			return err
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-n.ctx.Done():
			return n.ctx.Err()
		}
	}
	return nil
}

// checkJoinAllowed returns an error if the node runs 1.X and double write is closed.
func (n *node) checkJoinAllowed() error {
	if !n.old() {
		return nil
	}
	if n.upgrade.Stored().Closed() {
		return fmt.Errorf("rejected: double write is closed")
	}
	for _, m := range n.members().All() {
		if m.Up() && m.DoubleWriteClosed {
			return fmt.Errorf("rejected: %s announces that double write is closed", m.ID)
		}
	}
	return nil
}

// subscribe makes the node report each visible change to the upgrade checker.
func (n *node) subscribe() {
	if n.w.upgradeCheck == nil {
		return
	}
	for key := range n.w.upgradeCheck.clients {
		n.views.Subscribe(key, naming.Subscriber{Addr: netip.MustParseAddrPort("10.9.9.9:9999")})
	}
}

// checkUpgrade passes a change that readers can see to the upgrade checker.
func (n *node) checkUpgrade(key naming.Key) {
	if n.w.upgradeCheck != nil {
		n.w.upgradeCheck.checkVisible(n, key)
	}
}
