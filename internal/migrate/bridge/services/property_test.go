package services

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/test/harness/tier"
)

var seeds = flag.Int("seeds", tier.Pick(3, 10, 10), "how many random histories to simulate")

// Timings of the simulated Nacos, as measured on real servers.
const (
	tick           = 10 * time.Millisecond
	lag            = 550 * time.Millisecond // until lists show a remote change
	latency        = 30 * time.Millisecond  // of the bridge's writes to the remote
	reconnectDelay = 5 * time.Second        // until a client reconnects after a restart
	// settleTime is how long a change takes to reach both sides.
	settleTime = 2 * time.Second
)

// simulation models a few applications, a remote Nacos, the local registry and the bridge.
type simulation struct {
	t      *testing.T
	random *rand.Rand
	now    naming.Instant
	apps   [6]app

	local  *fsm.State
	bridge Service
	mirror *naming.Client

	// remote holds the registrations of each address on Nacos: the application's and the bridge's.
	remote         map[string][2]*naming.Instance
	visible        []*naming.Instance // what Nacos lists
	visibleAt      naming.Instant     // when the list is next updated
	connected      bool
	connectedAt    naming.Instant
	disconnectedAt naming.Instant
	startedAt      naming.Instant // when Nacos started or last dropped its clients
	knewClients    bool           // Nacos's clients were all registered at the last disconnect
	changed        bool           // the bridge must run a step
	scheduled      []delayed
	nextStep       naming.Instant
	lastVersion    uint64
	commands       int
	log            []string
}

type delayed struct {
	at naming.Instant
	do func()
}

type app struct {
	local, remote         bool
	usesHeartbeats        bool // registers locally as a 1.x client
	persistent            bool
	note                  int
	aliveSince, deadSince naming.Instant // when it last started and stopped
	lastLocal, lastRemote naming.Instant // when it was last registered on each side
	next                  naming.Instant
}

func (w *simulation) logf(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%8v  ", time.Duration(w.now))+fmt.Sprintf(format, args...))
}

func (w *simulation) instance(i int) *naming.Instance {
	return &naming.Instance{IP: fmt.Sprint("10.0.0.", i), Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: !w.apps[i].persistent,
		Metadata: naming.MetadataOf(map[string]string{"note": fmt.Sprint(w.apps[i].note)})}
}

func (w *simulation) client(i int) *naming.Client {
	if w.apps[i].usesHeartbeats || w.apps[i].persistent {
		return nil
	}
	return &naming.Client{ID: fmt.Sprint("c", i), Node: "here"}
}

// do executes a local command.
func (w *simulation) do(cmd naming.Command) {
	rules := naming.DefaultRules()
	env := naming.Env{Now: w.now, Rules: &rules, NewVersion: func() naming.Version { w.lastVersion++; return naming.Version{Time: w.lastVersion} }}
	e := w.local.Step(env, cmd)
	if e.Err != nil {
		w.t.Fatal(e.Err)
	}
	w.changed = w.changed || e.Changed
}

func (w *simulation) registerLocal(i int) {
	in := w.instance(i)
	in.Client = w.client(i)
	w.do(naming.Register{Instance: in})
}

func (w *simulation) deregisterLocal(i int) {
	cmd := naming.Deregister{Addr: w.instance(i).Addr(), Ephemeral: !w.apps[i].persistent}
	if c := w.client(i); c != nil {
		cmd.Client = c.ID
	}
	w.do(cmd)
}

// put sets the application's (0) or the bridge's (1) registration on Nacos.
func (w *simulation) put(ip string, slot int, in *naming.Instance) {
	both := w.remote[ip]
	if both[slot] == in {
		return
	}
	both[slot] = in
	w.remote[ip] = both
	if w.visibleAt == 0 {
		w.visibleAt = w.now.Add(lag)
	}
}

// lists returns Nacos's current instances, merging equal registrations of an address.
func (w *simulation) lists() (out []*naming.Instance) {
	for _, both := range w.remote {
		for slot, in := range both {
			if in != nil && (slot == 0 || both[0] == nil || !sameInstance(both[0], in)) {
				out = append(out, in)
			}
		}
	}
	return out
}

func (w *simulation) after(d time.Duration, do func()) {
	w.scheduled = append(w.scheduled, delayed{w.now.Add(d), do})
}

