package sim

import (
	"fmt"
	"net/netip"
	"time"

	"nactor/actors/replica"
	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// A node's part in the upgrade, wired as package node wires it.

const (
	oldVersion = "1.4.2"
	newVersion = "2.0.4"
)

func (n *node) old() bool { return switchover.Is1X(n.version) }

// initialMode is the services' mode until the store delivers the decision.
func (n *node) initialMode() naming.Layout {
	if n.old() {
		return naming.Layout{Serves: naming.V1}
	}
	return naming.Layout{Serves: naming.V1, DoubleWrite: true}
}

func (n *node) configureUpgrade() {
	n.upgrade.Configure(upgrade.Config{
		Logger: n.w.log(n.name), Clock: n.clock, Self: n.name, Process: n.membership.Load().Self().Process, Version: n.version,
		Rules: switchover.DefaultRules(), Store: n.store, Services: n.services.Host, Peers: n, Placement: n.place,
		Topology: n.upgradeTopology, Blockers: n.lacks, FaultPoint: n.onFaultPoint,
		Announce: func(ready *bool, closed bool) {
			n.membership.Load().Announce(func(self *cluster.Member) { self.ReadyToUpgrade, self.DoubleWriteClosed = ready, closed })
		},
	})
}

// upgradeTopology returns all nodes: those that are not here are expected back.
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

func (n *node) lacks() []string {
	var out []string
	if waits := n.storeReady(); waits != "" {
		out = append(out, waits)
	}
	if !n.services.Synced() {
		out = append(out, "a service handoff is in progress")
	}
	return out
}

// storeReady returns what the store waits for.
func (n *node) storeReady() string {
	switch {
	case !n.w.majority(n.name):
		return "the store has no leader"
	case n.store.behind():
		return "the store is catching up"
	}
	return ""
}

// applyDecision applies the cluster's decision. A 1.X node waits until the cluster has downgraded.
func (n *node) applyDecision() error {
	if err := n.upgrade.Start(n.life); err != nil {
		return err
	}
	n.begun.Store(true)
	n.w.upgradeCheck.checkAll() // before it can catch up with what it should have begun with
	n.wg.Go(func() { n.upgrade.Run(n.running) })
	for n.old() && n.upgrade.Stored().Mode != switchover.V1 {
		if err := n.tooLate(); err != nil {
			return err
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-n.life.Done():
			return n.life.Err()
		}
	}
	return nil
}

// tooLate reports why a 1.X node can no longer join.
func (n *node) tooLate() error {
	if !n.old() {
		return nil
	}
	if n.upgrade.Stored().Closed() {
		return fmt.Errorf("refused: double write is closed")
	}
	for _, m := range n.members().All() {
		if m.Up() && m.DoubleWriteClosed {
			return fmt.Errorf("refused: %s says that double write is closed", m.ID)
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

// shown is called for each change that readers can see.
func (n *node) shown(notice replica.Notice) {
	if n.w.upgradeCheck != nil && notice.New == nil {
		n.w.upgradeCheck.shown(n, notice.Key)
	}
}
