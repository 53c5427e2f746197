package cutover

import (
	"os"
	"slices"
)

// situation returns what this run has found so far, with the files and the votes as they are now.
func (r *rollback) situation() situation {
	s := r.found
	s.known.set(withFirewall, r.Firewall)
	s.known.set(forced, r.Force)
	s.known.set(noServices, !r.hasServices())
	s.known.set(noConfigs, !r.hasConfigs())
	s.known.set(instancesSaved, r.hasFile(lastInstancesFile))
	s.known.set(restoredHere, r.hasFile(restoredFile))
	if r.peers == nil { // the vote has not begun
		return s
	}
	s.known.set(isCoordinator, r.peers.self == coordinator)
	s.known.set(othersStarted, len(r.startedMembers()) > 1)
	// A command announces that it has finished before it ends, so this is read before the votes.
	s.known.set(earlierRuns, slices.ContainsFunc(r.peers.others()[:r.peers.self], r.peers.runs))
	for _, v := range r.peers.all() {
		if v.Stance != finished {
			continue
		}
		s.known |= restoreAnnounced
		if slices.Contains(v.Complete, r.Config.Self()) {
			s.known |= checkedByRestorer
		}
	}
	return s
}

// should reports whether the answer to a question is yes.
func (r *rollback) should(q question) bool { return r.situation().answer(q) == yes }

// isRestored reports whether a machine has announced that it has given Java the services, or has left the marker.
func (r *rollback) isRestored() bool { return r.situation().answer(whoRestores) == alreadyRestored }

func (r *rollback) hasFile(name string) bool {
	_, err := os.Stat(path(r.Home, name))
	return err == nil
}
