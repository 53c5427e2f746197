package upgrade

import (
	"fmt"

	"nactor/internal/naming/switchover"
)

// reasons returns why this node is not ready, one sentence for each reason. It is empty if the node
// is ready.
func (v *voter) reasons(state switchover.State) []string {
	out := v.blockers(state)
	if n, first := v.Services.Differing(); n > 0 {
		out = append(out, fmt.Sprintf("%d services differ between 1.x and 2.0, such as %s", n, first[0].Service))
	}
	if state.Mode == switchover.V1 {
		loss := v.Loss()
		v.twins.logBlocking(loss)
		if reason := lossReason(loss); reason != "" {
			out = append(out, reason)
		}
	}
	return out
}

// blockers returns the reasons that concern the cluster rather than its services.
func (u *Upgrade) blockers(state switchover.State) []string {
	out := u.Blockers()
	for _, m := range u.topology.Load().Members {
		switch {
		case m.Version == "" && state.Mode == switchover.V1: // it may run 1.X
			out = append(out, fmt.Sprintf("%s has not reported its version: it is %s", m.Address, m.Status))
		case switchover.Is1X(m.Version) && m.Up:
			out = append(out, fmt.Sprintf("%s runs %s", m.Address, m.Version))
		case switchover.Is1X(m.Version):
			out = append(out, fmt.Sprintf("%s runs %s, and is %s", m.Address, m.Version, m.Status))
		}
	}
	if stored := u.Stored(); stored.Epoch > state.Epoch {
		out = append(out, fmt.Sprintf("it has not applied the decision of epoch %d yet", stored.Epoch))
	}
	return out
}
