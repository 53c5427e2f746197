package rollout

import "slices"

// A change may crash its canaries, and such a process cannot start again while it gets the new content.
// The rollout then pauses, and a pause may last for hours. Rolling back would end the outage, but a
// canary that is gone may only have been scaled down, which is no reason to give up the change. So
// the rollout suspends such canaries: it takes them off the list of its beta release, and they get
// the old content. The methods of [census] in this file decide which canaries are suspended.

// The list of a beta release must not be empty, so it has the address nobody if all canaries are suspended.
const nobody = "0.0.0.0"

// betaList returns the list that the beta release should have.
func (r *Record) betaList() []string { return listWithout(r.IPs, r.Suspended) }

func listWithout(ips, suspended []string) []string {
	if len(suspended) == 0 {
		return ips
	}
	ips = slices.DeleteFunc(slices.Clone(ips), func(ip string) bool { return slices.Contains(suspended, ip) })
	if len(ips) == 0 {
		return []string{nobody}
	}
	return ips
}

// suspendFailed takes the canaries that do not recover off the list of a paused rollout.
func (n *census) suspendFailed() {
	for i := range n.evidence.Clients {
		c := &n.evidence.Clients[i]
		failedRecently := n.moment.now-c.FailedAt <= quietTime
		failingForLong := n.moment.now-c.FirstAt > quietTime
		staysDown := c.broken() && !failedRecently
		crashLoops := c.repeats() >= 2 && failedRecently && failingForLong && n.waitsForPerson()
		if c.Canary && (staysDown || crashLoops) {
			n.Suspended = addNew(slices.Clip(n.Suspended), c.IP)
		}
	}
}

// broken reports whether a process is gone, fails its health URL, or does not serve after a restart.
// An operator may take a process offline, so a process that only gets no traffic is not broken.
func (c *client) broken() bool {
	stuckStarting := c.Exits > 0 && c.down()
	return c.Running < c.Processes || c.Sick || stuckStarting
}

func (n *census) suspended(c *client) bool { return slices.Contains(n.Suspended, c.IP) }

// reinstate gives the change back to the canaries that have recovered from an outage of their whole application.
func (n *census) reinstate() {
	for _, a := range n.apps {
		for _, c := range a.clients {
			if !n.suspended(c) || c.down() || c.repeats() > 0 {
				continue
			}
			if n.controlsFailedWith(a, c) {
				n.Suspended = slices.DeleteFunc(slices.Clone(n.Suspended), func(ip string) bool { return ip == c.IP })
			}
		}
	}
}

// controlsFailedWith reports whether all controls of an application have failed. An unrelated restart
// does not excuse the change, so at least one control must have failed at about the canary's time.
func (n *census) controlsFailedWith(a *application, canary *client) bool {
	controls := n.tally(a).controls
	return controls.failed == controls.size && slices.ContainsFunc(a.clients, func(c *client) bool {
		return !c.Canary && c.failures() > 0 && (c.FailedAt-canary.FirstAt).Abs() <= n.moment.patience()
	})
}

// comeback returns a reason for doubt if a suspended canary has recovered, or nil. Either its restart
// was slow, or the new content prevents a start. A running process survives the content in both
// cases, so a second try would not tell them apart, and a person must decide.
func (n *census) comeback() *Reason {
	back := n.canaries(func(c *client) bool { return n.suspended(c) && !c.down() })
	if len(back) == 0 {
		return nil
	}
	few, text := firstFew(back, 5)
	return Reason{IPs: few, Count: len(back), Total: len(n.IPs)}.say("canaries that failed now run with the old content (%s)", text)
}
