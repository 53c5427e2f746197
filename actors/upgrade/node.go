package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/cluster"
	"nactor/cluster/members"
	"nactor/internal/document"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
)

// Node connects an [Upgrade] to a real node: to its settings, members, store and readiness. A
// standalone server has a fixed mode, and never configures its Upgrade.
type Node struct {
	Upgrade   *Upgrade
	Settings  *settings.Config
	Directory *members.Directory
	Services  *actors.Services
	Views     *replica.Views
	Events    *events.Recorder
	State     *nodestate.Tracker
	Mirror    Mirror // nil if standalone
	// RejectedClients returns how many 2.x clients this node has recently rejected in 1.x mode.
	RejectedClients func() int
	// StoreNotReady returns what the cluster's store is waiting for, or "".
	StoreNotReady func() string

	progress progressCache
}

// InitialLayout returns the layout to use until the cluster's decision has been read from the store.
func InitialLayout(cfg *settings.Config) naming.Layout {
	switch {
	case switchover.Is1X(cfg.AsVersion):
		return naming.Layout{Serves: naming.V1}
	case cfg.Mode != settings.Cluster:
		return naming.Layout{}
	}
	return naming.Layout{Serves: naming.V1, DoubleWrite: true}
}

// NeverDecided reports whether a store has no upgrade decision.
func NeverDecided(store document.Store) bool {
	_, version, err := store.Document(Document)
	return err == nil && version == 0
}

// Configure configures the Upgrade, once the node has joined the gossip. faultPoint may be nil.
func (n *Node) Configure(log *slog.Logger, clock clock.Clock, faultPoint func(string)) {
	gossip := n.Directory.Gossip()
	rules := switchover.DefaultRules()
	rules.Check = n.Settings.UpgradeCheckInterval
	n.Upgrade.Configure(Config{
		Logger:       log,
		Events:       n.Events,
		Clock:        clock,
		Self:         n.Directory.ID,
		Process:      gossip.Self().Process,
		Version:      n.Settings.AsVersion,
		Rules:        rules,
		Installation: installationOf(n.Settings),
		Without1X:    !n.Settings.UpgradeFrom1X,
		Store:        n.Directory.Raft,
		Services:     n.Services.Host,
		Peers:        n.Services,
		Placement:    n.Directory.Cluster,
		Topology:     n.topology,
		Blockers:     n.blockers,
		Standing:     n.standing,
		FaultPoint:   faultPoint,
		Announce: func(ready *bool, closed bool) {
			gossip.Announce(func(self *cluster.Member) { self.ReadyToUpgrade, self.DoubleWriteClosed = ready, closed })
		},
	})
}

func (n *Node) runsAs1X() bool { return switchover.Is1X(n.Settings.AsVersion) }

// blockers returns the reasons why this node is not ready for 2.0.
func (n *Node) blockers() []string {
	var out []string
	if n.Directory.Java.Lead() {
		out = append(out, switchover.JavaLeads)
	}
	if reason := n.StoreNotReady(); reason != "" {
		out = append(out, reason)
	}
	if !n.Services.Synced() {
		out = append(out, switchover.HandingOff)
	}
	return out
}

// CheckCanJoin returns an error if this node runs as 1.x and the cluster has closed double write.
func (n *Node) CheckCanJoin() error {
	if !n.runsAs1X() {
		return nil
	}
	closed, by := n.Upgrade.Stored().Closed(), ""
	for _, m := range n.Directory.Members().All() {
		if m.Up() && m.DoubleWriteClosed {
			closed, by = true, " (reported by "+m.Addr()+")"
		}
	}
	if !closed {
		return nil
	}
	return fmt.Errorf("this node runs as Nacos %s, but the cluster has turned off double write%s "+
		"and can no longer be downgraded to 1.x. Start this node without --as-version and nactor.as-version",
		n.Settings.AsVersion, by)
}

// AdoptMode applies the cluster's upgrade decision. A 1.x node must call it again until the cluster has
// downgraded for it.
func (n *Node) AdoptMode(ctx context.Context) (waitsFor string, err error) {
	if err := n.Upgrade.Start(ctx); err != nil {
		return "", fmt.Errorf("apply the cluster's upgrade decision: %w", err)
	}
	if n.runsAs1X() && n.Upgrade.Stored().Mode != switchover.V1 {
		return "the cluster is in 2.0 mode: waiting for it to downgrade to 1.x for this node", nil
	}
	return "", nil
}

// FirstDecision returns why a new cluster that has 1.x support turned off has not switched to 2.0 yet,
// or "". Until then, operator overrides of ephemeral instances would not be persisted.
func (n *Node) FirstDecision(ctx context.Context) (waitsFor string) {
	if n.Settings.UpgradeFrom1X || n.Upgrade.Applied().Epoch > 0 || n.Directory.Java.Lead() || n.has1XMember() {
		return ""
	}
	const reason = "nacos.core.support.upgrade.from.1x is false: waiting for the cluster to switch to 2.0"
	ctx, cancel := context.WithTimeout(ctx, nodestate.PollInterval)
	defer cancel()
	e, err := n.Upgrade.Explain(ctx)
	if err != nil || len(e.WaitsFor) == 0 {
		return reason
	}
	return reason + ": " + strings.Join(e.WaitsFor, "; ")
}

func (n *Node) has1XMember() bool {
	return slices.ContainsFunc(n.topology().Members, func(m Member) bool { return switchover.Is1X(m.Version) })
}
