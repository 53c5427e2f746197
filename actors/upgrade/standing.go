package upgrade

import (
	"slices"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/naming/switchover"
)

// Each node tells all others how it stands, so that any of them can show the progress. Votes would
// not do, because 1.x nodes have none.

// shareInterval returns how often nodes share their standing. Operators wait for it in 1.x mode.
func shareInterval(mode switchover.Mode) time.Duration {
	if mode == switchover.V1 {
		return time.Second
	}
	return 5 * time.Second
}

// standingLifetime is the number of intervals after which a standing is no evidence any more.
const standingLifetime = 3

// heardStanding is what another node has last shared.
type heardStanding struct {
	message *actorpb.UpgradeStanding
	process string
	at      time.Time
}

func (u *Upgrade) recordStanding(from string, message *actorpb.UpgradeStanding) {
	for _, m := range u.topology.Load().Members {
		if m.ID == from {
			u.standings.Store(from, heardStanding{message, m.Process, time.Now()})
		}
	}
}

// standingOf returns the current standing of a Nactor node, which is zero if there is none.
func (u *Upgrade) standingOf(id, process string) switchover.Standing {
	if id == u.Self {
		return u.Standing()
	}
	value, _ := u.standings.Load(id)
	heard, ok := value.(heardStanding)
	if !ok || heard.process != process || time.Since(heard.at) > standingLifetime*shareInterval(u.Applied().Mode) {
		return switchover.Standing{}
	}
	return fromStanding(heard.message)
}

// timeSwitch notes since when the cluster has been in 1.x mode without an old node.
func (u *Upgrade) timeSwitch() {
	old := func(m Member) bool { return m.Java || switchover.Is1X(m.Version) }
	if u.Applied().Mode == switchover.V2 || slices.ContainsFunc(u.topology.Load().Members, old) {
		u.switchDue.Store(nil)
	} else if u.switchDue.Load() == nil {
		u.switchDue.Store(new(time.Now()))
	}
}
