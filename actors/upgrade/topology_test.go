package upgrade

import (
	"testing"

	"nactor/internal/mixed"
	"nactor/internal/naming/switchover"
)

func TestAbsentMembers(t *testing.T) {
	known := []Member{{Member: switchover.Member{Address: "a"}}, {Member: switchover.Member{Address: "b"}}}
	for retired, wantAbsent := range map[string]bool{
		"":  true,
		"c": false,
		"a": true, // it was removed, and is back
	} {
		got := absentAmong([]string{"a", "b", "c"}, known, func(address string) bool { return address == retired })
		if absent := len(got) == 1 && got[0].Address == "c"; absent != wantAbsent || len(got) > 1 {
			t.Errorf("%q is retired: got %v, want c absent: %v", retired, got, wantAbsent)
		}
	}
}

// Each address counts once while its node changes from Nactor to Java or back.
func TestOneMemberPerAddress(t *testing.T) {
	java := &mixed.Peer{Address: "a", Kind: mixed.Java}
	for _, up := range []bool{false, true} {
		got := withJava([]Member{{Member: switchover.Member{ID: "nactor", Address: "a", Up: up}}}, java)
		if len(got) != 1 || got[0].Java == up {
			t.Errorf("the Nactor node is up: %t; the members are %+v", up, got)
		}
	}
	got := withAbsent([]switchover.MemberExplanation{{Address: "a"}, {Address: "c"}}, []string{"a", "b", "c"})
	if len(got) != 3 || got[1].Address != "b" || got[1].Status != switchover.Absent {
		t.Errorf("while Java starts at b, the members are %+v", got)
	}
}
