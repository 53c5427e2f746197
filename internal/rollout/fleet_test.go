//go:build !race

package rollout

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// This file simulates applications, second by second. It knows nothing of the rule.

const (
	never   = math.MaxInt32
	warmUp  = 120  // seconds before the rollout
	horizon = 3600 // and after its start
	day     = 86400
)

// A defect is what a bad config does.
type defect struct {
	effect string // "" for a good config, or one of effects
	timing string
	// limit is "" if it strikes each process, and again after each restart. The others are too faint to
	// be told from chance in every fleet.
	limit string
	app   *simApp // nil for all
}

const (
	once          = "each process crashes once"
	someProcesses = "a third of the processes crash"
)

// The causes of an outage.
const (
	byStep        = "a step reached all available instances"
	byReplacement = "a canary was added after a failure"
	byOthers      = "the spared instances failed or left by themselves"
	byUnseen      = "the spared ones fail a health URL that is not called"
)

var (
	effects = []string{"crash", "offline", "health", "errors"}
	timings = []string{"at once", "late", "now and then"}
)

type simApp struct {
	service string // "" for a worker
	kind    uint64 // of its configs
	v1      bool
	// After a crash a process comes back at its address, at a new one, or never.
	recovery string
	startup  int
	register int  // how long a process listens before it registers
	drains   bool // it fails its health URL before it stops, instead of deregistering
	refresh  int  // how long a 1.x process does not poll after a change

	processes []*simProcess
	emptiedBy string // who has given the config to its last available instance, if anybody
}

type simProcess struct {
	app  *simApp
	host *simHost
	port int
	rng  *rand.Rand

	start, drain, stop int // it deregisters at drain
	restart            int // by a deployment
	sickness           string

	up            bool
	hasNew        bool
	hadNew        bool
	struck        bool
	downUntil     int
	deafUntil     int // it runs, but does not listen
	diedAt, upAt  int
	next, through int // when the defect strikes, and until when
	accident      int // a crash that no config is to blame for
	blip          int // likewise, one failed health call
}

type simHost struct {
	ip        string
	processes []*simProcess
	canary    bool
	suspended bool
}

type simExit struct {
	ip     string
	hadNew bool
	at     int
}

// fleet is the applications that listen to one config.
type fleet struct {
	rng    *rand.Rand
	now    int
	apps   []*simApp
	hosts  []*simHost // sorted by IP
	exits  []simExit
	defect defect
	struck bool // by the defect

	exposed int             // processes that have got the config
	outages map[string]bool // the causes of those of services with two instances or more

	healthPath, query bool // in the plan
	nodeRestart       int  // of the node that drives
	lastError         int  // of a canary, as Prometheus has it
}

func between(rng *rand.Rand, lo, hi int) int { return lo + rng.IntN(hi-lo+1) }

