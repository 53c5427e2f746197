package readiness

import (
	"errors"
	"strings"
	"testing"
	"time"

	"nactor/cluster"
	"nactor/internal/nodestate"
)

// A step edits the facts, which stay for the next step, lets time pass, and decides once.
type step struct {
	edit  func(*facts)
	after time.Duration

	phase    phase
	state    nodestate.State
	reason   string // a part of it; empty if there is none
	isolated bool
	do       actions
}

func TestDecide(t *testing.T) {
	const up, starting, writeOnly = nodestate.Up, nodestate.Starting, nodestate.WriteOnly
	var (
		enter, yield = actions{Advance: entered}, actions{Evict: true, Withdraw: true}
		errExcluded  = errors.New("double write is closed")

		unsynced   = func(f *facts) { f.Synced = false }
		hasEntered = func(f *facts) { f.Progress = entered }
		pause      = func(f *facts) { f.Paused = true }
		outdone    = func(f *facts) { f.Health.Yield, f.Problem = true, "disk full" }
		lasting    = func(f *facts) { outdone(f); f.Lasting = f.Health }
		isolated   = func(f *facts) {
			f.Health.Isolated, f.Lasting.Isolated, f.Self.Stall = true, true, nodestate.Behind
		}
		noLeader  = func(f *facts) { f.Store, f.Self.Stall, f.BestCopy = "no leader", nodestate.NoLeader, true }
		duplicate = func(f *facts) { f.Duplicate = &cluster.Member{ID: "a"} }
		all       = func(edits ...func(*facts)) func(*facts) {
			return func(f *facts) {
				for _, edit := range edits {
					edit(f)
				}
			}
		}
	)
	for _, tt := range []struct {
		name  string
		from  phase
		steps []step
	}{
		{"a start", started, []step{
			{edit: func(f *facts) { f.Synced, f.Store, f.Java = false, "catching up", "loading" }, state: starting, reason: "catching up"},
			{edit: func(f *facts) { f.Store = "" }, state: starting, reason: "loading"},
			{edit: func(f *facts) { f.Java = "" }, state: starting, reason: "initial sync"},
			{edit: func(f *facts) { f.Synced = true }, phase: entering, state: starting, reason: "initial sync", do: enter},
			{edit: func(f *facts) { f.Pending = "first decision" }, phase: entering, state: starting, reason: "first decision", do: enter},
			{edit: hasEntered, phase: serving, state: up},
		}},
		{"a start alone names the missing nodes", started, []step{
			{edit: func(f *facts) { f.Synced, f.Alone, f.Missing = false, true, []string{"b", "c"} }, state: starting, reason: "none of b, c"},
		}},
		{"a later Nacos is named, but holds no node back", started, []step{
			{edit: func(f *facts) { f.Store, f.LaterNacos = "waiting", "b is 2.3.2" }, state: starting, reason: "waiting; b is 2.3.2"},
			{edit: func(f *facts) { f.Store = "" }, phase: entering, state: starting, reason: "waiting", do: enter},
		}},
		{"a restart without a quorum settles for its data", started, []step{
			{edit: noLeader, state: starting, reason: "no leader"},
			{after: quorumTimeout - 1, state: starting, reason: "no leader"},
			{after: 1, phase: entering, state: starting, reason: "no leader", do: enter},
		}},
		{"the wait for a quorum begins with the first other node", started, []step{
			{edit: all(noLeader, func(f *facts) { f.Alone = true }), state: starting, reason: "no leader"},
			{after: time.Hour, state: starting, reason: "no leader"},
			{edit: func(f *facts) { f.Alone = false }, after: quorumTimeout - 1, state: starting, reason: "no leader"},
		}},
		{"a store that is outdone or never had the data is not settled for", started, []step{
			{edit: all(noLeader, func(f *facts) { f.BestCopy = false }), state: starting, reason: "no leader"},
			{after: time.Hour, state: starting, reason: "no leader"},
		}},
		{"a store that is catching up is not settled for", started, []step{
			{edit: all(noLeader, func(f *facts) { f.Self.Stall = nodestate.Behind }), state: starting, reason: "no leader"},
			{after: time.Hour, state: starting, reason: "no leader"},
		}},
		{"an outdone start forwards writes once it has synced and knows the mode", started, []step{
			{edit: all(outdone, unsynced), state: starting, reason: "disk full"},
			{edit: func(f *facts) { f.Synced = true }, state: starting, reason: "disk full", do: actions{Advance: adopted}},
			{edit: func(f *facts) { f.Progress = adopted }, state: writeOnly, reason: "disk full"},
		}},
		{"an incompatible start says so, not what its store lacks", started, []step{
			{edit: func(f *facts) { f.Synced, f.Store, f.Incompatible, f.Problem = false, "no leader", true, "protocol" }, state: starting, reason: "protocol"},
		}},
		{"a start with other storage accepts nothing", started, []step{
			{edit: all(outdone, func(f *facts) { f.Storage = "embedded" }), state: starting, reason: "embedded"},
		}},
		{"a previous incarnation is awaited", started, []step{
			{edit: duplicate, state: starting, reason: "same id"},
			{after: idConflictTimeout, state: starting, reason: "same id"},
			{edit: func(f *facts) { f.Duplicate, f.Synced = nil, false }, state: starting, reason: "initial sync"},
			{edit: duplicate, after: idConflictTimeout, state: starting, reason: "same id"},
			{after: idConflictTimeout + 1, state: starting, reason: "same id", do: actions{Fail: ErrCopied}},
		}},
		{"an excluded node fails while it waits for a downgrade", entering, []step{
			{edit: func(f *facts) { f.Excluded = errExcluded }, phase: entering, state: starting, do: actions{Fail: errExcluded}},
		}},

		{"a stall", serving, []step{
			{edit: pause, phase: paused, state: starting, reason: "stalled", do: actions{Withdraw: true}},
			{phase: paused, state: starting, reason: "initial sync"}, // another pause voids the sync
			{edit: func(f *facts) { f.Paused = false }, phase: entering, state: starting, reason: "initial sync", do: enter},
		}},
		{"a stall on the way into service", entering, []step{
			{edit: all(pause, hasEntered), phase: paused, state: starting, reason: "stalled", do: actions{Withdraw: true}},
		}},
		{"after a stall, a node does not wait for a quorum", paused, []step{
			{edit: noLeader, phase: entering, state: starting, do: enter},
		}},

		{"a cut-off node rejects writes too", serving, []step{
			{edit: all(lasting, func(f *facts) { f.CutOff = "port" }), phase: yielded, state: starting, reason: "port", do: yield},
			{phase: yielded, state: starting, reason: "port"},
			{edit: func(f *facts) { *f = facts{} }, phase: yielded, state: writeOnly, reason: "initial sync"},
		}},

		{"a node yields after the grace period, and returns at once", serving, []step{
			{edit: outdone, phase: serving, state: up},
			{edit: lasting, phase: yielded, state: writeOnly, reason: "disk full", do: yield},
			{edit: func(f *facts) { f.Lasting.Yield = false }, phase: yielded, state: writeOnly, reason: "disk full"},
			{edit: func(f *facts) { f.Health.Yield, f.Lasting.Yield = false, true }, phase: entering, state: writeOnly, reason: "disk full", do: enter},
			{edit: hasEntered, phase: serving, state: up}, // the lasting verdict is outdated
		}},
		{"a node that has yielded ignores its store, the Java nodes and a duplicate", yielded, []step{
			{edit: all(duplicate, func(f *facts) { f.Store, f.Java = "catching up", "loading" }), phase: entering, state: starting, do: enter},
		}},
		{"an incompatible node yields", serving, []step{
			{edit: func(f *facts) { f.Incompatible, f.Problem = true, "protocol" }, phase: yielded, state: writeOnly, reason: "protocol", do: yield},
		}},
		{"an isolated node stays up, and sends its clients away once", serving, []step{
			{edit: isolated, phase: serving, state: up, reason: "lacks", isolated: true, do: actions{Evict: true}},
			{phase: serving, state: up, reason: "lacks", isolated: true},
			{edit: func(f *facts) { f.Health.Isolated = false }, phase: serving, state: up},
		}},
		{"while Java nodes lead, only the database matters", serving, []step{
			{edit: all(lasting, isolated, func(f *facts) { f.JavaLeads = true }), phase: serving, state: up},
			{
				edit:  func(f *facts) { f.Self.Stall, f.Self.Database = nodestate.NoStall, cluster.DatabaseDown },
				phase: serving, state: up, reason: "database", isolated: true, do: actions{Evict: true},
			},
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			now, f, s := time.Unix(1, 0), facts{Synced: true}, state{}.to(tt.from, starting, "")
			if tt.from == serving {
				s.State = up
			}
			for i, want := range tt.steps {
				if want.edit != nil {
					want.edit(&f)
				}
				now = now.Add(want.after)
				var do actions
				if s, do = decide(now, s, f); errors.Is(do.Fail, want.do.Fail) {
					do.Fail = want.do.Fail
				}
				if s.phase != want.phase || s.State != want.state || s.Isolated != want.isolated || do != want.do ||
					!strings.Contains(s.Reason, want.reason) || want.reason == "" && s.Reason != "" {
					t.Fatalf("step %d: phase %d, %+v, %+v\nwant %+v", i, s.phase, s.Status, do, want)
				}
			}
		})
	}
}

func TestWhichYieldingNodesServeDiscovery(t *testing.T) {
	noLeader := cluster.Member{Stall: nodestate.NoLeader}
	for name, tt := range map[string]struct {
		facts
		want bool
	}{
		"no leader":         {facts{Self: noLeader}, true},
		"no database":       {facts{Self: cluster.Member{Database: cluster.DatabaseDown}}, true},
		"a slow disk":       {facts{Self: cluster.Member{Stall: nodestate.SlowDisk}}, false},
		"no actor port":     {facts{Self: noLeader, CutOff: "port"}, false},
		"a pause":           {facts{Self: noLeader, Paused: true}, false},
		"no sync after one": {facts{Self: noLeader, Stale: true}, false},
		"another protocol":  {facts{Self: noLeader, Incompatible: true}, false},
	} {
		tt.Problem = name
		tt.Health.Yield = true
		tt.Lasting.Yield = true
		for _, from := range []phase{serving, yielded} {
			if s, _ := decide(time.Unix(1, 0), state{phase: from}, tt.facts); s.State == nodestate.Up || s.Discovery != tt.want {
				t.Errorf("%s, from phase %d: %+v, want an unready node with Discovery %t", name, from, s.Status, tt.want)
			}
		}
	}
}
