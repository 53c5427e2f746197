package upgrade

import (
	"context"
	"log/slog"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
)

// In1XMode reports whether this node currently runs in 1.x mode.
func (n *Node) In1XMode() bool { return n.decision().Mode == switchover.V1 }

// decision returns the decision in effect on this node.
func (n *Node) decision() switchover.State {
	if n.Directory.Clustered() {
		return n.Upgrade.Applied()
	}
	state := switchover.State{Mode: switchover.V2, Cause: "a standalone server has nothing to upgrade"}
	if n.runsAs1X() {
		state.Mode = switchover.V1
	}
	return state
}

// Explain returns the status of the upgrade; see [Upgrade.Explain].
func (n *Node) Explain(ctx context.Context) (switchover.Explanation, error) {
	if !n.Directory.Clustered() {
		return n.explainStandalone(), nil
	}
	e, err := n.Upgrade.Explain(ctx)
	e.Lead, e.Loss = n.Directory.Java.LeadStatus(), n.Upgrade.Loss()
	for i, m := range e.Members {
		e.Members[i].Java = n.Directory.Java.PeerAt(m.ID) != nil
	}
	if err == nil && n.Directory.Java.Existed() && !e.Closed() {
		e.Members = withAbsent(e.Members, n.Directory.List.Addresses())
	}
	n.assess(&e)
	return e, err
}

func (n *Node) explainStandalone() switchover.Explanation {
	state := n.decision()
	self := switchover.MemberExplanation{
		ID:        n.Directory.ID,
		Address:   n.Directory.Addr,
		Version:   n.Settings.AsVersion,
		Status:    "alive",
		Mode:      state.Mode.String(),
		Reasons:   []string{},
		Differing: []switchover.Differing{},
		Services:  int(n.Services.Stats().Grains),
	}
	e := switchover.Explanation{
		State: state, Phase: switchover.Closed, WaitsFor: []string{}, Members: []switchover.MemberExplanation{self},
		Loss: switchover.LossOf(nil, nil),
	}
	standings := map[string]switchover.Standing{self.ID: {Registry: switchover.RegistryComplete}}
	e.Progress = e.Assess(switchover.Evidence{Standings: standings, Never1X: true})
	return e
}

// AcceptLoss lets the next switch hide instances; see [Upgrade.AcceptLoss].
func (n *Node) AcceptLoss(ctx context.Context, all bool, by events.Origin) (switchover.Loss, error) {
	if !n.Directory.Clustered() {
		return switchover.Loss{}, errdefs.Invalid("there is no loss to accept: a standalone server does not switch")
	}
	for !n.Services.Synced() { // it may lack twins
		if wake.Sleep(ctx, nodestate.PollInterval) != nil {
			return switchover.Loss{}, errdefs.Unavailable("this node is still syncing the registry; try again")
		}
	}
	return n.Upgrade.AcceptLoss(ctx, all, by)
}

// ReportHidden logs and records the twins in the data of a standalone server that runs as 2.0. It has
// no switch to hold back, and gets them from a cluster's store or from a run as 1.x.
func (n *Node) ReportHidden(log *slog.Logger) {
	c, state := Config{Logger: log, Events: n.Events}, n.decision()
	for _, t := range n.Views.Twins() {
		for i := 0; i < len(t.Hidden) && state.Mode == switchover.V2; i++ {
			c.hide(state, t, t.Hidden[i], "this standalone server has data of 1.x")
		}
	}
}

// Installations returns how the nodes of a cluster are installed; see [Upgrade.Installations].
func (n *Node) Installations() map[string]switchover.Installation {
	if !n.Directory.Clustered() {
		return nil
	}
	return n.Upgrade.Installations()
}

// repairsTimeout keeps the metrics available while a node does not respond. They then lack its
// repairs, which it is about to discard.
const repairsTimeout = 500 * time.Millisecond

// Metrics returns this node's counts. It scans all services.
func (n *Node) Metrics() switchover.Metrics {
	ctx, cancel := context.WithTimeout(context.Background(), repairsTimeout)
	defer cancel()
	repaired, _ := n.Services.Querier.Repaired(ctx)
	state, c := n.decision(), n.Services.Census(repaired)
	has1X := n.runsAs1X() || n.Directory.Clustered() && n.has1XMember()
	return switchover.Metrics{
		Upgraded:        state.Mode == switchover.V2,
		All20X:          !has1X,
		DoubleWrite:     state.DoubleWrite,
		DelayTasks:      len(repaired),
		Services1:       c.V1.Services,
		Instances1:      c.V1.Ephemeral + c.V1.Persistent,
		Services2:       c.V2.Services,
		Instances2:      c.V2.Ephemeral + c.V2.Persistent,
		Subscribers2:    n.Views.Counts().Subscribers,
		OwnServices1:    c.OwnedV1.Services,
		OwnInstances1:   c.OwnedV1.Ephemeral + c.OwnedV1.Persistent,
		Ephemeral2:      c.EphemeralV2,
		Persistent2:     c.PersistentV2,
		EphemeralInst2:  c.V2.Ephemeral,
		PersistentInst2: c.V2.Persistent,
		Only1:           c.OnlyV1,
		Only2:           c.OnlyV2,
	}
}
