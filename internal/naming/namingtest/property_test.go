package namingtest

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/test/harness/randtest"
	"nactor/test/harness/tier"
)

// Each property is checked 1,000 times unless -rapid.checks is given. rapid's own default is 100.
func TestMain(m *testing.M) {
	flag.Parse()
	set := false
	flag.Visit(func(f *flag.Flag) { set = set || f.Name == "rapid.checks" })
	if !set {
		n := "1000"
		if !tier.IsFull {
			n = "200"
		}
		flag.Set("rapid.checks", n)
	}
	os.Exit(m.Run())
}

var testKey = naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}

// world is one service that receives random commands.
type world struct {
	Machine
	model   Model
	now     naming.Instant
	rules   naming.Rules
	replica *replica
}

// clusterTime is shared by all worlds, so that each step gets a later version than all before it.
var clusterTime uint64

func newWorld(m Model) *world {
	return &world{Machine: New(m, testKey), model: m, now: naming.Instant(time.Hour), rules: naming.DefaultRules(), replica: &replica{Ledger: Ledger{}}}
}

func (w *world) step(cmd naming.Command) naming.Effects {
	clusterTime++
	e := w.Step(naming.Env{Now: w.now, Rules: &w.rules, Version: naming.Version{Time: clusterTime}, ProcessAlive: processAlive}, cmd)
	w.replica.apply(w.model, e)
	return e
}

// processAlive reports whether a process that holds connections is alive; see [connections].
func processAlive(process string) bool { return process == "a" }

// advance moves the clock forward by d, with a tick at each deadline.
func (w *world) advance(d time.Duration, after func(naming.Effects)) {
	end := w.now.Add(d)
	for {
		due, ok := w.Deadline()
		if !ok || due > end {
			break
		}
		w.now = max(w.now, due)
		after(w.step(naming.Tick{}))
	}
	w.now = end
}

// view returns the readers' view, or nil if the service does not exist.
func (w *world) view() *naming.View { return w.View() }

// randomRun generates a random sequence of commands and pauses.
func randomRun(t *rapid.T, addrs *rapid.Generator[naming.Addr], do func(naming.Command), pause func(time.Duration)) {
	for range rapid.SampledFrom([]int{1, 2, 4, 8, 16, 32, 64}).Draw(t, "steps") {
		if rapid.IntRange(0, 2).Draw(t, "pause or command") == 0 {
			pause(Pauses().Draw(t, "pause"))
		} else {
			do(Commands(addrs).Draw(t, "command"))
		}
	}
}

func forBoth(t *testing.T, check func(t *rapid.T, m Model)) {
	for _, m := range []Model{V1, V2} {
		t.Run(m.String(), func(t *testing.T) { randtest.Check(t, func(t *rapid.T) { check(t, m) }) })
	}
}

// A rejected command changes nothing, Changed is accurate, and the events report every change to an
// instance exactly once.
func TestEffectsAreComplete(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w, shadow := newWorld(m), map[string]*naming.Instance{}
		id := func(in *naming.Instance) string {
			cluster := in.Cluster
			if m == V2 {
				cluster = "" // a registration in another cluster replaces the one before
			}
			return fmt.Sprint(in.IP, in.Port, cluster, in.Ephemeral)
		}
		var before *naming.View
		check := func(c naming.Command, e naming.Effects) {
			after := w.view()
			if same := sameView(before, after); e.Changed && same && len(e.Records) == 0 {
				t.Fatalf("Changed is set, but nothing changed: %+v", e)
			} else if !e.Changed && !same {
				t.Fatalf("Changed is not set: %s, before %s", describe(after), describe(before))
			}
			if e.Err != nil && (e.Changed || e.Records != nil || e.Events != nil) {
				t.Fatalf("rejected (%v), but has effects: %+v", e.Err, e)
			}
			if e.Empty != (after == nil) {
				t.Fatalf("empty %v, view %v", e.Empty, after)
			}
			for _, ev := range e.Events {
				if ev.Instance == nil {
					continue
				}
				old := shadow[id(ev.Instance)]
				if old == nil && ev.Kind != naming.InstanceRegistered {
					t.Fatalf("%v of an unknown instance: %+v", ev.Kind, ev.Instance)
				}
				// A probe publishes its result even if it is not new, because a replica may lack it.
				health, _ := c.(naming.SetHealth)
				republished := health.Probe && old != nil && ev.Instance.HealthTime > old.HealthTime
				if ev.Kind == naming.HealthChanged && old.Healthy == ev.Instance.Healthy && !republished {
					t.Fatalf("HealthChanged without a change: %+v", ev.Instance)
				}
				if ev.Kind == naming.InstanceDeregistered || ev.Kind == naming.InstanceExpired {
					delete(shadow, id(ev.Instance))
				} else {
					shadow[id(ev.Instance)] = ev.Instance
				}
			}
			n := 0
			if after != nil {
				n = len(after.Instances)
				for _, in := range after.Instances {
					if fromEvents := shadow[id(in)]; fromEvents == nil || !sameInstance(fromEvents, in) {
						t.Fatalf("the view has %+v, the events %+v", in, fromEvents)
					}
				}
				if !slices.IsSortedFunc(after.Instances, func(a, b *naming.Instance) int {
					return compareAddrs(a.Addr(), b.Addr())
				}) {
					t.Fatalf("not sorted: %s", describe(after))
				}
			}
			if n != len(shadow) || n != w.Len() {
				t.Fatalf("the view has %d instances, the events %d, Len %d", n, len(shadow), w.Len())
			}
			before = after
		}
		randomRun(t, Addrs(), func(c naming.Command) { check(c, w.step(c)) }, func(d time.Duration) {
			w.advance(d, func(e naming.Effects) { check(naming.Tick{}, e) })
		})
	})
}

