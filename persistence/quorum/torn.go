package quorum

import (
	"strconv"
	"time"
)

// abstainIfTorn keeps this node out of elections if its log may have lost the last write: its vote
// could elect a leader that lacks an acknowledged entry.
func (r *Store) abstainIfTorn() error {
	torn, err := r.log.Torn()
	if err != nil || !torn {
		return err
	}
	r.opt.Logger.Warn("the last write to the raft log was torn, probably by a power cut: "+
		"this node does not vote until it has caught up with a leader", "dir", r.opt.Dir)
	r.abstains.Store(true)
	r.machine.ExpectShortLog()
	_, err = nextStart(r.log, 0) // the lost write may have been to this counter
	return err
}

// Abstains reports whether this node stays out of elections until a leader has repaired its log.
func (r *Store) Abstains() bool { return r.abstains.Load() }

// awaitRepair ends the abstention once the log is complete again.
func (r *Store) awaitRepair() {
	t := time.NewTicker(r.opt.Heartbeat / 10)
	defer t.Stop()
	for r.Abstains() {
		select {
		case <-t.C:
		case <-r.ctx.Done():
			return
		}
		if !r.CaughtUp() || !r.hasEntryOfTerm() {
			continue
		}
		if r.log.Repaired() != nil {
			return // the store has failed and logged the error
		}
		r.abstains.Store(false)
		r.opt.Logger.Info("the raft log is repaired: this node votes again")
	}
}

// hasEntryOfTerm reports whether the log has an entry of the current term. Only then is it certain
// to have everything that earlier leaders committed, because a new leader's commit index can lag
// behind that of its predecessors.
func (r *Store) hasEntryOfTerm() bool {
	stats, term := r.raft.Stats(), strconv.FormatUint(r.raft.CurrentTerm(), 10)
	return stats["last_log_term"] == term || stats["last_snapshot_term"] == term
}
