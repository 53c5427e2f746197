package mixed

import (
	"fmt"
	"testing"
	"time"
)

// round has what the probes find at the members "a" and "b". A member without an entry is known
// to be a Nactor node.
type round []Kind

// decideAfter returns the decision after the last of some rounds, which are a second apart.
func decideAfter(f Facts, rounds []round) (d Decision) {
	for second, kinds := range rounds {
		var probed []Peer
		for i, kind := range kinds {
			peer := Peer{Address: "ab"[i : i+1], Kind: kind}
			if kind == Java {
				peer.LastSeen = time.Unix(int64(second), 0)
			}
			probed = append(probed, peer)
		}
		f.Peers = MergeProbes(f.Peers, probed)
		d = Decide(f)
		f.History = d.History
	}
	return d
}

func TestDecide(t *testing.T) {
	const noneLeft = "no Java node is left"
	var (
		a    = []string{"a"}
		b    = []string{"b"}
		both = []string{"a", "b"}

		javaLeads   = Lead{Version: 1, Java: true}
		nactorLeads = Lead{Version: 2}
		byOperator  = Lead{Version: 2, Cause: causeOperator}
		awaitsBoth  = Lead{Version: 2, Cause: noneLeft, Awaited: both, Last: b}

		failback = Decision{StartFailback: true, FailbackDue: true}
	)
	isNew := func(f *Facts) { f.NewCluster = true }
	follower := func(f *Facts) { f.RaftLeader = false }
	sawRestart := func(f *Facts) { f.History = History{javaRestarted: true, leadVersion: 1} }
	for _, tt := range []struct {
		rule   string
		lead   Lead
		given  func(*Facts) // by default, a ready raft leader of a cluster that is in use
		rounds []round
		want   Decision // by default, nothing happens
	}{
		{
			rule:  "Java nodes lead a new cluster that starts among them",
			given: isNew, rounds: []round{{Java, Java}},
			want: Decision{Next: &Lead{Java: true, Cause: "this cluster started among the Java nodes a, b"}},
		},
		{
			rule:  "a cluster without Java nodes records no lead",
			given: isNew, rounds: []round{{Down, Nactor}, {Down, Nactor}},
		},
		{
			rule:   "a Java node does not get a cluster that has been used without one",
			rounds: []round{{Down}, {Java}},
		},
		{
			rule: "Java nodes lead while any of them is alive",
			lead: javaLeads, given: isNew, rounds: []round{{Down, Java}, {Down, Java}},
		},
		{
			rule: "Nactor takes over when all Java nodes have refused connections twice",
			lead: javaLeads, rounds: []round{{Java, Java}, {Down, Down}, {Down, Down}},
			want: Decision{Next: &Lead{Cause: noneLeft, Awaited: both, Last: both}},
		},
		{
			rule: "the two refusals must be consecutive",
			lead: javaLeads, rounds: []round{{Down}, {Unresponsive}, {Down}},
		},
		{
			rule: "a Java node that times out may still serve clients",
			lead: javaLeads, rounds: []round{{Java}, {Unresponsive}, {Unresponsive}},
		},
		{
			rule: "a cluster without a ready node does not wait for Java nodes that are all replaced",
			lead: javaLeads, given: func(f *Facts) { f.AnyReady = false }, rounds: []round{{Nactor}, {}},
			want: Decision{Next: &Lead{Cause: causeUncopied}},
		},
		{
			rule: "a node with an incomplete copy does not lead while a Java node can return",
			lead: javaLeads, given: func(f *Facts) { f.AnyReady = false }, rounds: []round{{Java}, {Down}, {Down}},
		},
		{
			rule: "only the raft leader decides",
			lead: javaLeads, given: follower, rounds: []round{{Java}, {Down}, {Down}},
		},
		{
			rule: "a Java node that Nactor has replaced is not awaited",
			lead: javaLeads, rounds: []round{{Java}, {Nactor}, {Nactor}},
			want: Decision{Next: &Lead{Cause: noneLeft}},
		},
		{
			rule: "only the Java node that ran last has the latest data",
			lead: javaLeads, rounds: []round{{Java, Java}, {Down, Java}, {Down, Down}, {Down, Down}},
			want: Decision{Next: &Lead{Cause: noneLeft, Awaited: both, Last: b}},
		},
		{
			rule: "its data is outdated once Nactor has run in its home",
			lead: awaitsBoth, rounds: []round{{Down}},
			want: Decision{Next: &Lead{Cause: noneLeft, Awaited: both, Last: []string{}}},
		},
		{
			rule: "stopped Java nodes stay awaited",
			lead: awaitsBoth, rounds: []round{{Down, Down}, {Down, Down}},
		},
		{
			rule: "none is awaited once all are replaced",
			lead: awaitsBoth, rounds: []round{{}},
			want: Decision{Next: &Lead{Cause: "Nactor nodes have replaced the Java nodes"}},
		},
		{
			rule: "a returning Java node leads again, after a failback",
			lead: nactorLeads, rounds: []round{{Down}, {Java}, {Java}},
			want: failback,
		},
		{
			rule: "it may listen for a while before it responds",
			lead: nactorLeads, rounds: []round{{Down}, {Unresponsive}, {Unresponsive}, {Java}},
			want: failback,
		},
		{
			rule: "an awaited Java node leads again even if no node saw it start",
			lead: Lead{Version: 2, Awaited: a}, rounds: []round{{Java}},
			want: failback,
		},
		{
			rule: "a Java node that was only slow has not returned",
			lead: nactorLeads, rounds: []round{{Java}, {Unresponsive}, {Java}},
		},
		{
			rule: "a Java node that has stopped again gets no failback",
			lead: nactorLeads, rounds: []round{{Down}, {Java}, {Down}},
		},
		{
			rule: "a restart needs no failback while Java nodes lead",
			lead: javaLeads, rounds: []round{{Down}, {Java}},
		},
		{
			rule: "only the raft leader runs the failback, but all nodes wait for it",
			lead: nactorLeads, given: follower, rounds: []round{{Down}, {Java}},
			want: Decision{FailbackDue: true},
		},
		{
			rule: "no node waits for a failback once double write is closed",
			lead: nactorLeads, given: func(f *Facts) { f.DoubleWriteClosed = true }, rounds: []round{{Down}, {Java}},
			want: Decision{StartFailback: true},
		},
		{
			rule: "an operator's decision overrides an earlier return",
			lead: byOperator, given: sawRestart, rounds: []round{{Java}, {Java}},
		},
		{
			rule: "no other decision overrides it",
			lead: nactorLeads, given: sawRestart, rounds: []round{{Java}},
			want: failback,
		},
		{
			rule: "an operator's decision does not override a later return",
			lead: byOperator, rounds: []round{{Down}, {Java}},
			want: failback,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := Facts{Lead: tt.lead, RaftLeader: true, AnyReady: true}
			if tt.given != nil {
				tt.given(&f)
			}
			if got, want := describe(decideAfter(f, tt.rounds)), describe(tt.want); got != want {
				t.Errorf("got %s\nwant %s", got, want)
			}
		})
	}
}

func describe(d Decision) string {
	return fmt.Sprintf("next lead: %+v, start a failback: %t, failback due: %t", d.Next, d.StartFailback, d.FailbackDue)
}

func TestDecideRequest(t *testing.T) {
	for _, tt := range []struct {
		when             string
		lead             Lead
		toJava, toNactor Action
	}{
		{"there never was a Java node", Lead{}, GiveBackLead, Merge},
		{"Java leads", Lead{Version: 1, Java: true}, Sync, TakeLead},
		{"Nactor leads", Lead{Version: 2}, GiveBackLead, Merge},
		{"a Java node is awaited", Lead{Version: 2, Awaited: []string{"a"}}, GiveBackLead, TakeLead},
	} {
		if got := DecideRequest(tt.lead, true); got != tt.toJava {
			t.Errorf("%s, and Java is to lead: got %q, want %q", tt.when, got, tt.toJava)
		}
		if got := DecideRequest(tt.lead, false); got != tt.toNactor {
			t.Errorf("%s, and Nactor is to lead: got %q, want %q", tt.when, got, tt.toNactor)
		}
	}
}
