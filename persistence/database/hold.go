package database

import "time"

// trigger is the reason for a full comparison.
type trigger int

const (
	routine   trigger = iota
	startup           // operators restart a node to apply changes by SQL
	requested         // an operator has confirmed that the database is right
)

// The numbers of configs from which a change is wholesale.
const (
	manyConfigs    = 10 // in a database of any size
	severalConfigs = 3  // if they are half of all
)

// findings are the signs of a restore that a full comparison has found.
type findings struct {
	configs int  // in the local copy
	gone    int  // of these, how many have newly vanished without a history entry
	emptied bool // config_info has no rows
	empty   bool // nor has the history
	rewound bool // many configs have changed without becoming newer
	// damaged is evidence of a restore in progress, which deleted rows alone are not: a table is missing,
	// tables were replaced or emptied and lack rows, or old rows reappear after many have gone.
	damaged bool
	// supersedes means that the database is complete, and newer than the copy or another one.
	supersedes bool
	// keyless means that a table has lost its primary key. pg_restore adds the keys last, and a row
	// written before that would make it fail.
	keyless bool
	digest  uint64 // equal digests mean that no restore has made progress in between
}

func (f findings) manyGone() bool {
	return f.gone >= manyConfigs || f.gone >= severalConfigs && 2*f.gone >= f.configs || f.gone > 0 && f.empty
}

// blocks reports whether a write could break a restore.
func (f findings) blocks() bool { return f.emptied && f.manyGone() || f.damaged || f.keyless }

// verdict is what to do with the differences between the database and the local copy.
type verdict int

const (
	applyAll      verdict = iota
	deferRemovals         // configs are gone, and may be about to be inserted again
	keepVanished          // many are gone, and the database has settled: apply the rest
	awaitSettling         // apply nothing yet
	rejectWrites          // likewise, and a write could break the restore
)

// hold delays following a database until it has settled. The zero value holds nothing back.
type hold struct {
	since             time.Time // when it began
	blocked, changing bool      // see rejectWrites and awaitSettling
	historyReplaced   bool
	lastRestored      feedEntry // the end of the history, without writes of nodes that have settled
	digest            uint64
	quietSince        time.Time // when digest was first found
}

// decide returns what to do after a full comparison. Only findings that have not changed for a while
// end a hold: a restore can look complete between two of its tables.
func (h *hold) decide(f findings, why trigger, now time.Time, o *Options) verdict {
	h.blocked = h.blocked || f.blocks()
	h.changing = h.changing || f.rewound && why != startup
	calm := !h.blocked && !h.changing && (f.gone == 0 || why == startup && !f.manyGone())
	obsolete := why == startup && (f.configs == 0 || f.supersedes) // the copy is not worth serving meanwhile
	if calm || obsolete || why == requested {
		*h = hold{}
		return applyAll
	}
	if h.quietSince.IsZero() || f.digest != h.digest {
		h.digest, h.quietSince = f.digest, now
	}
	quiet := o.SettleTime
	if f.keyless { // loading a large history shows no progress
		quiet = o.KeepVanished
	}
	// Writes of a server whose clock is far behind look like rows of a dump.
	endless := f.gone == 0 && !f.keyless && now.Sub(h.since) >= o.KeepVanished
	switch {
	case now.Sub(h.quietSince) >= quiet, endless:
		*h = hold{}
		if f.manyGone() && !f.keyless { // otherwise they have been kept for long enough
			return keepVanished
		}
		return applyAll
	case h.blocked:
		return rejectWrites
	case h.changing:
		return awaitSettling
	}
	return deferRemovals
}