// A tick at the deadline has an effect or moves the deadline. A tick before it does nothing.
func TestDeadline(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w := newWorld(m)
		early := func() {
			if due, ok := w.Deadline(); ok && due <= w.now {
				return
			}
			if e := w.step(naming.Tick{}); e.Changed {
				t.Fatalf("a tick before the deadline changed something: %+v", e.Events)
			}
		}
		randomRun(t, Addrs(), func(c naming.Command) { w.step(c); early() }, func(d time.Duration) {
			end := w.now.Add(d)
			for {
				due, ok := w.Deadline()
				if !ok || due > end {
					break
				}
				w.now = max(w.now, due)
				e := w.step(naming.Tick{})
				if next, ok := w.Deadline(); ok && next <= w.now {
					t.Fatalf("a tick at %v leaves the deadline at %v (changed %v)", due, next, e.Changed)
				}
			}
			w.now = end
			early()
		})
	})
}

// An instance becomes unhealthy or is removed exactly when it has missed heartbeats for the
// respective timeout.
func TestBeatsInTime(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w := newWorld(m)
		type id struct {
			naming.Addr
			connected bool // registered over a connection, without heartbeats
		}
		lastBeat := map[id]naming.Instant{}
		check := func(e naming.Effects) {
			for _, ev := range e.Events {
				if ev.Instance == nil || !ev.Instance.Ephemeral {
					continue
				}
				elapsed := w.now.Since(lastBeat[id{ev.Instance.Addr(), ev.Instance.Client != nil}])
				if ev.Instance.Client != nil {
					if ev.Kind == naming.InstanceExpired && (processAlive(ev.Instance.Client.Node) || elapsed < naming.ConnectionGrace) {
						t.Fatalf("expired %v after it was registered over a connection: %+v", elapsed, ev.Instance)
					}
					continue
				}
				if ev.Kind == naming.HealthChanged && !ev.Instance.Healthy && elapsed < naming.BeatTimeout(ev.Instance.Metadata) {
					t.Fatalf("unhealthy %v after its last beat: %+v", elapsed, ev.Instance)
				}
				if ev.Kind == naming.InstanceExpired && elapsed < naming.DeleteTimeout(ev.Instance.Metadata) {
					t.Fatalf("expired %v after its last beat: %+v", elapsed, ev.Instance)
				}
			}
		}
		do := func(cmd naming.Command) {
			switch c := cmd.(type) {
			case naming.Register:
				if c.Instance.Ephemeral {
					lastBeat[id{c.Instance.Addr(), c.Instance.Client != nil}] = w.now
				}
			case naming.Beat:
				lastBeat[id{c.Addr, false}] = w.now
			}
			check(w.step(cmd))
			if c, ok := cmd.(naming.Beat); ok {
				if v := w.view(); v != nil {
					for _, in := range v.Instances {
						if in.Addr() == c.Addr && in.Ephemeral && in.Client == nil && !in.Healthy {
							t.Fatalf("unhealthy after a beat: %+v", in)
						}
					}
				}
			}
		}
		randomRun(t, FixedClusterAddrs(), do, func(d time.Duration) {
			w.advance(d, check)
			v := w.view()
			if v == nil {
				return
			}
			for _, in := range v.Instances {
				elapsed := w.now.Since(lastBeat[id{in.Addr(), in.Client != nil}])
				if in.Client != nil {
					if !processAlive(in.Client.Node) && elapsed >= naming.ConnectionGrace {
						t.Fatalf("still listed %v after it was registered over a dead connection: %+v", elapsed, in)
					}
					continue
				}
				if !in.Ephemeral || skipsBeatCheck(v, in) {
					continue
				}
				if elapsed >= naming.DeleteTimeout(in.Metadata) || in.Healthy && elapsed >= naming.BeatTimeout(in.Metadata) {
					t.Fatalf("still listed (healthy: %v) %v after its last beat: %+v", in.Healthy, elapsed, in)
				}
			}
		})
	})
}

