package readiness

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"nactor/cluster"
	"nactor/internal/nodestate"
)

// ErrCopied means that two nodes have the same ID, because one runs on a copy of the other's data
// directory.
var ErrCopied = errors.New("its home was copied")

// phase is where a node stands. The first three say why it waits for its turn.
type phase uint8

const (
	started  phase = iota
	paused         // other nodes may have taken it for dead
	yielded        // another node did better
	entering       // it is becoming an owner of services
	serving
)

// progress is how far a node has come on its way into service.
type progress uint8

const (
	adopted progress = iota + 1 // it runs in the cluster's mode, and can forward writes
	entered                     // it also owns services, and has their data
)

// facts is what a node knows at one instant. A string is a reason, and empty if there is none.
type facts struct {
	Self         cluster.Member
	Paused       bool // the process was paused since the last decision
	Stale        bool // its replica has yet to sync after a pause or a cutoff
	CutOff       string
	Health       cluster.Health // compared with the other nodes, now
	Lasting      cluster.Health // the part of it that has outlasted its grace period
	Incompatible bool
	Problem      string // describes Health or Incompatible
	JavaLeads    bool

	// The rest matters only while the node does not serve.

	Progress  progress
	Pending   string          // what keeps Progress from advancing
	Excluded  error           // it can never join
	Duplicate *cluster.Member // another process with its ID
	DataDir   string
	Alone     bool
	Missing   []string // listed nodes that are not up
	Synced    bool     // with all owners of services
	Store     string   // the store has not caught up
	BestCopy  bool     // the store once had all data, and no ready node does better
	Java      string   // the data of the Java nodes is incomplete
	Storage   string   // the cluster uses another kind, or another database

	LaterNacos string // one runs at a member's address
}

// state is what a node reports, and all that [decide] remembers.
type state struct {
	nodestate.Status
	phase            phase
	quorumDue        time.Time // until when a started node waits for its store
	duplicateExpires time.Time // when a duplicate can no longer be a previous incarnation; zero without one
}

// actions are executed in this order, once the state is reported.
type actions struct {
	Fail     error
	Evict    bool     // send the clients to other nodes
	Withdraw bool     // hand over the services
	Advance  progress // try to reach it
}

const (
	// quorumTimeout is how long a node that has started and found other nodes waits for its store to
	// catch up, before it settles for the data of its last run.
	quorumTimeout = 10 * time.Second
	// idConflictTimeout is how long to wait when another node has this node's ID. It may be a killed
	// previous incarnation that gossip has not yet declared dead.
	idConflictTimeout = 8 * time.Second
)

// decide returns a node's next state, and what it must do.
func decide(now time.Time, s state, f facts) (state, actions) {
	s, do := nextPhase(now, s, f)
	replicating := !f.Stale && !f.Paused && !f.Incompatible
	storeWorks := f.Self.Stall == nodestate.NoStall || f.Self.Stall == nodestate.NoLeader
	s.Discovery = s.State == nodestate.WriteOnly && replicating && storeWorks
	return s, do
}

func nextPhase(now time.Time, s state, f facts) (state, actions) {
	yield, isolated := f.Health.Yield, f.Health.Isolated
	if s.phase >= entering {
		yield, isolated = yield && f.Lasting.Yield, isolated && f.Lasting.Isolated
	}
	if f.JavaLeads { // they handle all writes, so only the database matters
		yield, isolated = false, isolated && f.Self.Database == cluster.DatabaseDown
	}
	newlyIsolated := isolated && !s.Isolated
	s.Isolated = isolated

	var unfit nodestate.Status
	if f.CutOff != "" { // it cannot forward anything, so all clients must go elsewhere
		unfit = nodestate.Status{State: nodestate.Starting, Reason: f.CutOff}
	} else if yield || f.Incompatible { // it keeps forwarding writes, because some clients know only this node
		unfit = nodestate.Status{State: nodestate.WriteOnly, Reason: f.Problem}
	}

	switch {
	case s.phase != serving && f.Excluded != nil:
		return s, actions{Fail: f.Excluded}
	case s.phase < entering:
		return awaitTurn(now, s, f, unfit)
	case f.Paused:
		return s.to(paused, nodestate.Starting, "this node stalled and is resyncing with the cluster"), actions{Withdraw: true}
	case s.phase == entering && f.Progress < entered:
		if f.Pending != "" {
			s = s.to(entering, nodestate.Starting, f.Pending)
		}
		return s, actions{Advance: entered}
	case unfit.Reason != "":
		return s.to(yielded, unfit.State, unfit.Reason), actions{Evict: true, Withdraw: true}
	case isolated:
		return s.to(serving, nodestate.Up, f.Self.Problem()), actions{Evict: newlyIsolated}
	}
	return s.to(serving, nodestate.Up, ""), actions{}
}

// awaitTurn decides for a node that owns no services. unfit is why a serving node would yield.
func awaitTurn(now time.Time, s state, f facts, unfit nodestate.Status) (state, actions) {
	if s.phase == started && (f.Alone || s.quorumDue.IsZero()) {
		s.quorumDue = now.Add(quorumTimeout)
	}
	accepts, reason := cmp.Or(unfit.State, nodestate.Starting), unfit.Reason
	stuck := f.Self.Stall == nodestate.NoLeader || f.Self.Stall == nodestate.Full || f.Self.Stall == nodestate.FullAndBehind
	settles := stuck && f.BestCopy && !now.Before(s.quorumDue)
	switch {
	case s.phase == yielded: // it has been a member all along, so a duplicate is the copy
		accepts, f.Duplicate = cmp.Or(unfit.State, nodestate.WriteOnly), nil
	case f.Store != "" && !settles && !f.Incompatible:
		accepts, reason = nodestate.Starting, f.Store
	case s.phase == started && f.Storage != "":
		accepts, reason = nodestate.Starting, f.Storage
	default:
		reason = cmp.Or(reason, f.Java)
	}
	if f.Synced = f.Synced && !f.Paused; !f.Synced && f.Alone {
		reason = cmp.Or(reason, "waiting for other nodes: none of "+strings.Join(f.Missing, ", ")+" responds")
	} else if !f.Synced {
		reason = cmp.Or(reason, "waiting for the initial sync from the other nodes")
	}

	if s.phase == started && reason != "" && f.LaterNacos != "" {
		reason += "; " + f.LaterNacos
	}

	if f.Duplicate == nil {
		s.duplicateExpires = time.Time{}
	} else if s.duplicateExpires = cmp.Or(s.duplicateExpires, now.Add(idConflictTimeout)); now.After(s.duplicateExpires) {
		return s, actions{Fail: fmt.Errorf("node %s at %s has the same id %s as this one: %w; move %s away on one of them and start it again",
			f.Duplicate.Process, f.Duplicate.Addr(), f.Duplicate.ID, ErrCopied, f.DataDir)}
	} else {
		reason = "the node at " + f.Duplicate.Addr() + " has the same id: waiting to see whether it is a previous incarnation of this node"
	}

	switch {
	case reason == "":
		s.phase, s.quorumDue = entering, time.Time{}
		return s, actions{Advance: entered}
	case s.phase == started && !f.Synced:
		accepts = nodestate.Starting
	case s.phase == started && accepts == nodestate.WriteOnly && f.Progress < adopted:
		return s.to(started, nodestate.Starting, cmp.Or(f.Pending, reason)), actions{Advance: adopted}
	}
	return s.to(s.phase, accepts, reason), actions{}
}

func (s state) to(p phase, accepts nodestate.State, reason string) state {
	s.phase, s.State, s.Reason = p, accepts, reason
	return s
}
