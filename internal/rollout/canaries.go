package rollout

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs/center"
	"nactor/internal/naming"
)

const (
	// maxList is the size of a beta release's comma-separated list, in Nacos's API and tables.
	maxList = 1024
	// maxStepList leaves room in it for applications that lose their canaries, or are new.
	maxStepList = maxList * 3 / 4
)

// census is the clients of a rollout at one moment, counted by application. Each decision about
// canaries takes a new census, and changes the rollout through the Record in it.
type census struct {
	*Record
	evidence *Evidence // what is known about the clients
	moment   moment

	apps      []*application
	byID      map[App]*application
	listeners int  // addresses that the change will reach
	processes int  // and their processes
	unsettled int  // listeners that are too new to be chosen
	gone      int  // canaries that no longer listen
	standing  int  // canaries that count toward the size of the step
	renewed   bool // a client has come during the rollout
	full      bool // the list has no room for one that is wanted
}

// application is the clients that are compared with each other.
type application struct {
	App
	clients []*client

	members  int  // running, or perhaps restarting
	settled  int  // known for long enough to be sure of their application
	tried    bool // it has had a canary
	standing int
	shown    bool          // by a canary, right now
	failed   bool          // a canary has
	hit      bool          // a canary has failed, is down, or is excused
	left     time.Duration // when a client last did

	// These count its instances, or else its processes.
	size  int // available or lost
	spare int // available, with the old content
	lost  int // of canaries that are down, unless new ones make up for them
}

func takeCensus(r *Record, e *Evidence, m moment) *census {
	n := &census{Record: r, evidence: e, moment: m, byID: map[App]*application{}}
	for i := range e.Clients {
		c := &e.Clients[i]
		if !c.Canary && n.tagged(c) {
			continue
		}
		if c.Running > 0 {
			n.listeners++
			n.processes += c.Running
			n.renewed = n.renewed || c.New
			if !n.settled(c) {
				n.unsettled++
			}
		} else if c.Canary {
			n.gone++
		}
		for _, id := range c.Apps {
			a := n.byID[id]
			if a == nil {
				a = &application{App: id, clients: make([]*client, 0, 8)}
				n.apps, n.byID[id] = append(n.apps, a), a
			}
			a.clients = append(a.clients, c)
			if c.Exits > 0 {
				a.left = max(a.left, c.FailedAt)
			}
			if c.Running > 0 || !c.Canary && m.now-c.FailedAt < quietTime {
				a.members++
			}
			// Short-lived processes never settle, but must not keep the rollout waiting unseen.
			if c.Running > 0 && n.settled(c) || c.New && m.now-c.Since > 2*quietTime {
				a.settled++
			}
		}
		if c.Canary {
			n.countCanary(c)
		}
	}
	// Processes that get no traffic show less, so they stand for a service only if it has no others.
	n.apps = slices.DeleteFunc(n.apps, func(a *application) bool {
		return a.Service != "" && a.Kind == notServing && n.byID[App{Service: a.Service}] != nil
	})
	for _, a := range n.apps {
		n.measure(a)
	}
	return n
}

// tagged reports whether all processes of a control have a tag release, which a beta release would
// override.
func (n *census) tagged(c *client) bool {
	s := &c.normal
	return len(s.Processes) > 0 && s.holding(n.BaseMD5)+s.holding(center.UnknownMD5) == 0
}

func (n *census) settled(c *client) bool {
	return c.Canary || !c.New || n.moment.now-c.Since >= settleTime
}

// justFailed reports whether a canary has failed too recently to be replaced.
func (n *census) justFailed(c *client) bool {
	return c.Canary && !c.Excused && c.failures() > 0 && n.moment.now-c.FirstAt < n.moment.patience()
}

func (n *census) countCanary(c *client) {
	waiting := n.justFailed(c)
	well := !c.Canary || !c.Excused && c.failures() == 0 && !c.down() // one that was just chosen is
	if waiting || well {
		n.standing++
	}
	for _, id := range c.Apps {
		a := n.byID[id]
		shows := !c.Excused && !n.suspended(c) && c.shows(id)
		a.tried, a.shown, a.failed = true, a.shown || shows, a.failed || c.Canary && c.failures() > 0
		a.hit = a.hit || !well
		if !c.Canary && n.available(c, id) {
			a.spare -= c.instancesOf(id)
		}
		if waiting || well && shows {
			a.standing++
		}
	}
}

// needsCanary reports whether the step cannot pass without a canary of an application. One that has
// lost its canaries needs another at once, and all need one in the last step.
func (n *census) needsCanary(a *application) bool {
	return (a.tried || n.Step == len(n.Plan.Steps) && a.settled > 0 && a.members > 0) && !slices.Contains(n.evidence.Waived, a.App)
}

// untested returns the applications that need a canary, and have none.
func (n *census) untested() (apps []*application) {
	for _, a := range n.apps {
		if !a.shown && n.needsCanary(a) {
			apps = append(apps, a)
		}
	}
	return apps
}

