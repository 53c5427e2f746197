package services

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/service"
)

var seeds = flag.Int("seeds", 10, "how many random histories to play")

// Times of the simulated Nacos, as measured on real ones.
const (
	tick  = 10 * time.Millisecond
	lag   = 550 * time.Millisecond // from a change there until a list shows it
	wire  = 30 * time.Millisecond  // until the bridge has changed something there
	comes = 5 * time.Second        // until a client is back after a restart
	// settled is when a change has reached both sides.
	settled = 2 * time.Second
)

// world is an application at each of some addresses, a Nacos and this registry, with a bridge between them.
type world struct {
	t      *testing.T
	random *rand.Rand
	now    naming.Instant
	apps   [6]app

	here   *service.State
	bridge Service
	by     *naming.Client

	// there is who has registered an address at Nacos: the application, the bridge.
	there     map[string][2]*naming.Instance
	shown     []*naming.Instance // what its lists say
	shows     naming.Instant     // when they change
	connected bool
	since     naming.Instant // of the connection
	lost      naming.Instant // the one before
	started   naming.Instant // Nacos, or when it last forgot its clients
	knew      bool           // it knew them when the connection was lost
	changed   bool           // the bridge has to look
	later     []delayed
	again     naming.Instant
	draws     uint64
	commands  int
	log       []string
}

type delayed struct {
	at naming.Instant
	do func()
}

type app struct {
	here, there bool
	beats       bool // here it is a client of 1.x
	persistent  bool
	note        int
	alive, dead naming.Instant // since when it is registered somewhere, or nowhere
	left, gone  naming.Instant // when it was last registered here, and there
	next        naming.Instant
}

func (w *world) say(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%8v  ", time.Duration(w.now))+fmt.Sprintf(format, args...))
}

func (w *world) instance(i int) *naming.Instance {
	return &naming.Instance{IP: fmt.Sprint("10.0.0.", i), Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: !w.apps[i].persistent,
		Metadata: naming.MetadataOf(map[string]string{"note": fmt.Sprint(w.apps[i].note)})}
}

func (w *world) client(i int) *naming.Client {
	if w.apps[i].beats || w.apps[i].persistent {
		return nil
	}
	return &naming.Client{ID: fmt.Sprint("c", i), Node: "here"}
}

// do carries out a command here.
func (w *world) do(cmd naming.Command) {
	rules := naming.DefaultRules()
	env := naming.Env{Now: w.now, Rules: &rules, Draw: func() naming.Version { w.draws++; return naming.Version{Time: w.draws} }}
	e := w.here.Step(env, cmd)
	if e.Err != nil {
		w.t.Fatal(e.Err)
	}
	w.changed = w.changed || e.Changed
}

func (w *world) registerHere(i int) {
	in := w.instance(i)
	in.Client = w.client(i)
	w.do(naming.Register{Instance: in})
}

func (w *world) leaveHere(i int) {
	cmd := naming.Deregister{Addr: w.instance(i).Addr(), Ephemeral: !w.apps[i].persistent}
	if c := w.client(i); c != nil {
		cmd.Client = c.ID
	}
	w.do(cmd)
}

// put changes what somebody has registered at Nacos.
func (w *world) put(ip string, who int, in *naming.Instance) {
	both := w.there[ip]
	if both[who] == in {
		return
	}
	both[who] = in
	w.there[ip] = both
	if w.shows == 0 {
		w.shows = w.now.Add(lag)
	}
}

// lists is what Nacos says at the moment: equal registrations of an address are one.
func (w *world) lists() (out []*naming.Instance) {
	for _, both := range w.there {
		for who, in := range both {
			if in != nil && (who == 0 || both[0] == nil || !says(both[0], in)) {
				out = append(out, in)
			}
		}
	}
	return out
}

func (w *world) after(d time.Duration, do func()) {
	w.later = append(w.later, delayed{w.now.Add(d), do})
}

