package rollout

import "slices"

// A pause may last for hours, and a process that the change has crashed cannot start while it gets
// that content. A rollback would blame every scale-down on the change, so only such canaries get the
// old content back.

// nobody is the list of a beta release without canaries, which must not be empty.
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
	for i := range n.e.Clients {
		c := &n.e.Clients[i]
		quiet := n.m.now-c.FailedAt > quietTime
		staysDown := c.broken() && quiet
		loops := c.repeats() >= 2 && !quiet && n.m.now-c.FirstAt > quietTime && n.waitsForPerson()
		if c.Canary && (staysDown || loops) {
			n.Suspended = addNew(slices.Clip(n.Suspended), c.IP)
		}
	}
}

// broken reports whether a process is gone, fails its health URL, or does not serve after a restart.
// One that only gets no traffic is not: an operator may have taken it offline.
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

// controlsFailedWith reports whether all controls of an application have failed, and one at about the
// time of a canary. An unrelated restart does not excuse the change.
func (n *census) controlsFailedWith(a *application, canary *client) bool {
	controls := n.tally(a).controls
	return controls.failed == controls.size && slices.ContainsFunc(a.clients, func(c *client) bool {
		return !c.Canary && c.failures() > 0 && (c.FailedAt-canary.FirstAt).Abs() <= n.m.patience()
	})
}

// comeback returns a reason for doubt if a suspended canary has recovered, or nil. A second try
// would not tell a slow restart from content that only prevents a start: a running process survives both.
func (n *census) comeback() *Reason {
	back := n.canaries(func(c *client) bool { return n.suspended(c) && !c.down() })
	if len(back) == 0 {
		return nil
	}
	few, text := firstFew(back, 5)
	return Reason{IPs: few, Count: len(back), Total: len(n.IPs)}.say("canaries that failed now run with the old content (%s)", text)
}