// arriving reports whether an application without a canary is starting or restarting.
func (n *census) arriving() bool {
	return slices.ContainsFunc(n.apps, func(a *application) bool { return !a.tried && a.settled == 0 && a.members > 0 })
}

// nextStep begins the next step. Canaries that are gone stay in the list, or they would get the old
// content on their return.
func (n *census) nextStep() {
	n.Step++
	n.Listeners, n.Confirmed = n.listeners, false
	n.grow()
	n.Progress = Progress{Canaries: n.standing}
}

// share returns the size of the step among all addresses that it could have reached so far.
func (n *census) share() (size, total int) {
	total = n.listeners - n.unsettled + n.gone
	return n.Plan.Steps[n.Step-1].size(total), total
}

// growing reports whether the step will be too small once its new listeners have settled.
func (n *census) growing() bool {
	return n.unsettled > 0 && n.standing < n.Plan.Steps[n.Step-1].size(n.listeners)
}

// grow gives each application the canary that it needs. Up to the size of the step, it then adds
// more, so that all have about the same share. Only its own application replaces a failed canary.
// It reports whether it has added one.
func (n *census) grow() (added bool) {
	size := n.Plan.Steps[n.Step-1].size(n.listeners - n.unsettled)
	planned, _ := n.share()
	lacks := func(a *application) bool { return a.standing == 0 && n.needsCanary(a) }
	wants := func(a *application) bool { return lacks(a) || n.standing < size && (a.hit || len(n.IPs) < planned) }
	for open := slices.Clone(n.apps); ; {
		open = slices.DeleteFunc(open, func(a *application) bool { return !wants(a) })
		if len(open) == 0 {
			return added
		}
		a := slices.MinFunc(open, func(a, b *application) int {
			return cmp.Or(prefer(lacks(a), lacks(b)), cmp.Compare(a.standing*max(b.members, 1), b.standing*max(a.members, 1)),
				prefer(a.Service != "", b.Service != ""), cmp.Compare(b.members, a.members)) // more signals see a service
		})
		c := n.candidate(a)
		if c == nil {
			open = slices.DeleteFunc(open, func(b *application) bool { return b == a })
			continue
		}
		if length := n.listLength(c); length > maxList || length > maxStepList && !lacks(a) {
			n.full = true
			return added
		}
		n.IPs, n.Listeners, added = append(slices.Clip(n.IPs), c.IP), n.listeners, true
		n.countCanary(c)
	}
}

// listLength returns the length of the beta release's list with one more client.
func (n *census) listLength(c *client) int {
	return len(strings.Join(append(slices.Clip(n.IPs), c.IP), ","))
}

// candidate returns the control that is best suited as a canary of an application, or nil.
func (n *census) candidate(a *application) (best *client) {
	for _, c := range a.clients {
		fit := !c.Canary && !c.down() && !c.missing() && c.shows(a.App) && n.settled(c) && (!a.shown || !c.flaky(n.moment.now))
		if fit && n.spares(a, c, !a.tried) && (best == nil || n.compare(a, c, best) < 0) && !slices.Contains(n.IPs, c.IP) {
			best = c
		}
	}
	return best
}

// compare orders candidates. Among equals the order differs between rollouts, so that the same
// client is not always first.
func (n *census) compare(app *application, a, b *client) int {
	steady := func(c *client) bool { return c.Outages <= c.Exits && c.sample.holding(n.BaseMD5) > 0 }
	// A deployment spares the processes that it has started, but a scale-down often ends the newest.
	deploying := app.left > 0 && n.moment.now-app.left < quietTime
	stays := func(c *client) bool { return c.Exits > 0 || c.New == deploying }
	rank := func(c *client) uint64 { return naming.Mix(naming.Hash(n.ID, c.IP)) }
	return cmp.Or(
		prefer(!a.flaky(n.moment.now), !b.flaky(n.moment.now)), prefer(steady(a), steady(b)), prefer(a.sample.checked(), b.sample.checked()),
		prefer(n.spares(app, a, false), n.spares(app, b, false)), prefer(stays(a), stays(b)),
		cmp.Compare(a.Processes, b.Processes), cmp.Compare(rank(a), rank(b)))
}

// prefer orders true before false.
func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// canaries returns the addresses of the canaries that match, except those that are excused.
func (n *census) canaries(match func(*client) bool) (ips []string) {
	for i := range n.evidence.Clients {
		if c := &n.evidence.Clients[i]; c.Canary && !c.Excused && match(c) {
			ips = append(ips, c.IP)
		}
	}
	return ips
}

// untestedReason names applications without a canary, or returns nil if there are none.
func untestedReason(apps []*application) *Reason {
	var names []string
	for _, a := range apps {
		names = addNew(names, cmp.Or(strings.TrimPrefix(a.Service, naming.DefaultGroup+"@@"), "the application at "+a.clients[0].IP))
	}
	if len(names) == 0 {
		return nil
	}
	few, text := firstFew(names, 20)
	return Reason{Code: Untested, Applications: few, Count: len(names)}.say(
		"no canary can test the change for %s: the rollout waits for one, or for a person to continue", text)
}