// act makes an application start, migrate or stop.
func (w *simulation) act(i int) {
	a := &w.apps[i]
	before := a.local || a.remote
	switch {
	case !before:
		a.usesHeartbeats = w.random.IntN(2) == 0
		if w.now.Since(a.deadSince) > settleTime {
			a.persistent = w.random.IntN(3) == 0
		}
		if w.random.IntN(2) == 0 {
			a.local = true
			w.registerLocal(i)
		} else {
			a.remote = true
			w.put(w.instance(i).IP, 0, w.instance(i))
		}
		a.aliveSince = w.now
	case w.random.IntN(5) == 0: // stop
		if a.local {
			w.deregisterLocal(i)
		}
		w.put(w.instance(i).IP, 0, nil)
		a.local, a.remote, a.deadSince = false, false, w.now
	case a.local && a.remote: // finish migrating
		if w.random.IntN(2) == 0 {
			w.deregisterLocal(i)
			a.local = false
		} else {
			w.put(w.instance(i).IP, 0, nil)
			a.remote, a.lastRemote = false, w.now
		}
	case a.local:
		a.remote = true
		w.put(w.instance(i).IP, 0, w.instance(i))
	default:
		a.usesHeartbeats = w.random.IntN(2) == 0
		a.local = true
		w.registerLocal(i)
	}
	w.logf("application %d: local %v, remote %v, persistent %v", i, a.local, a.remote, a.persistent)
	a.next = w.now.Add(settleTime + time.Duration(w.random.IntN(15_000))*time.Millisecond)
	if !a.local && !a.remote && w.random.IntN(2) == 0 { // restart
		a.next = w.now.Add(time.Duration(w.random.IntN(3000)) * time.Millisecond)
	}
	if a.local && a.remote { // both processes run for a moment
		a.next = w.now.Add(time.Duration(50+w.random.IntN(3000)) * time.Millisecond)
	}
}

// toggleFault cuts the connection or restarts Nacos if the bridge is connected, and reconnects
// otherwise.
func (w *simulation) toggleFault() {
	if !w.connected {
		w.connected, w.connectedAt = true, w.now
		w.logf("connected")
		w.bridge.Connected(w.now)
		w.visible = w.lists()
		w.bridge.Listed(w.now, w.visible)
		if w.random.IntN(2) == 0 {
			w.logf("Nacos stalled and considers its clients dead")
			w.after(lag/2, w.dropClients)
		}
		return
	}
	w.connected, w.disconnectedAt, w.knewClients = false, w.now, w.now.Since(w.startedAt) > reconnectDelay+settleTime
	w.bridge.Disconnected()
	for ip := range w.remote {
		w.put(ip, 1, nil)
	}
	if w.random.IntN(2) == 0 {
		w.logf("disconnected")
		return
	}
	w.logf("Nacos restarts")
	w.dropClients()
	w.visible, w.visibleAt = nil, 0
}

// dropClients makes Nacos drop all ephemeral applications until they register again.
func (w *simulation) dropClients() {
	w.startedAt = w.now
	for i := range w.apps {
		if ip := w.instance(i).IP; w.apps[i].remote && !w.apps[i].persistent {
			w.put(ip, 0, nil)
			w.after(reconnectDelay, func() {
				if w.apps[i].remote {
					w.put(ip, 0, w.instance(i))
				}
			})
		}
	}
}

