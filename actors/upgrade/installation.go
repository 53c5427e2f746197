package upgrade

import (
	"os"
	"path/filepath"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

// share tells the other nodes how this one is installed and how it stands, if that is due. Gossip has
// no room for either, and votes reach only the coordinator.
func (u *Upgrade) share(now time.Time) {
	state := u.Applied()
	if state.Closed() || (now.Before(u.shareDue) && state.Mode == u.sharedIn) {
		return
	}
	u.shareDue = now.Add(shareInterval(state.Mode))
	u.sharedIn = state.Mode
	message := &actorpb.UpgradeInstallation{Home: u.Installation.Home, Scripts: u.Installation.Scripts, Standing: toStanding(u.Standing())}
	for _, m := range u.topology.Load().Members {
		if m.Up && !m.Java && m.ID != u.Self {
			u.Peers.Send(m.ID, Inbox, message)
		}
	}
}

// Installations returns, by node ID, how this node is installed, and what the others have last
// reported. Java nodes report nothing.
func (u *Upgrade) Installations() map[string]switchover.Installation {
	all := map[string]switchover.Installation{u.Self: u.Installation}
	for id, in := range u.installations.Range {
		all[id.(string)] = in.(switchover.Installation)
	}
	return all
}

func installationOf(cfg *settings.Config) switchover.Installation {
	_, err := os.Stat(filepath.Join(cfg.Home, "bin", "startup.sh"))
	return switchover.Installation{Home: cfg.Home, Scripts: err == nil && cfg.SelfContained}
}
