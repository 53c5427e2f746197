package upgrade

import (
	"slices"
	"strings"

	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// topology returns the participants in the upgrade: the live nodes, and those that are expected to
// start.
func (n *Node) topology() *Topology {
	dir := n.Directory
	ms, voterIDs := dir.Members(), dir.VoterIDs()
	t := &Topology{Owner: ms.Ring().Owner(naming.PartitionOf(Identity)), HadJava: dir.Java.Existed()}
	for _, m := range ms.All() {
		expected := m.Up() || slices.Contains(voterIDs, m.ID)
		if expected && !dir.Removals.Has(m.ID) {
			t.Members = append(t.Members, Member{Ready: m.ReadyToUpgrade, Member: switchover.Member{
				ID: m.ID, Address: m.Addr(), Process: m.Process, Version: m.Version, Status: string(m.Status), Up: m.Up(),
			}})
		}
	}
	for _, v := range dir.Raft.Peers() {
		if ms.Find(v.ID) == nil && !dir.Removals.Has(v.ID) {
			t.Members = append(t.Members, Member{Member: switchover.Member{
				ID: v.ID, Address: dir.List.HTTPAddr(v.Addr), Status: "not seen since this node started",
			}})
		}
	}
	for _, address := range dir.List.Addresses() {
		if peer := dir.Java.PeerAt(address); peer != nil {
			t.Members = withJava(t.Members, peer)
		}
	}
	// Without this, the others would switch between the last Java node's stop and the start of its
	// replacement.
	if t.HadJava && n.Upgrade.Stored().Mode == switchover.V1 {
		retired := func(address string) bool { return dir.Removals.All().HasAddress(address) && !dir.Java.Reused(address) }
		t.Members = append(t.Members, absentAmong(dir.List.Addresses(), t.Members, retired)...)
	}
	return t
}

// withJava adds a Java node to the members, unless a Nactor node has replaced it since the last probe.
// It takes the place of a stopped Nactor node at its address, which stays a voter after a manual downgrade.
func withJava(members []Member, peer *mixed.Peer) []Member {
	if slices.ContainsFunc(members, func(m Member) bool { return m.Address == peer.Address && m.Up }) {
		return members
	}
	return append(slices.DeleteFunc(members, func(m Member) bool { return m.Address == peer.Address }), javaMember(peer))
}

// javaMember returns a Java node as a 1.x member.
func javaMember(peer *mixed.Peer) Member {
	up, status := peer.Kind == mixed.Java, "alive"
	if !up {
		status = "silent"
	}
	return Member{Member: switchover.Member{
		ID: peer.Address, Address: peer.Address, Process: peer.Address, Version: peer.Version, Status: status, Up: up, Java: true,
	}}
}

// withAbsent adds the listed addresses at which no member is known, such as that of a node that
// "upgrade return" has removed while Java is still starting there. They hold nothing back.
func withAbsent(members []switchover.MemberExplanation, listed []string) []switchover.MemberExplanation {
	known := make([]Member, len(members))
	for i, m := range members {
		known[i].Address = m.Address
	}
	for _, m := range absentAmong(listed, known, func(string) bool { return false }) {
		members = append(members, switchover.MemberExplanation{
			ID: m.ID, Address: m.Address, Status: m.Status, Reasons: []string{}, Differing: []switchover.Differing{},
		})
	}
	slices.SortStableFunc(members, func(a, b switchover.MemberExplanation) int { return strings.Compare(a.Address, b.Address) })
	return members
}

// absentAmong returns a placeholder for each listed address that is neither known nor retired.
func absentAmong(listed []string, known []Member, retired func(address string) bool) []Member {
	var out []Member
	expected := len(listed)
	for _, address := range listed {
		switch {
		case slices.ContainsFunc(known, func(m Member) bool { return m.Address == address }):
		case retired(address):
			expected--
		default:
			out = append(out, Member{Member: switchover.Member{ID: address, Address: address, Status: switchover.Absent}})
		}
	}
	if len(known) >= expected { // a node may be listed under another name than it advertises
		return nil
	}
	return out
}
