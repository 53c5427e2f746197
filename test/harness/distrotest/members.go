package distrotest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/nodestate"
	"nactor/internal/sys/errno"
)

// handleReport marks a member as UP, whoever sends the report.
func (n *Node) handleReport(w http.ResponseWriter, r *http.Request) {
	m, err := parseReport(bodyOf(r))
	if err != nil {
		writeJSON(w, map[string]any{"code": 400, "message": "Node information is illegal", "data": nil})
		return
	}
	listed := "false"
	n.mu.Lock()
	for i := range n.members {
		if n.members[i].Address == m.Address {
			m.State, m.FailCount = nodestate.Up, 0
			n.members[i], listed = m, "true"
		}
	}
	n.mu.Unlock()
	writeJSON(w, envelope(listed))
}

// report returns a task that sends a report to each member in turn.
func (n *Node) report() func() {
	next := 0
	return func() {
		n.checkVersions()
		others := n.others()
		if len(others) == 0 {
			return
		}
		next++
		to := others[next%len(others)]
		_, err := n.client.Node(to).Report(n.ctx, n.Address)
		if n.ctx.Err() != nil {
			return
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		for i := range n.members {
			if m := &n.members[i]; m.Address == to {
				updateState(m, err)
			}
		}
	}
}

// updateState updates a member's state from the result of a report, as Java does.
func updateState(m *distro.Member, err error) {
	status, responded := errors.AsType[*nacosclient.StatusError](err)
	switch {
	case err == nil:
		m.State, m.FailCount = nodestate.Up, 0
	case responded && (status.Status == http.StatusNotFound || status.Status == http.StatusNotImplemented):
		// an old version: its state is unchanged
	case errno.Is(err, syscall.ECONNREFUSED), responded && status.Header.Get(distro.ReportRejection.Header) == distro.ReportRejection.Value:
		m.State = nodestate.Down
	default:
		m.FailCount++
		m.State = nodestate.Suspicious
		if m.FailCount > 3 {
			m.State = nodestate.Down
		}
	}
}

// checkVersions enables persistent services, permanently, once all members are known to run 1.4 or
// later.
func (n *Node) checkVersions() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.members {
		if m.ExtendInfo.Version == "" {
			return
		}
	}
	if !n.persistentReady && n.missesLog {
		n.missedUpTo = n.Raft.currentSeq()
	}
	n.persistentReady = true
}

func (n *Node) ring() distro.Ring { return distro.RingOf(n.Members()) }

// withRaft returns the members with the raft metadata that they report.
func (n *Node) withRaft() []distro.Member {
	members := n.Members()
	for i := range members {
		if members[i].ExtendInfo.Version != "" && n.Raft.reportsGroup(members[i].Address) {
			members[i].ExtendInfo.Raft = n.Raft.state()
		}
	}
	return members
}

// PersistentReady reports whether the node has found that all members run 1.4 or later, and so has
// persistent services.
func (n *Node) PersistentReady() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.persistentReady
}

// parseReport parses the body of POST /v1/core/cluster/report, in which a member describes itself.
func parseReport(body []byte) (distro.Member, error) {
	var m distro.Member
	if err := json.Unmarshal(body, &m); err != nil {
		return distro.Member{}, fmt.Errorf("read member report: %w", err)
	}
	if strings.TrimSpace(m.IP) == "" || strings.TrimSpace(m.Address) == "" || m.Port <= 0 {
		return distro.Member{}, fmt.Errorf("read member report: ip, port or address is missing")
	}
	return m, nil
}
