package quorum

import (
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
)

// progressTick is the unit in which a lack of progress is measured. A process that is paused or short
// of CPU time sees fewer ticks, so its disk is not blamed for that.
const progressTick = 250 * time.Millisecond

// maxLag is how far a replica may fall behind while it does apply changes.
const maxLag = 30 * time.Second

// In ticks.
const (
	maxStuck = 20 // how long a replica may apply none of the changes that it knows of
	maxRound = 4  // a replica has caught up once it is no further behind
	// recoveryTime is how long a disk must work before its stall ends. Otherwise one that fails on
	// and off would move services and clients back and forth.
	recoveryTime = 20
)

// progress is the state that the goroutines which watch this replica share.
type progress struct {
	disk           diskMeter
	full           atomic.Bool
	stall          atomic.Uint32 // a nodestate.Stall
	successorNamed atomic.Uint64 // the last term in which this node has named a successor
}

// Stall returns why this replica makes no progress, if it does not.
func (r *Store) Stall() nodestate.Stall { return nodestate.Stall(r.progress.stall.Load()) }

// watchProgress keeps Stall up to date until Close. It leaves all file operations to other
// goroutines, since they may hang.
func (r *Store) watchProgress() {
	probe := wake.New()
	r.routines.Go(func() { r.probeDisk(probe) })
	r.routines.Go(func() {
		wake.Every(r.ctx, progressTick, func() { r.progress.full.Store(r.Writable() != nil) })
	})
	var fullDisk, slowDisk cooldown
	var replica replicaWatch
	wake.Every(r.ctx, progressTick, func() {
		runtime.Gosched() // wait for the CPU as long as a write does that returns from the kernel
		stalled, due := r.progress.disk.tick()
		if due {
			probe.Send()
		}
		full, slow := fullDisk.update(r.progress.full.Load(), recoveryTime), slowDisk.update(stalled, 2)
		stall := replica.update(r, full)
		switch {
		case r.Leaderless() > 0:
		case full && stall != nodestate.NoStall:
			stall = nodestate.FullAndBehind
		case slow:
			stall = nodestate.SlowDisk
		case full:
			stall = nodestate.Full
		}
		if r.progress.stall.Swap(uint32(stall)) != uint32(stall) {
			r.opt.OnStall()
		}
	})
}

// cooldown extends a condition by up to recoveryTime. A short extension for a short condition keeps
// one hiccup of a shared disk from outlasting the grace period on the node that notices it first.
type cooldown int

// update is called at each tick. Each one at which the condition holds extends it by step ticks.
func (c *cooldown) update(holds bool, step cooldown) bool {
	if holds {
		*c = min(*c+step, recoveryTime)
	} else {
		*c = max(*c-1, 0)
	}
	return *c > 0
}

// replicaWatch detects that a replica does not follow the leader, and when it has caught up again.
type replicaWatch struct {
	stall   nodestate.Stall
	applied uint64 // at the previous tick
	stuck   int    // ticks in which it has lacked changes and applied none
	reports uint64 // how many commit indexes had been reported when it last had no leader

	// It catches up in rounds, each to the index that was known when the round began.
	target uint64
	round  int // ticks since then; 0 before the first round
}

// update is called at each tick.
func (w *replicaWatch) update(r *Store, full bool) nodestate.Stall {
	reports := r.lag.reports.Load()
	if r.Leaderless() > 0 {
		*w = replicaWatch{stall: nodestate.NoLeader, reports: reports}
		return w.stall
	}
	latest, applied := r.latestIndex(), r.machine.AppliedIndex()
	if applied != w.applied || r.hasApplied(latest) {
		w.applied, w.stuck = applied, 0
	} else if w.stuck++; full || w.stuck >= maxStuck {
		w.stall = nodestate.Behind
	}
	if w.stall == nodestate.NoStall && r.Behind() > maxLag {
		w.stall = nodestate.Behind
	}
	if w.stall == nodestate.NoStall || reports == w.reports && !r.IsLeader() {
		return w.stall
	}
	if w.round == 0 || w.round > maxRound && r.hasApplied(min(w.target, latest)) {
		w.target, w.round = latest, 0
	}
	if w.round++; r.hasApplied(min(w.target, latest)) {
		w.stall, w.round = nodestate.NoStall, 0
	}
	return w.stall
}

// NameSuccessor asks one of the given members to replace this node as the leader, once in a term. Unlike
// raft's leadership transfer it does not need raft's main loop, which a stalled disk blocks. If that
// member's log is too short to win, its campaign still ends this node's term.
func (r *Store) NameSuccessor(successors []string) error {
	term := r.raft.CurrentTerm()
	if !r.IsLeader() || r.progress.successorNamed.Load() == term {
		return nil
	}
	var err error
	for _, id := range r.nearFirst(r.transport.Followers()) {
		peers := r.Peers()
		i := slices.IndexFunc(peers, func(s Server) bool { return s.ID == string(id) })
		if i < 0 || !slices.Contains(successors, string(id)) || !r.recentlySeen(string(id)) {
			continue
		}
		self := []byte(r.id.Store)
		request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}}
		err = r.transport.TimeoutNow(id, raft.ServerAddress(peers[i].Addr), request, new(raft.TimeoutNowResponse))
		if err == nil {
			r.progress.successorNamed.Store(term)
			r.opt.Logger.Warn("this node's store makes no progress: handing over leadership", "to", id, "address", peers[i].Addr)
			return nil
		}
		err = fmt.Errorf("hand over leadership to %s: %w", peers[i].Addr, err)
	}
	return err
}

// EverSynced reports whether this replica has ever been up to date: it has applied the entry that
// made it a member, and so all earlier ones.
func (r *Store) EverSynced() bool {
	_, members, err := r.machine.Position()
	isSelf := func(s raft.Server) bool { return string(s.ID) == r.id.Store }
	return err == nil && slices.ContainsFunc(members.Servers, isSelf)
}