// step advances the simulation by one tick.
func (w *simulation) step() {
	w.now = w.now.Add(tick)
	w.changed = w.nextStep != 0 && w.nextStep <= w.now
	if w.random.IntN(6000) == 0 || !w.connected && w.random.IntN(1000) == 0 {
		w.toggleFault()
		w.changed = true
	}
	for i := range w.apps {
		if w.apps[i].next <= w.now {
			w.act(i)
		}
		if w.apps[i].local && w.apps[i].usesHeartbeats && int64(w.now)%int64(5*time.Second) == 0 {
			w.do(naming.Beat{Addr: w.instance(i).Addr(), Instance: w.instance(i)})
		}
	}
	due := w.scheduled
	w.scheduled = nil
	for _, d := range due {
		if d.at <= w.now {
			d.do()
		} else {
			w.scheduled = append(w.scheduled, d)
		}
	}
	if w.visibleAt != 0 && w.visibleAt <= w.now {
		w.visible, w.visibleAt = w.lists(), 0
		if w.connected {
			w.bridge.Listed(w.now, w.visible)
			w.changed = true
		}
	}
	if due, ok := w.local.Deadline(); ok && due <= w.now {
		w.do(naming.Tick{})
	}
	if !w.changed {
		return
	}
	p := w.bridge.Step(w.now, w.local.View(), w.mirror)
	w.nextStep = p.Next
	if len(p.Local) > 0 {
		w.nextStep = w.now // its own changes may need another step
	}
	for _, cmd := range p.Local {
		w.commands++
		w.do(cmd)
	}
	for _, r := range w.bridge.Records(w.local.View(), func(*naming.Instance) Permit { return MayReregister }) {
		w.after(latency, func() {
			existing := w.remote[r.IP][0]
			switch {
			case r.Shared: // only an optimization
			case existing != nil && !HasMark(existing.Metadata, w.bridge.Mark): // the application owns it
			case r.Delete:
				w.put(r.IP, 0, nil)
			default:
				w.put(r.IP, 0, Marked(r.Instance, w.bridge.Mark))
			}
		})
	}
	if w.connected {
		since := w.connectedAt
		w.after(latency, func() {
			if !w.connected || since != w.connectedAt {
				return
			}
			published := map[string]*naming.Instance{}
			for _, in := range p.Remote {
				published[in.IP] = in
			}
			for i := range w.apps {
				ip := w.instance(i).IP
				if now := published[ip]; now == nil || !sameInstance(now, w.remote[ip][1]) {
					w.put(ip, 1, now)
				}
			}
		})
	}
}

// check compares the lists of both sides with what the applications do.
func (w *simulation) check() {
	found := func(list []*naming.Instance, i int) (n int) {
		for _, in := range list {
			if in.IP == w.instance(i).IP {
				n++
			}
		}
		return n
	}
	for i := range w.apps {
		if w.apps[i].local {
			w.apps[i].lastLocal = w.now
		}
		if w.apps[i].remote {
			w.apps[i].lastRemote = w.now
		}
		a := w.apps[i]
		local, remote := 0, found(w.visible, i)
		if view := w.local.View(); view != nil {
			local = found(view.Select(nil, false).Instances, i)
		}
		steady := w.connected && w.now.Since(w.connectedAt) > settleTime && w.now.Since(w.startedAt) > reconnectDelay+settleTime
		alive := a.local || a.remote
		problem := ""
		switch {
		// If an application deregisters locally while the remote is unreachable, it need not stay
		// listed.
		case alive && w.now.Since(a.aliveSince) > settleTime && local != 1 && (a.local || steady || w.knewClients && a.aliveSince.Add(settleTime) < w.disconnectedAt && a.lastLocal < w.disconnectedAt):
			problem = "a live application is not listed locally"
		case alive && w.now.Since(a.aliveSince) > settleTime && remote != 1 && steady &&
			(remote > 1 || !a.persistent || a.remote || w.now.Since(a.lastRemote) > settleTime): // the record was deleted with the application and is being recreated
			problem = fmt.Sprintf("a live application is listed %d times on the remote", remote)
		case !alive && w.now.Since(a.deadSince) > settleTime && local+remote > 0 && w.connected && w.now.Since(w.connectedAt) > ReconnectGrace+settleTime:
			problem = "a stopped application is still listed"
		case !alive && w.now.Since(a.deadSince) > settleTime && local > 0 && !w.connected && a.deadSince > w.disconnectedAt.Add(settleTime) && a.lastRemote.Add(settleTime) < w.disconnectedAt:
			problem = "a stopped local-only application is still listed"
		}
		if problem != "" {
			w.t.Fatalf("after %v, address %d: %s (local %d, remote %d)\n%s", time.Duration(w.now), i, problem, local, remote, tail(w.log))
		}
	}
}

func tail(log []string) (out string) {
	for _, l := range log[max(0, len(log)-25):] {
		out += l + "\n"
	}
	return out
}

// Whatever happens to applications and to Nacos, both sides list each live application exactly
// once.
func TestBothSidesListTheSame(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := &simulation{t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), local: fsm.New(naming.V2, naming.Key{Namespace: "public", Group: "g", Name: "s"}),
				mirror: naming.MirrorClient("here"), remote: map[string][2]*naming.Instance{}}
			w.bridge.Disconnected()
			w.toggleFault()
			for w.now < naming.Instant(5*time.Minute) {
				if w.step(); w.changed || int64(w.now)%int64(100*time.Millisecond) == 0 {
					w.check()
				}
			}
			if limit := 8 * len(w.log) * len(w.apps); w.commands > limit {
				t.Errorf("%d commands for %d events", w.commands, len(w.log))
			}
		})
	}
}