// act has an application do something: start, move, change or end.
func (w *world) act(i int) {
	a := &w.apps[i]
	before := a.here || a.there
	switch {
	case !before:
		a.beats = w.random.IntN(2) == 0
		if w.now.Since(a.dead) > settled {
			a.persistent = w.random.IntN(3) == 0
		}
		if w.random.IntN(2) == 0 {
			a.here = true
			w.registerHere(i)
		} else {
			a.there = true
			w.put(w.instance(i).IP, 0, w.instance(i))
		}
		a.alive = w.now
	case w.random.IntN(5) == 0: // it ends
		if a.here {
			w.leaveHere(i)
		}
		w.put(w.instance(i).IP, 0, nil)
		a.here, a.there, a.dead = false, false, w.now
	case a.here && a.there: // it has moved
		if w.random.IntN(2) == 0 {
			w.leaveHere(i)
			a.here = false
		} else {
			w.put(w.instance(i).IP, 0, nil)
			a.there, a.gone = false, w.now
		}
	case a.here:
		a.there = true
		w.put(w.instance(i).IP, 0, w.instance(i))
	default:
		a.beats = w.random.IntN(2) == 0
		a.here = true
		w.registerHere(i)
	}
	w.say("application %d: here %v, there %v, persistent %v", i, a.here, a.there, a.persistent)
	a.next = w.now.Add(settled + time.Duration(w.random.IntN(15_000))*time.Millisecond)
	if !a.here && !a.there && w.random.IntN(2) == 0 { // it starts again
		a.next = w.now.Add(time.Duration(w.random.IntN(3000)) * time.Millisecond)
	}
	if a.here && a.there { // both processes run for a moment
		a.next = w.now.Add(time.Duration(50+w.random.IntN(3000)) * time.Millisecond)
	}
}

// disturb cuts the connection, restarts Nacos, or ends the disturbance.
func (w *world) disturb() {
	if !w.connected {
		w.connected, w.since = true, w.now
		w.say("connected")
		w.bridge.Connected(w.now)
		w.shown = w.lists()
		w.bridge.Listed(w.now, w.shown)
		if w.random.IntN(2) == 0 {
			w.say("Nacos stood still, and takes its clients for dead")
			w.after(lag/2, w.forget)
		}
		return
	}
	w.connected, w.lost, w.knew = false, w.now, w.now.Since(w.started) > comes+settled
	w.bridge.Disconnected()
	for ip := range w.there {
		w.put(ip, 1, nil)
	}
	if w.random.IntN(2) == 0 {
		w.say("disconnected")
		return
	}
	w.say("Nacos restarts")
	w.forget()
	w.shown, w.shows = nil, 0
}

// forget has Nacos list no applications until they register there again.
func (w *world) forget() {
	w.started = w.now
	for i := range w.apps {
		if ip := w.instance(i).IP; w.apps[i].there && !w.apps[i].persistent {
			w.put(ip, 0, nil)
			w.after(comes, func() {
				if w.apps[i].there {
					w.put(ip, 0, w.instance(i))
				}
			})
		}
	}
}

