package mixed

import (
	"slices"
	"strings"
	"time"
)

// This file has the rules for which side leads. docs/adr/0010-java-leads.md gives the reasons.
// Each node probes the other members every [ProbeInterval], which is one round.
//
// The Java nodes lead from the start if a new Nactor cluster finds any. A later Nacos is none.
//
// Nactor takes the lead
//   - when two rounds of probes in a row show that no Java node runs, and a Nactor node is ready, and
//     so has all their data. A member that times out may still serve clients, and counts as running.
//     Once Nactor runs at every address, none needs to be ready: no copy is left to wait for;
//   - or when an operator requests it, as nactor upgrade replace does for the last Java node.
//
// Nactor gives the lead back
//   - when a Java node comes back, because clients use it whichever side leads. One that already ran
//     when an operator gave Nactor the lead does not count;
//   - or when an operator requests it, as nactor upgrade return does for the first Java node.
//
// Taking the lead is one write to the store. Giving it back takes a failback, which first makes the Java
// nodes equal to this cluster. The failback waits while the cluster is in 2.0 mode, or nactor upgrade
// return is still preparing the node. It is rejected for good once double write is closed.
// The failback checks that itself, starting with [View.CheckFailback], so that it can log why.

// roundsToLead is the number of consecutive rounds that must find no Java node.
const roundsToLead = 2

// Facts are what a node knows after a round of probes.
type Facts struct {
	Lead    Lead
	Peers   []Peer  // the members that are not known to be Nactor nodes; see [MergeProbes]
	History History // from the previous round's decision

	RaftLeader        bool // this node acts for the cluster
	NewCluster        bool // the Nactor cluster has never been used
	AnyReady          bool // some Nactor node is ready
	DoubleWriteClosed bool
}

// History is what a node carries from one round to the next. It starts as the zero value.
type History struct {
	AbsentRounds int // consecutive rounds that showed that no Java node runs

	javaRestarted bool   // a Java node has started while the Java nodes did not lead
	leadVersion   uint64 // of the lead in the last round
}

// Decision is what a node does after a round of probes.
type Decision struct {
	Next *Lead // the lead to store, or nil to keep the current one
	// StartFailback makes this node attempt a failback, which ends with [GivenBack] or logs why it cannot.
	StartFailback bool
	// FailbackDue makes a stopping node wait for the failback, which may need its vote.
	FailbackDue bool
	History     History
}

// Decide applies the rules to a round of probes. It is pure. Every node calls it, so that a new raft
// leader has the history too.
func Decide(f Facts) Decision {
	d := Decision{History: nextHistory(f)}
	cameBack := javaCameBack(f, d.History)
	d.FailbackDue = cameBack && !f.DoubleWriteClosed
	if f.RaftLeader {
		d.Next = nextLead(f, d.History)
		d.StartFailback = cameBack
	}
	return d
}

func nextHistory(f Facts) History {
	next := History{leadVersion: f.Lead.Version}
	if AllGone(f.Peers) {
		next.AbsentRounds = f.History.AbsentRounds + 1
	}
	restarted := f.History.javaRestarted || slices.ContainsFunc(f.Peers, func(p Peer) bool { return p.Restarted })
	operatorJustDecided := f.Lead.byOperator() && f.Lead.Version != f.History.leadVersion
	next.javaRestarted = restarted && !f.Lead.Java && !operatorJustDecided
	return next
}

func nextLead(f Facts, h History) *Lead {
	lead := f.Lead
	java := javaNodes(f.Peers)
	stillLast := notReplaced(f.Peers, lead.Last)
	javaGone := lead.Java && h.AbsentRounds >= roundsToLead
	switch {
	case !lead.Decided() && f.NewCluster && len(java) > 0:
		return &Lead{Java: true, Cause: "this cluster started among the Java nodes " + strings.Join(java, ", ")}

	// In these two cases Nactor keeps the lead, and forgets Java nodes that it has replaced: among
	// those that may come back (Awaited), and those of them that have the latest data (Last).
	case len(lead.Awaited) > 0 && len(notReplaced(f.Peers, lead.Awaited)) == 0:
		return &Lead{Cause: "Nactor nodes have replaced the Java nodes"}
	case len(stillLast) < len(lead.Last):
		return &Lead{Cause: lead.Cause, Awaited: lead.Awaited, Last: stillLast}

	case javaGone && f.AnyReady:
		return &Lead{Cause: "no Java node is left", Awaited: javaSeenSince(f.Peers, time.Time{}), Last: lastJavaNodes(f.Peers)}
	case javaGone && allReplaced(f.Peers):
		return &Lead{Cause: causeUncopied}
	}
	return nil
}

// javaCameBack reports whether Nactor leads although a Java node runs again. Either this node has seen
// it start, or the lead lists it as stopped.
func javaCameBack(f Facts, h History) bool {
	java := javaNodes(f.Peers)
	awaited := slices.ContainsFunc(java, func(address string) bool { return slices.Contains(f.Lead.Awaited, address) })
	return f.Lead.Nactor() && len(java) > 0 && (h.javaRestarted || awaited)
}

// Action is what a node does at an operator's request.
type Action string

// The actions.
const (
	Merge        Action = "merge"         // exchange configs with a Java node that has returned; Nactor keeps the lead
	Sync         Action = "sync"          // copy the latest writes of the Java nodes, which keep the lead
	TakeLead     Action = "take the lead" // try the same, then store [TakenAtRequest]
	GiveBackLead Action = "give it back"  // run a failback, which stores [GivenBack]
)

// DecideRequest applies the rules to an operator's request that the Java nodes lead, or that Nactor does.
func DecideRequest(lead Lead, toJava bool) Action {
	switch {
	case toJava && lead.Java:
		return Sync
	case toJava:
		return GiveBackLead
	case lead.Java:
		return TakeLead
	case len(lead.Awaited) > 0: // the operator confirms that they will not come back
		return TakeLead
	}
	return Merge
}

// TakenAtRequest returns the lead that an operator has given to Nactor. It awaits no Java node.
func TakenAtRequest() Lead { return Lead{Cause: causeOperator} }

// GivenBack returns the lead that completes a failback.
func GivenBack(byOperator bool) Lead {
	if byOperator {
		return Lead{Java: true, Cause: causeOperator}
	}
	return Lead{Java: true, Cause: "a Java node has come back"}
}
