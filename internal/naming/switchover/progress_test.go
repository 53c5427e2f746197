package switchover

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// halfway returns a cluster in which a and b are replaced, and c runs 1.4.2. All are in sync.
func halfway() (*Explanation, *Evidence) {
	e := &Explanation{State: Initial(), Phase: Waiting}
	evidence := &Evidence{Coordinator: "b", Standings: map[string]Standing{}}
	for _, id := range []string{"a", "b", "c"} {
		e.Members = append(e.Members, MemberExplanation{
			ID: id, Address: id + ":1", Version: "2.0.3", Status: "alive", Ready: new(false), Reasons: []string{JavaLeads, "c:1 runs 1.4.2"},
		})
		evidence.Standings[id] = Standing{Registry: RegistryComplete}
	}
	e.Members[2] = MemberExplanation{ID: "c", Address: "c:1", Version: "1.4.2", Status: "alive"}
	return e, evidence
}

// absent adds a listed address at which no node runs.
func absent(e *Explanation, _ *Evidence) {
	e.Members = append(e.Members, MemberExplanation{ID: "d:1", Address: "d:1", Status: Absent})
}

func TestNextNodeNeedsEvidence(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*Explanation, *Evidence)
		votes  string
		waits  string // empty if c may be replaced
	}{
		{"in sync", func(*Explanation, *Evidence) {}, "waiting waiting none", ""},
		{"Java 2.0", func(e *Explanation, v *Evidence) {
			e.Members[2].Java = true
			e.Members[2].Version = "2.0.3"
			v.Standings["c"] = Standing{Registry: RegistrySource}
		}, "waiting waiting none", ""},
		{"own objection", func(e *Explanation, _ *Evidence) { e.Members[0].Reasons[0] = "1 services differ" }, "no waiting none", ""},
		{"handoff that only the vote reports", func(e *Explanation, _ *Evidence) { e.Members[0].Reasons[0] = HandingOff }, "no waiting none", HandingOff},
		{"handoff ended since the vote", func(e *Explanation, v *Evidence) {
			e.Members[0].Reasons[0] = HandingOff
			v.Standings["a"] = Standing{Registry: RegistryComplete, Counts: &Counts{}}
		}, "waiting waiting none", ""},
		{"old vote", func(e *Explanation, _ *Evidence) { e.WaitsFor = []string{"a:1 has not reported for 20s"} }, "none waiting none", ""},
		{"silent", func(_ *Explanation, v *Evidence) { delete(v.Standings, "a") }, "waiting waiting none", "a:1: it has not confirmed"},
		{"syncing", func(_ *Explanation, v *Evidence) { v.Standings["b"] = Standing{Registry: RegistrySyncing} }, "waiting waiting none", "b:1: it is syncing"},
		{"pending", func(_ *Explanation, v *Evidence) {
			v.Standings["c"] = Standing{Registry: RegistrySource, Pending: "paused"}
		}, "waiting waiting none", "c:1: paused"},
		{"down", func(e *Explanation, _ *Evidence) { e.Members[1].Status = "failed" }, "waiting none none", "b:1: it is not responding"},
		{"removed, but listed", absent, "waiting waiting none", "remove it from the member lists"},
		{"before the downgrade", func(e *Explanation, _ *Evidence) { e.Mode = V2 }, "waiting waiting none", "downgrade"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e, evidence := halfway()
			tt.change(e, evidence)
			p := e.Assess(*evidence)
			if p.Step != StepReplace || p.Replaced != 2 || p.Coordinator != "b:1" || p.Warning() != "" {
				t.Errorf("got %+v, want two nodes replaced, the coordinator on b, and no warning", p)
			}
			if got := fmt.Sprintf("%s %s %s", p.Nodes[0].Vote, p.Nodes[1].Vote, p.Nodes[2].Vote); got != tt.votes {
				t.Errorf("got the votes %s, want %s", got, tt.votes)
			}
			if p.Next.Address != "c:1" || p.Next.Allowed != (tt.waits == "") || !strings.Contains(fmt.Sprint(p.Next.WaitsFor), tt.waits) {
				t.Errorf("got %+v as the next node, want c, waiting for %q", p.Next, tt.waits)
			}
		})
	}
}

