package mixed

import (
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"nactor/internal/document"
	"nactor/internal/naming/switchover"
)

// State holds the lead and the latest probe results. It is safe for concurrent use. In the zero value,
// there are no Java nodes.
type State struct {
	lead   document.Latest[Lead]
	peers  atomic.Pointer[[]Peer] // nil before the first probe
	frozen atomic.Pointer[freezeState]

	failback atomic.Pointer[switchover.Failback]
}

// Lead returns the latest [Lead] known to this node.
func (s *State) Lead() Lead {
	lead, _ := s.lead.Load()
	return lead
}

// UpdateLead records a lead unless its version or a later one is known, and reports whether it did.
func (s *State) UpdateLead(lead Lead) bool { return s.lead.Update(lead, lead.Version) }

// Peers returns the last probe results for the members that are not known to be Nactor nodes. It
// returns nil before the first probe.
func (s *State) Peers() []Peer {
	if peers := s.peers.Load(); peers != nil {
		return *peers
	}
	return nil
}

// SetPeers records a round of probes. The slice must not be nil, or change afterwards.
func (s *State) SetPeers(peers []Peer) { s.peers.Store(&peers) }

// JavaNodes returns the addresses of the Java nodes that responded to the last probe.
func (s *State) JavaNodes() []string { return javaNodes(s.Peers()) }

// JavaNodesByUptime is like JavaNodes, with the longest-running node first. One that has just started
// may not have all configs and persistent services yet.
func (s *State) JavaNodesByUptime() []string {
	peers := slices.Clone(s.Peers())
	slices.SortStableFunc(peers, func(a, b Peer) int { return a.UpSince.Compare(b.UpSince) })
	return javaNodes(peers)
}

// Failback returns the state of the last failback to the Java nodes that this node has run, or nil.
func (s *State) Failback() *switchover.Failback { return s.failback.Load() }

// SetFailback sets what [State.Failback] returns.
func (s *State) SetFailback(h *switchover.Failback) { s.failback.Store(h) }

// Gone reports whether the last probe showed for certain that no Java node is running.
func (s *State) Gone() bool { return s.Peers() != nil && AllGone(s.Peers()) }

// Frozen reports whether writes must wait because the Java nodes are about to lead and would miss
// them. Ephemeral ones wait too: a follower learns of the new lead after the last copy.
func (s *State) Frozen() bool {
	f := s.frozen.Load()
	return f != nil && f.lead == s.Lead().Version && time.Since(f.since) < freezeTimeout
}

// freezeState blocks writes until the [Lead] changes.
type freezeState struct {
	lead  uint64 // version of the current Lead
	since time.Time
}

// freezeTimeout limits a freeze, in case the node that set it has crashed.
const freezeTimeout = 30 * time.Second

// ApplyFreeze applies a new value of the freeze document.
func (s *State) ApplyFreeze(value []byte) {
	lead, err := strconv.ParseUint(string(value), 10, 64)
	if err != nil {
		s.frozen.Store(nil)
		return
	}
	s.frozen.Store(&freezeState{lead, time.Now()})
}
