package doctor

import (
	"context"
	"fmt"
	"slices"

	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming/switchover"
)

// probeUpgrade returns the status of the upgrade, or nil if the node has none, as a Java node does.
func probeUpgrade(ctx context.Context, c *admin.Client) *switchover.Explanation {
	body, err := c.UpgradeStatus(ctx, new(uint(0)))
	if err != nil {
		return nil
	}
	e, err := body.Decode()
	if err != nil {
		return nil
	}
	return &e
}

// upgradeOf returns the status of the upgrade, or nil. It prefers one with a warning, which a node
// that has just started may lack.
func upgradeOf(all []member) (status *switchover.Explanation) {
	for _, m := range all {
		if m.upgrade != nil && (status == nil || len(m.upgrade.Progress.Warning()) > len(status.Progress.Warning())) {
			status = m.upgrade
		}
	}
	return status
}

// in1XMode reports whether the cluster is known to be in 1.x mode.
func in1XMode(all []member) bool {
	e := upgradeOf(all)
	return e != nil && e.Mode == switchover.V1
}

// runsJava reports whether the node at an address is known to be a Java node.
func runsJava(all []member, address string) bool {
	e := upgradeOf(all)
	return e != nil && slices.ContainsFunc(e.Members, func(m switchover.MemberExplanation) bool { return m.Java && m.Address == address })
}

// checkUpgrade reports where the upgrade from 1.x to 2.0 stands. It only warns, so that a script
// that runs doctor between two replacements goes on.
func checkUpgrade(all []member) []Finding {
	const finish = "finish the upgrade: nactor upgrade status shows what is left"
	e := upgradeOf(all)
	if !in1XMode(all) || e.Progress.Step == switchover.StepComplete {
		return reportMismatch(all, "settings", Note, finish, func(m member) string { return labeled("Nacos ", m.version) })
	}
	p := e.Progress
	switch {
	case p.Cause == switchover.HiddenInstances:
		return []Finding{newFinding("upgrade", Note, p.Warning(), "nactor upgrade status names them: "+switchover.Remedy)}
	case p.Never1X && p.Warning() != "":
		return []Finding{newFinding("upgrade", Note, p.Warning(), "nactor upgrade status shows what the new cluster waits for")}
	case p.Never1X:
		return []Finding{newFinding("upgrade", OK, "none is needed; 2.x clients get service discovery once the new cluster has left 1.x mode", "")}
	case p.Warning() != "":
		return []Finding{newFinding("upgrade", Note, p.Warning(), finish)}
	}
	return []Finding{newFinding("upgrade", OK, fmt.Sprintf("under way, in 1.x mode: %d of %d nodes are replaced. "+
		"2.x clients get service discovery after the switch", p.Replaced, len(p.Nodes)), "")}
}
