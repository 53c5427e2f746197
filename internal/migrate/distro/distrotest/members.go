package distrotest

import (
	"errors"
	"net/http"
	"syscall"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
)

// takeReport notes that a member is up, whoever says so.
func (n *Node) takeReport(w http.ResponseWriter, r *http.Request) {
	m, err := distro.ParseReport(bodyOf(r))
	if err != nil {
		answer(w, map[string]any{"code": 400, "message": "Node information is illegal", "data": nil})
		return
	}
	listed := "false"
	n.mu.Lock()
	for i := range n.members {
		if n.members[i].Address == m.Address {
			m.State, m.Failed = distro.StateUp, 0
			n.members[i], listed = m, "true"
		}
	}
	n.mu.Unlock()
	answer(w, wrapped(listed))
}

// report returns the task that reports to one member after the other.
func (n *Node) report() func() {
	next := 0
	return func() {
		n.judge()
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
				fail(m, err)
			}
		}
	}
}

// fail draws Java's conclusion from how a member has answered.
func fail(m *distro.Member, err error) {
	status, answered := errors.AsType[*nacosclient.Refusal](err)
	switch {
	case err == nil:
		m.State, m.Failed = distro.StateUp, 0
	case answered && (status.Status == http.StatusNotFound || status.Status == http.StatusNotImplemented):
		// an old version: its state stays what it was
	case errors.Is(err, syscall.ECONNREFUSED), answered && status.Header.Get(distro.Refusal.Header) == distro.Refusal.Value:
		m.State = distro.StateDown
	default:
		m.Failed++
		m.State = distro.StateSuspicious
		if m.Failed > 3 {
			m.State = distro.StateDown
		}
	}
}

// judge decides once that all members are of 1.4 or later. Until then there are no persistent
// services.
func (n *Node) judge() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.members {
		if m.Extend.Version == "" {
			return
		}
	}
	n.judged = true
}

func (n *Node) ring() distro.Ring { return distro.RingOf(n.Members()) }

// withRaft returns the members with what they say of the raft group.
func (n *Node) withRaft() []distro.Member {
	members := n.Members()
	for i := range members {
		if members[i].Extend.Version != "" && n.Raft.told(members[i].Address) {
			members[i].Extend.Raft = n.Raft.state()
		}
	}
	return members
}

// Judged reports whether the node has decided that all members are of 1.4 or later, and has persistent
// services.
func (n *Node) Judged() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.judged
}