func pick[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

// newFleet returns the same applications for a seed, whether the config is "good", "bad" or "faint".
func newFleet(seed uint64, config string) *fleet {
	rng := rand.New(rand.NewPCG(seed, 0))
	chance := func(percent int) bool { return rng.IntN(100) < percent }
	f := &fleet{rng: rng, now: -warmUp, nodeRestart: never, lastError: -never, healthPath: chance(50), query: chance(25)}
	f.outages = map[string]bool{}
	if chance(10) {
		f.nodeRestart = between(rng, 1, 360)
	}
	sharesHosts := chance(25)
	for i := range pick(rng, 1, 1, 2, 2, 3, 4, 6, 8) {
		a := &simApp{kind: 100, v1: chance(40), recovery: pick(rng, "restart", "restart", "replace", "none"), startup: between(rng, 2, 45)}
		a.refresh, a.register, a.drains = pick(rng, 0, 0, 1, 3), pick(rng, 0, 0, 0, 2, 15), chance(25)
		if i == 0 || chance(70) {
			a.service = fmt.Sprint("service-", i)
		}
		// One worker may listen to nothing but this config, as any service may.
		plainWorker := slices.ContainsFunc(f.apps, func(o *simApp) bool { return o.service == "" && o.kind == 100 })
		if chance(60) || a.service == "" && plainWorker {
			a.kind = uint64(200 + 10*i)
		}
		f.apps = append(f.apps, a)
		var running []*simProcess
		neighbors := slices.Clone(f.hosts)
		for range pick(rng, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 6, 8, 12, 20, 40) {
			var host *simHost
			if sharesHosts && len(neighbors) > 0 && chance(60) {
				host = pick(rng, neighbors...)
			}
			p := f.add(a, host, -warmUp)
			if chance(2) {
				p.sickness = pick(rng, "offline", "unhealthy", "flapping", "crashing")
			}
			running = append(running, p)
		}
		switch n := rng.IntN(100); {
		case n < 12:
			f.deploy(running, pick(rng, "surge", "surge", "replace", "in place"))
		case n < 30:
			f.autoscale(running)
		}
	}
	switch config {
	case "bad":
		f.chooseDefect()
	case "faint":
		f.defect = defect{effect: "crash", timing: pick(rng, timings[:2]...), limit: pick(rng, once, someProcesses)}
	}
	for f.now < 0 {
		f.tick()
	}
	return f
}

// add adds a process, at a new address if host is nil.
func (f *fleet) add(a *simApp, host *simHost, start int) *simProcess {
	if host == nil {
		host = &simHost{ip: fmt.Sprintf("127.1.%d.%d", len(f.hosts)/100, 100+len(f.hosts)%100)}
		i, _ := slices.BinarySearchFunc(f.hosts, host, func(a, b *simHost) int { return strings.Compare(a.ip, b.ip) })
		f.hosts = slices.Insert(f.hosts, i, host)
	}
	p := &simProcess{
		app: a, host: host, port: 8000 + len(host.processes), rng: rand.New(rand.NewPCG(f.rng.Uint64(), 0)),
		start: start, drain: never, stop: never, restart: never, next: never,
		diedAt: -never, downUntil: -never, deafUntil: -never, through: -never,
	}
	p.accident, p.blip = start+int(p.rng.ExpFloat64()*2*day), start+int(p.rng.ExpFloat64()*day/4)
	host.processes, a.processes = append(host.processes, p), append(a.processes, p)
	return p
}

func (f *fleet) retire(p *simProcess, at int) { p.drain, p.stop = at, at+pick(f.rng, 0, 0, 2, 10, 30) }

// deploy replaces the processes, a quarter or one at a time.
func (f *fleet) deploy(running []*simProcess, strategy string) {
	f.rng.Shuffle(len(running), func(i, j int) { running[i], running[j] = running[j], running[i] })
	at, a := between(f.rng, -60, 360), running[0].app
	for batch := range slices.Chunk(running, pick(f.rng, max(1, len(running)/10), (len(running)+3)/4)) {
		for _, p := range batch {
			switch strategy {
			case "surge":
				f.add(a, nil, at)
				f.retire(p, at+between(f.rng, 2, 10))
			case "replace":
				f.retire(p, at)
				f.add(a, nil, at+a.startup)
			default:
				p.restart = at
			}
		}
		at += a.startup + between(f.rng, 10, 30)
	}
}

// autoscale adds or removes up to a quarter of the processes, every few minutes.
func (f *fleet) autoscale(running []*simProcess) {
	a := running[0].app
	for at := between(f.rng, -60, 400); at < horizon; at += between(f.rng, 120, 600) {
		up := f.rng.IntN(2) == 0 || len(running) == 1
		for range between(f.rng, 1, max(1, len(running)/4)) {
			if up {
				running = append(running, f.add(a, nil, at))
				continue
			}
			i := pick(f.rng, len(running)-1, f.rng.IntN(len(running))) // the newest, or any
			f.retire(running[i], at)
			running = slices.Delete(running, i, i+1)
		}
	}
}

// chooseDefect chooses one that a signal of the plan can see within the bake time.
func (f *fleet) chooseDefect() {
	for {
		f.defect = defect{effect: pick(f.rng, effects...), timing: pick(f.rng, timings...), app: pick(f.rng, nil, pick(f.rng, f.apps...))}
		d := f.defect
		serves := func(h *simHost) bool {
			return slices.ContainsFunc(h.processes, func(p *simProcess) bool {
				return p.app.service != "" && p.sickness != "offline" && p.start < 0 && (d.app == nil || d.app == p.app)
			})
		}
		served := slices.ContainsFunc(f.hosts, serves)
		if d.effect == "crash" || d.effect == "errors" && f.query || served && (d.effect == "offline" || d.effect == "health" && f.healthPath) {
			return
		}
	}
}

func (f *fleet) tick() {
	f.now++
	for len(f.exits) > 0 && f.exits[0].at < f.now-300 {
		f.exits = f.exits[1:]
	}
	if f.now == f.nodeRestart {
		f.exits = nil
	}
	for _, h := range slices.Clone(f.hosts) {
		for _, p := range h.processes {
			if p.start <= f.now && p.stop >= f.now {
				f.run(p)
			}
		}
	}
	for _, a := range f.apps {
		switch {
		case !f.struck || !f.isDown(a):
		case slices.ContainsFunc(a.processes, f.available):
			f.outages[byUnseen] = true
		default:
			f.outages[cmp.Or(a.emptiedBy, byOthers)] = true
		}
	}
}

// available reports whether a process serves its consumers, as far as the plan's signals can tell.
func (f *fleet) available(p *simProcess) bool {
	registered, _, enabled := f.instance(p)
	return p.up && registered && enabled && (!f.healthPath || f.passesHealth(p)) && !(f.defect.effect == "errors" && f.now < p.through)
}

// isDown reports whether the defect has struck a service of two instances or more, and none works,
// whether or not the plan can see that.
func (f *fleet) isDown(a *simApp) bool {
	instances, struck := 0, false
	for _, p := range a.processes {
		if f.available(p) && f.passesHealth(p) {
			return false
		}
		replaced := !p.up && a.recovery == "replace" && f.now >= p.diedAt+a.startup
		if p.start <= f.now && f.now < p.stop && !replaced {
			instances++
		}
		struck = struck || p.struck
	}
	return a.service != "" && instances >= 2 && struck
}

func (f *fleet) run(p *simProcess) {
	now, d := f.now, f.defect
	if !p.up && now >= p.downUntil {
		p.up, p.upAt, p.hasNew, p.next, p.through = true, now, false, never, -never
	}
	if now == f.nodeRestart && p.rng.IntN(3) == 0 {
		p.deafUntil = now + between(p.rng, 1, 30)
	}
	if p.host.suspended && p.hasNew {
		p.hasNew, p.next, p.through = false, never, -never
	}
	if p.up && p.host.canary && !p.host.suspended && !p.hasNew && now >= p.deafUntil {
		if !p.hadNew {
			f.exposed++
		}
		p.hasNew, p.hadNew = true, true
		if p.app.v1 {
			p.deafUntil = now + p.app.refresh
		}
		spared := d.limit == once && p.struck || d.limit == someProcesses && p.blip%3 != 0
		if d.effect != "" && (d.app == nil || d.app == p.app) && !spared {
			p.next = now + between(p.rng, 0, 2)
			if d.timing != "at once" {
				p.next = now + between(p.rng, 15, 100)
			}
		}
	}
	strikes := p.up && now == p.next
	if strikes {
		p.through, p.struck, f.struck = never, true, true
		if d.timing == "now and then" {
			p.through, p.next = now+between(p.rng, 1, 5), now+between(p.rng, 10, 100)
		}
	}
	if p.up && d.effect == "errors" && now < p.through {
		f.lastError = now
	}
	switch {
	case !p.up:
	case now == p.stop:
		f.kill(p, never)
	case now == p.restart || now == p.accident || p.sickness == "crashing" && now-p.upAt > 20:
		f.kill(p, now+p.app.startup)
	case strikes && d.effect == "crash" && (p.app.recovery == "restart" || d.timing == "now and then" || d.limit == once):
		f.kill(p, now+p.app.startup)
	case strikes && d.effect == "crash":
		f.kill(p, never)
		if p.app.recovery == "replace" {
			f.add(p.app, nil, now+p.app.startup)
		}
	}
}

func (f *fleet) kill(p *simProcess, until int) {
	if f.listens(p) {
		f.exits = append(f.exits, simExit{p.host.ip, p.hasNew, f.now})
	}
	p.up, p.diedAt, p.downUntil = false, f.now, until
}

// listens reports whether a process is a listener. A long poll is renewed now and then, which takes a moment.
func (f *fleet) listens(p *simProcess) bool {
	return p.up && f.now >= p.deafUntil && !(p.app.v1 && (f.now+warmUp+p.port+p.accident)%997 == 0)
}

// instance returns the state of a process's instance. That of a 1.x process outlives a crash.
func (f *fleet) instance(p *simProcess) (registered, healthy, enabled bool) {
	dead := f.now - p.diedAt
	registered = p.up && f.now >= p.upAt+p.app.register || p.app.v1 && dead < 30
	registered = registered && p.app.service != "" && (f.now < p.drain || p.app.drains && f.now < p.stop)
	offline := p.sickness == "offline" || f.defect.effect == "offline" && f.now < p.through
	return registered, p.up || dead < 15, !offline
}

// passesHealth returns the result of a call to a process's health URL.
func (f *fleet) passesHealth(p *simProcess) bool {
	sick := p.sickness == "unhealthy" || p.sickness == "flapping" && (f.now+warmUp+p.accident)%20 < 4
	return p.up && f.now < p.drain && !sick && f.now != p.blip && !(f.defect.effect == "health" && f.now < p.through)
}

// queryFails reports whether a canary has had an error within the query's window of 30 s.
func (f *fleet) queryFails() bool { return f.now-f.lastError < 30 }

// nodeSilent reports whether the node that restarts has not been declared dead yet.
func (f *fleet) nodeSilent() bool { return f.now >= f.nodeRestart && f.now < f.nodeRestart+3 }

// nodes changes when the node goes, and when it is back.
func (f *fleet) nodes() string {
	switch {
	case f.now < f.nodeRestart+3:
		return "before"
	case f.now < f.nodeRestart+15:
		return "fewer"
	}
	return "after"
}

// release gives the config to the addresses.
func (f *fleet) release(ips []string) {
	spared := func(a *simApp) bool {
		return slices.ContainsFunc(a.processes, func(p *simProcess) bool { return !p.host.canary && f.available(p) })
	}
	before := slices.DeleteFunc(slices.Clone(f.apps), func(a *simApp) bool { return !spared(a) })
	for _, ip := range ips {
		i, _ := slices.BinarySearchFunc(f.hosts, ip, func(h *simHost, ip string) int { return strings.Compare(h.ip, ip) })
		f.hosts[i].canary = true
	}
	for _, a := range before {
		switch {
		case spared(a):
			a.emptiedBy = ""
		case slices.ContainsFunc(a.processes, func(p *simProcess) bool { return p.hadNew && (p.struck || !p.up) }):
			a.emptiedBy = byReplacement
		default:
			a.emptiedBy = byStep
		}
	}
}