// step lets a moment pass.
func (w *world) step() {
	w.now = w.now.Add(tick)
	w.changed = w.again != 0 && w.again <= w.now
	if w.random.IntN(6000) == 0 || !w.connected && w.random.IntN(1000) == 0 {
		w.disturb()
		w.changed = true
	}
	for i := range w.apps {
		if w.apps[i].next <= w.now {
			w.act(i)
		}
		if w.apps[i].here && w.apps[i].beats && int64(w.now)%int64(5*time.Second) == 0 {
			w.do(naming.Beat{Addr: w.instance(i).Addr(), Instance: w.instance(i)})
		}
	}
	due := w.later
	w.later = nil
	for _, d := range due {
		if d.at <= w.now {
			d.do()
		} else {
			w.later = append(w.later, d)
		}
	}
	if w.shows != 0 && w.shows <= w.now {
		w.shown, w.shows = w.lists(), 0
		if w.connected {
			w.bridge.Listed(w.now, w.shown)
			w.changed = true
		}
	}
	if due, ok := w.here.Deadline(); ok && due <= w.now {
		w.do(naming.Tick{})
	}
	if !w.changed {
		return
	}
	p := w.bridge.Step(w.now, w.here.View(), w.by)
	w.again = p.Again
	if len(p.Here) > 0 {
		w.again = w.now // what it has changed may be of interest
	}
	for _, cmd := range p.Here {
		w.commands++
		w.do(cmd)
	}
	for _, r := range w.bridge.Records(w.here.View()) {
		w.after(wire, func() {
			held := w.there[r.IP][0]
			switch {
			case r.Shared: // only to be quicker
			case held != nil && !Made(held.Metadata, w.bridge.Mark): // it is the application's
			case r.Gone:
				w.put(r.IP, 0, nil)
			default:
				w.put(r.IP, 0, w.bridge.Marked(r.Instance))
			}
		})
	}
	if w.connected {
		since := w.since
		w.after(wire, func() {
			if !w.connected || since != w.since {
				return
			}
			published := map[string]*naming.Instance{}
			for _, in := range p.There {
				published[in.IP] = in
			}
			for i := range w.apps {
				ip := w.instance(i).IP
				if now := published[ip]; now == nil || !says(now, w.there[ip][1]) {
					w.put(ip, 1, now)
				}
			}
		})
	}
}

// check compares the lists of both sides with what the applications do.
func (w *world) check() {
	found := func(list []*naming.Instance, i int) (n int) {
		for _, in := range list {
			if in.IP == w.instance(i).IP {
				n++
			}
		}
		return n
	}
	for i := range w.apps {
		if w.apps[i].here {
			w.apps[i].left = w.now
		}
		if w.apps[i].there {
			w.apps[i].gone = w.now
		}
		a := w.apps[i]
		here, there := 0, found(w.shown, i)
		if view := w.here.View(); view != nil {
			here = found(view.Select(nil, false).Instances, i)
		}
		steady := w.connected && w.now.Since(w.since) > settled && w.now.Since(w.started) > comes+settled
		lives := a.here || a.there
		problem := ""
		switch {
		// What leaves here while nobody can say whether it is there has left.
		case lives && w.now.Since(a.alive) > settled && here != 1 && (a.here || steady || w.knew && a.alive.Add(settled) < w.lost && a.left < w.lost):
			problem = "an application that lives is not listed here"
		case lives && w.now.Since(a.alive) > settled && there != 1 && steady &&
			(there > 1 || !a.persistent || a.there || w.now.Since(a.gone) > settled): // the record went with the application, and is made again
			problem = fmt.Sprintf("an application that lives is listed %d times there", there)
		case !lives && w.now.Since(a.dead) > settled && here+there > 0 && w.connected && w.now.Since(w.since) > Patience+settled:
			problem = "an application that has ended is still listed"
		case !lives && w.now.Since(a.dead) > settled && here > 0 && !w.connected && a.dead > w.lost.Add(settled) && a.gone.Add(settled) < w.lost:
			problem = "an application that was only here and has ended is still listed"
		}
		if problem != "" {
			w.t.Fatalf("after %v, address %d: %s (here %d, there %d)\n%s", time.Duration(w.now), i, problem, here, there, tail(w.log))
		}
	}
}

func tail(log []string) (out string) {
	for _, l := range log[max(0, len(log)-25):] {
		out += l + "\n"
	}
	return out
}

// Whatever applications do, and whatever becomes of Nacos, both sides list those that live, once.
func TestBothSidesListTheSame(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := &world{t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), here: service.New(naming.V2, naming.Key{Namespace: "public", Group: "g", Name: "s"}),
				by: naming.StandIn("here"), there: map[string][2]*naming.Instance{}}
			w.bridge.Disconnected()
			w.disturb()
			for w.now < naming.Instant(5*time.Minute) {
				if w.step(); w.changed || int64(w.now)%int64(100*time.Millisecond) == 0 {
					w.check()
				}
			}
			if most := 8 * len(w.log) * len(w.apps); w.commands > most {
				t.Errorf("%d commands for %d events", w.commands, len(w.log))
			}
		})
	}
}
