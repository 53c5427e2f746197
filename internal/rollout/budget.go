package rollout

import "slices"

// This file limits how much of an application the canaries may take, like a disruption budget.

// instancesOf returns how many instances of an application normally run at the address. For processes
// without instances, and for a canary that another driver has chosen, that is an estimate.
func (c *client) instancesOf(app App) (n int) {
	for _, in := range c.normal.Instances {
		if in.App == app && in.Serving {
			n++
		}
	}
	if n == 0 {
		return max(c.Processes/len(c.Apps), 1)
	}
	return n
}

// available reports whether an application works at an address. A control that keeps failing is not
// relied on, even while it is up.
func (n *census) available(c *client, app App) bool {
	return !c.down() && c.shows(app) && (c.Canary || !c.flaky(n.moment.now))
}

// measure counts an application's available instances, and those among them that have the old content.
// Its size also includes the canaries that are down, or each failure would make room for the next.
// An instance that has come since a canary was chosen takes its place, as in a deployment.
func (n *census) measure(a *application) {
	lost := func(c *client) bool { return c.Canary && c.down() && c.FailedAt > n.evidence.WrittenOff }
	for _, c := range a.clients {
		switch {
		case n.available(c, a.App):
			a.size += c.instancesOf(a.App)
			if !c.Canary {
				a.spare += c.instancesOf(a.App)
			}
		case lost(c):
			balance := 0 // since c was chosen
			for _, later := range a.clients {
				if lost(later) && later.Since >= c.Since {
					balance += later.instancesOf(a.App)
				} else if later.New && later.Since > c.Since && n.available(later, a.App) {
					balance -= later.instancesOf(a.App)
				}
			}
			a.lost = max(a.lost, balance)
		}
	}
	a.size += a.lost
}

// spares reports whether each application at c keeps enough instances if c becomes a canary of a. Each
// gives half of them, or the step's share if that is more, but not its last one. Until a canary of
// either fails, a step that covers everyone is exempt, and so is a's first canary, without which a
// would get the change untested.
func (n *census) spares(a *application, c *client, first bool) bool {
	size, total := n.share()
	return !slices.ContainsFunc(c.Apps, func(id App) bool {
		b := n.byID[id]
		limit := b.size * size / total
		if !a.hit && !b.hit {
			if first || size == total {
				return false
			}
			limit = (b.size*size + total - 1) / total
		}
		left := b.spare - c.instancesOf(id)
		return b.size > 0 && (left < 1 || b.size-left > max(limit, b.size/2))
	})
}
