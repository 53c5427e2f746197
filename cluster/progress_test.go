package cluster

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/nodestate"
)

// membersWith returns voters a, b, c and so on. Each word lists one's conditions, joined by "+".
func membersWith(words string) (ms *Members, voters []string) {
	var all []*Member
	for i, word := range strings.Fields(words) {
		m := &Member{ID: string(rune('a' + i)), Status: Alive, State: Ready, Database: DatabaseUp}
		for c := range strings.SplitSeq(word, "+") {
			switch c {
			case "nodb":
				m.Database = DatabaseDown
			case "unknown":
				m.Database = DatabaseUnknown
			case "unready":
				m.State = Joining
			case "dead":
				m.Status = Failed
			default:
				m.Stall = map[string]nodestate.Stall{
					"full": nodestate.Full, "slow": nodestate.SlowDisk, "behind": nodestate.Behind, "noleader": nodestate.NoLeader,
				}[c]
			}
		}
		all, voters = append(all, m), append(voters, m.ID)
	}
	return &Members{list: all}, voters
}

func TestCompare(t *testing.T) {
	for _, tt := range []struct{ members, yield, isolated, nameSuccessor string }{
		{"ok ok ok", "", "", ""},
		{"ok slow ok", "b", "b", "b"},
		{"ok full ok", "b", "", "b"},
		{"ok noleader ok", "b", "b", "b"},
		{"ok nodb ok", "b", "b", ""},
		{"ok noleader noleader", "b", "", ""},
		{"slow slow noleader", "c", "c", ""},
		{"ok slow slow", "b", "", ""},
		{"ok slow slow+unready", "c", "", ""},
		{"ok slow+unready slow+unready", "b", "", ""},
		{"ok slow dead", "b", "", ""},
		{"ok nodb nodb", "b", "bc", ""},
		{"ok nodb slow", "b", "bc", "c"},
		{"ok nodb", "", "b", ""},
		{"slow ok slow ok ok", "ac", "ac", "ac"},
		{"slow ok slow slow ok", "ac", "", ""},
		{"full behind full", "b", "b", ""},
		{"nodb nodb nodb+slow", "c", "c", "c"},
		{"noleader noleader+nodb noleader", "b", "b", ""},
		// None does better.
		{"slow slow slow", "", "", ""},
		{"full full full", "", "", ""},
		{"nodb nodb nodb", "", "", ""},
		{"nodb nodb unknown", "", "", ""},
		{"noleader unready unready", "", "", ""},
		{"noleader dead dead", "", "", ""},
	} {
		ms, voters := membersWith(tt.members)
		var yield, isolated, nameSuccessor string
		for _, m := range ms.All() {
			v := ms.Compare(m, voters)
			if v.Yield {
				yield += m.ID
			}
			if v.Isolated {
				isolated += m.ID
			}
			if v.Successors != nil {
				nameSuccessor += m.ID
			}
		}
		if yield != tt.yield || isolated != tt.isolated || nameSuccessor != tt.nameSuccessor {
			t.Errorf("%s: %q yield, %q are isolated, %q would hand over; want %q, %q, %q",
				tt.members, yield, isolated, nameSuccessor, tt.yield, tt.isolated, tt.nameSuccessor)
		}
	}
}

func TestStandingWaitsForEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Standing
		grace := stalls[nodestate.NoLeader].grace
		for _, step := range []struct {
			name            string
			after           time.Duration
			members         string
			responds, yield bool
		}{
			{"partitioned from all nodes, not yet detected by gossip", 0, "noleader ok ok", false, false},
			{"still partitioned", time.Minute, "noleader ok ok", false, false},
			{"gossip recovers before raft", time.Second, "noleader ok ok", true, false},
			{"raft may still recover", grace - 1, "noleader ok ok", true, false},
			{"raft does not recover", 1, "noleader ok ok", true, true},
			{"one probe is lost", time.Second, "noleader ok ok", false, true},
			{"no node has a leader", time.Second, "noleader noleader noleader", true, false},
			{"the others may have lost the database too", time.Second, "nodb ok ok", true, false},
			{"they have not", databaseGrace, "nodb ok ok", true, true},
		} {
			time.Sleep(step.after)
			ms, voters := membersWith(step.members)
			if v := s.Update(ms, *ms.All()[0], voters, func(*Member) bool { return step.responds }); v.Yield != step.yield {
				t.Errorf("%s: yields %v", step.name, v.Yield)
			}
		}
	})
}

func TestStallTagsOfThePreviousRelease(t *testing.T) {
	for tags, want := range map[string]nodestate.Stall{
		"": nodestate.NoStall, "full": nodestate.Full, "late": nodestate.Behind, "full late": nodestate.FullAndBehind,
		"nl": nodestate.NoLeader, "nl full late": nodestate.NoLeader, "late sd": nodestate.SlowDisk,
	} {
		set := map[string]string{}
		for tag := range strings.FieldsSeq(tags) {
			set[tag] = "1"
		}
		if got := parseStall(set); got != want {
			t.Errorf("tags %q: stall %d, want %d", tags, got, want)
		}
		sent := (&Member{Stall: want}).tags()
		maps.DeleteFunc(sent, func(tag, _ string) bool { _, always := new(Member).tags()[tag]; return always })
		if !maps.Equal(sent, set) && tags != "nl full late" {
			t.Errorf("stall %d is sent as %v, want %q", want, sent, tags)
		}
	}
}
