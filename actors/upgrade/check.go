package upgrade

import (
	"fmt"

	"nactor/internal/naming/switchover"
)

// reasons tells why this node is not ready, a sentence each; none when it is.
func (u *Upgrade) reasons(state switchover.State) []string {
	out := u.obstacles(state)
	if n, first := u.Services.Differing(); n > 0 {
		out = append(out, fmt.Sprintf("%d services differ between 1.x and 2.0, such as %s", n, first[0].Service))
	}
	return out
}

// obstacles are the reasons that lie in the cluster, not in its services.
func (u *Upgrade) obstacles(state switchover.State) []string {
	out := u.Lacks()
	for _, m := range u.topology.Load().Members {
		switch {
		case m.Version == "" && state.Mode == switchover.V1: // it may run 1.X
			out = append(out, fmt.Sprintf("%s has not told its version: it is %s", m.Address, m.Status))
		case switchover.Old(m.Version) && m.Up:
			out = append(out, fmt.Sprintf("%s runs %s", m.Address, m.Version))
		case switchover.Old(m.Version):
			out = append(out, fmt.Sprintf("%s runs %s, and is %s", m.Address, m.Version, m.Status))
		}
	}
	if stored := u.Stored(); stored.Epoch > state.Epoch {
		out = append(out, fmt.Sprintf("it has not followed the decision of epoch %d yet", stored.Epoch))
	}
	return out
}