func TestWarnings(t *testing.T) {
	down := func(e *Explanation, _ *Evidence) { e.Members[0].Status = "failed" }
	loading := func(e *Explanation, v *Evidence) {
		e.Members[2].Ready = nil
		e.WaitsFor = []string{"c:1 has not reported yet"}
		v.Standings["c"] = Standing{Registry: RegistrySyncing}
	}
	for _, tt := range []struct {
		name    string
		waited  time.Duration
		change  func(*Explanation, *Evidence)
		step    Step
		cause   Cause
		warning string
	}{
		{"about to switch", time.Second, func(*Explanation, *Evidence) {}, StepSwitch, VotesMissing, ""},
		{"restarting", time.Second, down, StepVote, NodeDown, ""},
		{"stays down", time.Minute, down, StepVote, NodeDown, "a:1 is failed"},
		{"loading", time.Minute, loading, StepVote, VotesMissing, ""},
		{"never loads", time.Hour, loading, StepVote, VotesMissing, "c:1 has not reported yet"},
		{"twins", 0, func(e *Explanation, _ *Evidence) { e.Loss.Blocking = 2 }, StepSwitch, HiddenInstances, "would hide 2"},
		{"twins beside a removed member", 0, func(e *Explanation, v *Evidence) {
			absent(e, v)
			e.Loss.Blocking = 2
		}, StepSwitch, HiddenInstances, "would hide 2"},
		{"overdue beside a removed member", time.Minute, absent, StepSwitch, VotesMissing, "confirming their votes"},
		{"the last node does not come back", time.Hour, func(e *Explanation, v *Evidence) {
			absent(e, v)
			e.WaitsFor = []string{"d:1 is in the member list"}
		}, StepReplace, NodeDown, "1.x mode: d:1 is in the member list"},
		{"settings", 0, func(e *Explanation, _ *Evidence) { e.WaitsFor = []string{from1X + " is false"} }, StepSwitch, SettingsDiffer, from1X},
		{"rejecting", 0, func(e *Explanation, v *Evidence) {
			e.Members[2].Java = true
			v.Standings["a"] = Standing{RejectedClients: 1}
			v.Standings["b"] = Standing{RejectedClients: 2}
		}, StepReplace, OldNodes, "(3 in the last minute), because the cluster is in 1.x mode: these nodes are not replaced yet: c:1"},
		{"rejected before the switch", 0, func(e *Explanation, v *Evidence) {
			e.Mode = V2
			v.Standings["a"] = Standing{RejectedClients: 1}
		}, StepClose, "", ""},
		{"closed", 0, func(e *Explanation, _ *Evidence) { e.State = State{Mode: V2} }, StepComplete, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e, evidence := halfway()
			for i, m := range e.Members {
				e.Members[i] = MemberExplanation{ID: m.ID, Address: m.Address, Version: "2.0.3", Status: "alive", Ready: new(true)}
			}
			evidence.Waited = tt.waited
			tt.change(e, evidence)
			p := e.Assess(*evidence)
			if p.Step != tt.step || p.Cause != tt.cause {
				t.Errorf("got step %q and cause %q, want %q and %q", p.Step, p.Cause, tt.step, tt.cause)
			}
			if got := p.Warning(); (got == "") != (tt.warning == "") || !strings.Contains(got, tt.warning) {
				t.Errorf("got the warning %q, want %q in it", got, tt.warning)
			}
		})
	}
}

func TestNever1X(t *testing.T) {
	for name, tt := range map[string]struct {
		Explanation
		want bool
	}{
		"starting":          {Explanation{State: Initial()}, true},
		"switched":          {Explanation{State: State{Epoch: 1, Mode: V2, DoubleWrite: true}}, true},
		"double write off":  {Explanation{State: State{Epoch: 2, Mode: V2}}, true},
		"downgraded":        {Explanation{State: State{Epoch: 2, Mode: V1, DoubleWrite: true}}, false},
		"upgraded again":    {Explanation{State: State{Epoch: 4, Mode: V2}}, false},
		"had Java nodes":    {Explanation{State: Initial(), Lead: &Lead{}}, false},
		"an old node joins": {Explanation{State: Initial(), Members: []MemberExplanation{{Version: "1.4.2"}}}, false},
	} {
		if got := tt.Assess(Evidence{Never1X: true}).Never1X; got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
		if tt.Assess(Evidence{}).Never1X {
			t.Errorf("%s: got true without evidence", name)
		}
	}
}
