package mixed

import (
	"net/netip"
	"testing"
	"time"

	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

func TestReusedAddress(t *testing.T) {
	for _, c := range []struct {
		name    string
		peer    Peer
		awaited []string
		reused  bool
	}{
		{name: "nothing runs there", peer: Peer{Kind: Down}},
		{name: "its machine is off", peer: Peer{Kind: Unresponsive}},
		{name: "a Java node has run there", peer: Peer{Kind: Down, LastSeen: time.Now()}, reused: true},
		{name: "a Java node is awaited there", peer: Peer{Kind: Down}, awaited: []string{"c"}, reused: true},
		{name: "its replacement has yet to join", peer: Peer{Kind: Nactor}, reused: true},
	} {
		c.peer.Address = "c"
		if got := reused("c", []Peer{c.peer}, Lead{Awaited: c.awaited}); got != c.reused {
			t.Errorf("%s: reused %v", c.name, got)
		}
	}
}

// Before the first probe, a node cannot know whether its tokens must suit Java nodes.
func TestTokenKeyUnknown(t *testing.T) {
	v := &View{Settings: &settings.Config{}}
	if v.TokenKeyUnknown() {
		t.Error("unknown although there is only one key")
	}
	v.Settings.Access.JavaSecret = make([]byte, 32)
	if !v.TokenKeyUnknown() {
		t.Error("known before the first probe")
	}
}

func TestMayReturn(t *testing.T) {
	decision := switchover.Initial()
	v := &View{Decision: func() switchover.State { return decision }}
	if v.MayReturn() {
		t.Error("true although the cluster never had Java nodes")
	}
	v.Observed.UpdateLead(Lead{Version: 1})
	if !v.MayReturn() {
		t.Error("false after Nactor has taken the lead")
	}
	decision.DoubleWrite = false
	if v.MayReturn() {
		t.Error("true after double write is closed")
	}
}

func TestRoutesForJavaNeedJava(t *testing.T) {
	member := netip.MustParseAddr("10.0.0.2")
	for _, tt := range []struct {
		name         string
		peers        []Peer
		lead         Lead
		homeHadJava  bool
		closed       bool
		wantIsListed bool
	}{
		{name: "before the first probe"},
		{name: "all members run Nactor", peers: []Peer{}},
		{name: "a member is down", peers: []Peer{{Kind: Down}}},
		{name: "a member does not respond", peers: []Peer{{Kind: Unresponsive}}},
		{name: "a Java node runs", peers: []Peer{{Kind: Java}}, wantIsListed: true},
		{name: "Java nodes have run", peers: []Peer{}, lead: Lead{Version: 1}, wantIsListed: true},
		{name: "double write is closed", peers: []Peer{}, lead: Lead{Version: 1}, closed: true},
		{name: "it has just replaced a Java node", homeHadJava: true, wantIsListed: true},
	} {
		decision := switchover.Initial()
		decision.DoubleWrite = !tt.closed
		v := &View{Decision: func() switchover.State { return decision }, HadJava: func() bool { return tt.homeHadJava }}
		v.hosts.Store(&map[string][]netip.Addr{"b": {member}})
		v.Observed.UpdateLead(tt.lead)
		if tt.peers != nil {
			v.Observed.SetPeers(tt.peers)
		}
		if got := v.Listed(member); got != tt.wantIsListed {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}