func skipsBeatCheck(v *naming.View, in *naming.Instance) bool {
	s, ok := in.Metadata.Get(naming.MetaClientBeat)
	if !ok && v.Meta != nil {
		s, _ = v.Meta.Metadata.Get(naming.MetaClientBeat)
	}
	return s == "true"
}

// A state that syncs with a view has the same view. An instance whose registration is unchanged
// keeps its clock; any other gets a full timeout, or half of one if it is unhealthy.
func TestSync(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w, synced := newWorld(m), New(m, testKey)
		randomRun(t, Addrs(), func(c naming.Command) { w.step(c) }, func(d time.Duration) {
			w.advance(d, func(naming.Effects) {})
			type registration struct {
				naming.Addr
				ephemeral  bool
				version    naming.Version
				healthTime uint64
			}
			registrationOf := func(in *naming.Instance) registration {
				return registration{in.Addr(), in.Ephemeral, in.Version, in.HealthTime}
			}
			last := map[registration]naming.Instant{}
			for _, in := range synced.Instances() {
				if in.Ephemeral {
					last[registrationOf(in)] = in.Clock.TimeoutStart()
				}
			}
			w.now++ // makes this reset distinguishable from earlier ones
			want := withoutClocks(w.view())
			synced.Sync(w.now, want)
			if want == nil {
				if synced.Exists() {
					t.Fatal("the service still exists")
				}
				return
			}
			if got := synced.View(); !sameView(got, want) {
				t.Fatalf("view is %s, want %s", describe(got), describe(want))
			}
			if due, ok := synced.Deadline(); !ok || due > w.now {
				t.Fatalf("no tick is due: deadline %v, %v", due, ok)
			}
			for _, in := range synced.Instances() {
				if !in.Ephemeral {
					continue
				}
				reset := w.now
				if !in.Healthy && in.Client == nil {
					reset = w.now.Add(-naming.DeleteTimeout(in.Metadata) / 2)
				}
				kept, known := last[registrationOf(in)]
				if got := in.Clock.TimeoutStart(); known && got != kept || !known && got != max(0, reset) {
					t.Fatalf("timeout start is %v for %+v; it was %v, and the time is %v", got, in, kept, w.now)
				}
			}
		})
	})
}

// withoutClocks returns a view as another node receives it: without heartbeat clocks.
func withoutClocks(v *naming.View) *naming.View {
	if v == nil {
		return nil
	}
	all := slices.Clone(v.All())
	for i, in := range all {
		copied := *in
		copied.Clock = nil
		all[i] = &copied
	}
	v.SetInstances(all)
	return v
}

// Eventually nothing is left of removed instances and empty services.
func TestEverythingExpires(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w := newWorld(m)
		randomRun(t, Addrs(), func(c naming.Command) { w.step(c) }, func(d time.Duration) { w.advance(d, func(naming.Effects) {}) })
		w.advance(10*time.Minute, func(naming.Effects) {})
		v := w.view()
		if v == nil {
			return
		}
		if len(v.Instances) == 0 && v.Meta == nil {
			t.Fatal("an empty service has not expired")
		}
		for _, in := range v.Instances {
			if in.Client != nil && processAlive(in.Client.Node) {
				continue
			}
			if in.Ephemeral && (in.Client != nil || !skipsBeatCheck(v, in)) {
				t.Fatalf("not expired: %+v", in)
			}
		}
		for addr := range v.Overrides {
			if !slices.ContainsFunc(v.Instances, func(in *naming.Instance) bool { return in.Addr() == addr }) {
				t.Fatalf("orphaned override: %+v in %s", addr, describe(v))
			}
		}
	})
}
