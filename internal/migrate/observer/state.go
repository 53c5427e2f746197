package observer

import (
	"sync/atomic"
	"time"

	"nactor/internal/document"
	"nactor/internal/naming/switchover"
)

// State is what an [Observer] knows of the Java nodes. It is separate so that the parts of a node
// that the observer uses can read it. In the zero value, there are no Java nodes.
type State struct {
	lead   document.Latest[Lead]
	peers  atomic.Pointer[[]Peer] // nil before the first probe
	frozen atomic.Pointer[freezeState]

	handover atomic.Pointer[switchover.Handover]
}

// Lead returns the latest [Lead] known to this node.
func (s *State) Lead() Lead {
	lead, _ := s.lead.Load()
	return lead
}

// Peers returns the last probe results for the members that are not known to be Nactor nodes. It
// returns nil before the first probe.
func (s *State) Peers() []Peer {
	if peers := s.peers.Load(); peers != nil {
		return *peers
	}
	return nil
}

// JavaNodes returns the addresses of the Java nodes that responded to the last probe.
func (s *State) JavaNodes() []string {
	var out []string
	for _, peer := range s.Peers() {
		if peer.Kind == Java {
			out = append(out, peer.Address)
		}
	}
	return out
}

// Handover returns the state of the last handover to the Java nodes that this node has run, or nil.
func (s *State) Handover() *switchover.Handover { return s.handover.Load() }

// Gone reports whether the last probe showed for certain that no Java node is running.
func (s *State) Gone() bool { return s.Peers() != nil && allGone(s.Peers()) }

// Frozen reports whether writes must wait because the Java nodes are about to lead and would miss
// them. Ephemeral ones wait too: a follower learns of the new lead after the last copy.
func (s *State) Frozen() bool {
	f := s.frozen.Load()
	return f != nil && f.lead == s.Lead().version && time.Since(f.since) < freezeTimeout
}
