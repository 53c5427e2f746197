package upgrade

import (
	"os"
	"path/filepath"

	"nactor/actors/actorpb"
	"nactor/internal/naming/switchover"
)

// shareInstallation tells the other nodes how this one is installed. Gossip has no room for a path,
// and votes reach only the coordinator. It is repeated for nodes that have started since.
func (u *Upgrade) shareInstallation() {
	if u.Installation.Home == "" {
		return
	}
	for _, m := range u.topology.Load().Members {
		if m.Up && !m.Java && m.ID != u.Self {
			u.Peers.Send(m.ID, Inbox, &actorpb.UpgradeInstallation{Home: u.Installation.Home, Scripts: u.Installation.Scripts})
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

func installationIn(home string) switchover.Installation {
	_, err := os.Stat(filepath.Join(home, "bin", "startup.sh"))
	return switchover.Installation{Home: home, Scripts: err == nil}
}
