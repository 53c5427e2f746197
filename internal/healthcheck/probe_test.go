package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

// advance advances virtual time in a synctest bubble.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// firstCheckBy is the latest time at which an instance gets its first check.
const firstCheckBy = 7*time.Second + 2*timerResolution

func TestFirstCheckAndInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		w.publish(view(nil, persistent("10.0.0.1", true)))
		advance(firstCheckDelay - timerResolution)
		if d, _ := w.drain(); len(d) != 0 {
			t.Errorf("checked before 2 s: %v", d)
		}
		advance(firstCheckBy - firstCheckDelay)
		d, _ := w.drain()
		if len(d) == 0 || d[0] != "10.0.0.1:80" {
			t.Fatalf("not checked within 7 s: %v", d)
		}
		advance(30 * time.Second) // instant responses bring the interval down to the minimum
		w.drain()
		advance(10 * time.Second)
		if d, r := w.drain(); len(d) < 9 || len(d) > 11 || len(r) != 0 {
			t.Errorf("%d checks in 10 s at an interval of 1 s, reports %v", len(d), r)
		}
		if s := w.Stats(); s.Services != 1 || s.Instances != 1 || s.TCP < 10 || s.HTTP != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// It takes checkTimes consecutive timeouts or successes to change the health, but only one refused
// connection.
func TestHealthThresholds(t *testing.T) {
	for _, c := range []struct {
		name          string
		dialFn        func(context.Context, string) (net.Conn, error)
		times, checks int
	}{
		{"timeout", hangs, 3, 3},
		{"timeout, checkTimes 6", hangs, 6, 6},
		{"error", fails(errors.New("no route to host")), 3, 3},
		{"refused", fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}), 3, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				switches := *naming.DefaultSwitches()
				switches.CheckTimes = c.times
				w.switches.Store(&switches)
				w.dialFn = c.dialFn
				w.publish(view(nil, persistent("10.0.0.1", true)))
				await := func(healthy bool, checks int) {
					t.Helper()
					n := 0
					for range 10000 {
						advance(timerResolution)
						d, r := w.drain()
						n += len(d)
						if len(r) == 0 {
							continue
						}
						want := naming.SetHealth{Addr: persistent("10.0.0.1", true).Addr(), Healthy: healthy, Probe: true}
						if len(r) != 1 || r[0] != want || n != checks {
							t.Fatalf("after %d checks %+v, want after %d %+v", n, r, checks, want)
						}
						return
					}
					t.Fatalf("no report after %d checks", n)
				}
				await(false, c.checks)
				advance(time.Minute)
				if _, r := w.drain(); len(r) != 0 {
					t.Errorf("reported again: %v", r)
				}
				w.set(func() { w.dialFn = accept })
				await(true, c.times)
			})
		})
	}
}

// Only consecutive failures count.
func TestStreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		n := 0
		w.dialFn = func(context.Context, string) (net.Conn, error) {
			n++
			if n%3 == 0 {
				return eofConn{}, nil
			}
			return nil, errors.New("reset")
		}
		w.publish(view(nil, persistent("10.0.0.1", true)))
		advance(5 * time.Minute)
		if d, r := w.drain(); len(d) < 30 || len(r) != 0 {
			t.Errorf("%d checks, reports %v", len(d), r)
		}
	})
}

// Local errors do not affect the health.
func TestLocalErrors(t *testing.T) {
	for _, err := range []error{syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, Config{})
			w.dialFn = fails(&net.OpError{Op: "dial", Err: err})
			w.publish(view(nil, persistent("10.0.0.1", true), persistent("10.0.0.2", false)))
			advance(5 * time.Minute)
			if d, r := w.drain(); len(d) < 30 || len(r) != 0 {
				t.Errorf("%v: %d checks, reports %v", err, len(d), r)
			}
		})
	}
}

func TestFailedReportIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		w.dialFn = fails(syscall.ECONNREFUSED)
		w.reportErr = errors.New("the owner is moving")
		w.publish(view(nil, persistent("10.0.0.1", true)))
		advance(30 * time.Second)
		d, r := w.drain()
		if len(r) < 3 || len(r) != len(d) {
			t.Errorf("%d checks, %d reports", len(d), len(r))
		}
		w.set(func() { w.reportErr = nil })
		advance(10 * time.Second)
		if _, r := w.drain(); len(r) != 1 {
			t.Errorf("reports after the owner is back: %v", r)
		}
	})
}

func TestSwitchedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		w.dialFn = fails(syscall.ECONNREFUSED)
		off := *naming.DefaultSwitches()
		off.HealthCheckEnabled = false
		w.switches.Store(&off)
		w.publish(view(nil, persistent("10.0.0.1", true)))
		advance(time.Minute)
		if d, r := w.drain(); len(d)+len(r) != 0 {
			t.Errorf("switched off: %v %v", d, r)
		}
		if _, _, wait := w.next(); wait != idleWait {
			t.Errorf("switched off, but a check is due in %v", wait)
		}
		whitelisted := off
		whitelisted.HealthCheckWhiteList = []string{"DEFAULT_GROUP@@s"}
		w.switches.Store(&whitelisted)
		w.Retune()
		advance(firstCheckBy)
		if _, r := w.drain(); len(r) != 1 {
			t.Errorf("on the whitelist: %v", r)
		}
	})
}

// A result is not reported if checks were disabled while it ran.
func TestSwitchedOffDuringCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		off := *naming.DefaultSwitches()
		off.HealthCheckEnabled = false
		w.dialFn = func(context.Context, string) (net.Conn, error) {
			w.switches.Store(&off)
			return nil, syscall.ECONNREFUSED
		}
		w.publish(view(nil, persistent("10.0.0.1", true)))
		advance(time.Minute)
		if d, r := w.drain(); len(d) != 1 || len(r) != 0 {
			t.Errorf("%v %v", d, r)
		}
	})
}

func TestWhatIsWatched(t *testing.T) {
	ephemeral, disabled := persistent("10.0.0.2", true), persistent("10.0.0.3", true)
	ephemeral.Ephemeral, disabled.Enabled = true, false
	other := persistent("10.0.0.4", true)
	other.Cluster = "other"
	all := []*naming.Instance{persistent("10.0.0.1", true), ephemeral, disabled, other}
	for _, c := range []struct {
		name string
		meta *naming.ServiceMeta
		want []string
	}{
		{"without metadata", nil, []string{"10.0.0.1:80", "10.0.0.3:80", "10.0.0.4:80"}},
		{"metadata without clusters", &naming.ServiceMeta{}, []string{"10.0.0.1:80", "10.0.0.3:80", "10.0.0.4:80"}},
		{"TCP", withChecker(naming.HealthChecker{Type: "TCP"}), []string{"10.0.0.1:80", "10.0.0.3:80", "10.0.0.4:80"}},
		{"NONE", withChecker(naming.HealthChecker{Type: "NONE"}), []string{"10.0.0.4:80"}},
		{"unknown", withChecker(naming.HealthChecker{Type: "DNS"}), []string{"10.0.0.4:80"}},
		{"MYSQL", withChecker(naming.HealthChecker{Type: "MYSQL", Command: "select 1"}), []string{"10.0.0.1:80", "10.0.0.3:80", "10.0.0.4:80"}},
		{"check port", &naming.ServiceMeta{Clusters: []naming.ClusterMeta{{Name: "DEFAULT", CheckPort: 8081}, {Name: "other", CheckPort: 0}}}, []string{"10.0.0.1:8081", "10.0.0.3:8081"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				w.publish(view(c.meta, all...))
				advance(firstCheckBy)
				d, _ := w.drain()
				slices.Sort(d)
				d = slices.Compact(d)
				if !slices.Equal(d, c.want) {
					t.Errorf("checked %v, want %v", d, c.want)
				}
			})
		})
	}
	t.Run("nothing", func(t *testing.T) {
		w := start(t, Config{})
		w.Watch(view(nil, ephemeral, disabled))
		w.Watch(view(withChecker(naming.HealthChecker{Type: "NONE"}), persistent("10.0.0.1", true)))
		if s := w.Stats(); s != (Stats{}) {
			t.Errorf("%+v", s)
		}
	})
}

// A view replaces the previous one. Instances in both keep their schedule.
func TestViewsReplaceEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		check := func(want ...string) {
			t.Helper()
			advance(500 * time.Millisecond) // let checks in progress finish
			w.drain()
			advance(firstCheckBy)
			d, _ := w.drain()
			slices.Sort(d)
			d = slices.Compact(d)
			if !slices.Equal(d, want) {
				t.Errorf("checked %v, want %v", d, want)
			}
			if s := w.Stats(); s.Instances != len(want) || w.due.Len() != len(want) {
				t.Errorf("%+v, %d in the queue, want %d", s, w.due.Len(), len(want))
			}
		}
		a, b, c, e := persistent("10.0.0.1", true), persistent("10.0.0.2", true), persistent("10.0.0.3", true), persistent("10.0.0.4", true)
		w.publish(view(nil, a, c))
		check("10.0.0.1:80", "10.0.0.3:80")
		kept := w.services[key].targets[1]
		w.publish(view(nil, b, c, e))
		if w.services[key].targets[1] != kept {
			t.Error("an unchanged instance lost its state")
		}
		check("10.0.0.2:80", "10.0.0.3:80", "10.0.0.4:80")
		w.publish(view(nil, a))
		check("10.0.0.1:80")
		w.publish(view(nil))
		check()
		w.publish(view(nil, a, b))
		check("10.0.0.1:80", "10.0.0.2:80")
		w.Forget(key)
		w.Forget(key)
		check()
	})
}

// A result is not reported if the target changed during the check.
func TestChangeDuringCheck(t *testing.T) {
	fixed := &naming.ServiceMeta{Clusters: []naming.ClusterMeta{{Name: "DEFAULT", CheckPort: 8081}}}
	for _, c := range []struct {
		name   string
		change func(w *rig)
	}{
		{"forgotten", func(w *rig) { w.Forget(key) }},
		{"gone", func(w *rig) { w.publish(view(nil, persistent("10.0.0.9", false))) }},
		{"other port", func(w *rig) { w.publish(view(fixed, persistent("10.0.0.1", true))) }},
		{"stopped", func(w *rig) { w.cancel() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				dialing, release := make(chan bool, 1), make(chan bool)
				w.dialFn = func(context.Context, string) (net.Conn, error) {
					select {
					case dialing <- true:
						<-release
						return nil, syscall.ECONNREFUSED
					default:
						return eofConn{}, nil
					}
				}
				w.publish(view(nil, persistent("10.0.0.1", true)))
				advance(firstCheckBy)
				c.change(w)
				close(release)
				synctest.Wait()
				advance(time.Second)
				if _, r := w.drain(); len(r) != 0 {
					t.Errorf("reported %v", r)
				}
				w.Prober.mu.Lock()
				defer w.Prober.mu.Unlock()
				if n := w.due.Len(); n > w.targets {
					t.Errorf("%d are queued, %d are watched", n, w.targets)
				}
			})
		})
	}
}

// The failure streak is reset when the health in the view or the kind of check changes.
func TestStreakEndsWithView(t *testing.T) {
	meta := &naming.ServiceMeta{Clusters: []naming.ClusterMeta{{Name: "DEFAULT", CheckPort: 8081}}}
	for _, c := range []struct {
		name string
		then *naming.View
		want bool // a third failure is enough
	}{
		{"same", view(nil, persistent("10.0.0.1", true)), true},
		{"health", view(nil, persistent("10.0.0.1", false)), false},
		{"check", view(meta, persistent("10.0.0.1", true)), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := start(t, Config{})
			w.Watch(view(nil, persistent("10.0.0.1", true)))
			g := w.services[key].targets[0]
			fail := func() bool {
				_, changed := w.record(g, g.plan, outcome{result: failed}, naming.DefaultSwitches())
				return changed
			}
			for range 2 {
				if fail() {
					t.Fatal("changed too early")
				}
			}
			w.Watch(c.then)
			w.Watch(view(c.then.Meta, persistent("10.0.0.1", true)))
			if got := fail(); got != c.want {
				t.Errorf("changed: %v", got)
			}
		})
	}
}

// Checks how results change the interval: refused connections pull it toward the maximum, timeouts
// and busy responses only toward twice its length.
func TestIntervals(t *testing.T) {
	for _, c := range []struct {
		name   string
		dialFn func(context.Context, string) (net.Conn, error)
		want   time.Duration // starting from 2 s, with factor 0.75
	}{
		{"instant response", accept, 1500 * time.Millisecond},
		{"timeout", hangs, 2500 * time.Millisecond},
		{"refused", fails(syscall.ECONNREFUSED), 2750 * time.Millisecond},
		{"local error", fails(syscall.EMFILE), 2750 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				w.dialFn = c.dialFn
				w.publish(view(nil, persistent("10.0.0.1", true)))
				w.Prober.mu.Lock()
				g := w.due.first()
				w.due.remove(g)
				g.interval = 2 * time.Second
				w.Prober.mu.Unlock()
				w.check(g)
				if g.interval != c.want || g.due != time.Since(w.started)+c.want || g.ticket == 0 {
					t.Errorf("interval %v, due in %v; want %v", g.interval, g.due-time.Since(w.started), c.want)
				}
			})
		})
	}
}

// Concurrency is limited however many checks are due.
func TestConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{Concurrency: 3})
		var running, peak atomic.Int64
		w.dialFn = func(ctx context.Context, a string) (net.Conn, error) {
			peak.Store(max(peak.Load(), running.Add(1)))
			defer running.Add(-1)
			return hangs(ctx, a)
		}
		var in []*naming.Instance
		for i := range 100 {
			in = append(in, persistent(fmt.Sprintf("10.0.0.%03d", i), true))
		}
		w.publish(view(nil, in...))
		advance(5 * time.Minute)
		if peak.Load() != 3 {
			t.Errorf("%d checks at once", peak.Load())
		}
		if _, r := w.drain(); len(r) != 100 {
			t.Errorf("%d reports", len(r))
		}
	})
}

// Above the rate limit intervals grow, up to the maximum.
func TestRate(t *testing.T) {
	for _, c := range []struct{ rate, perMinute int }{{1000, 60}, {50, 30}, {1, 12}} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, Config{Rate: c.rate})
			var in []*naming.Instance
			for i := range 100 {
				in = append(in, persistent(fmt.Sprintf("10.0.0.%03d", i), true))
			}
			w.publish(view(nil, in...))
			advance(time.Minute)
			w.drain()
			advance(time.Minute)
			d, _ := w.drain()
			if got, want := len(d), 100*c.perMinute; got < want*9/10 || got > want*11/10 {
				t.Errorf("rate %d: %d checks a minute, want about %d", c.rate, got, want)
			}
		})
	}
}

// Stop does not wait for responses, and no checks run after it.
func TestStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{Concurrency: 1})
		w.dialFn = hangs
		w.publish(view(nil, persistent("10.0.0.1", true), persistent("10.0.0.2", true)))
		for w.Stats().TCP == 0 {
			advance(timerResolution)
		}
		begin := time.Now()
		w.Stop()
		if took := time.Since(begin); took != 0 {
			t.Errorf("stopped after %v", took)
		}
		w.drain()
		w.Watch(view(nil, persistent("10.0.0.3", true)))
		advance(time.Minute)
		if d, r := w.drain(); len(d)+len(r) != 0 {
			t.Errorf("after Stop: %v %v", d, r)
		}
		if s := w.Stats(); s.Instances != 2 {
			t.Errorf("watched after Stop: %+v", s)
		}
		w.Stop()
	})
}

func TestAdapt(t *testing.T) {
	tcp, http, mysql := naming.DefaultSwitches().TCPHealthParams, naming.DefaultSwitches().HTTPHealthParams, naming.DefaultSwitches().MySQLHealthParams
	for _, c := range []struct {
		interval, took time.Duration
		params         naming.HealthParams
		want           time.Duration
	}{
		{4 * time.Second, 0, tcp, 3 * time.Second},
		{1 * time.Second, 0, tcp, 1 * time.Second},
		{4 * time.Second, 8 * time.Second, tcp, 5 * time.Second},
		{4 * time.Second, 100 * time.Second, tcp, 5 * time.Second},
		{7 * time.Second, 5 * time.Second, tcp, 5 * time.Second},
		{2 * time.Second, time.Second, http, 1850 * time.Millisecond},
		{500 * time.Millisecond, time.Millisecond, http, 500 * time.Millisecond},
		{2 * time.Second, 4 * time.Second, mysql, 2700 * time.Millisecond},
		{7 * time.Second, 3 * time.Second, mysql, 3 * time.Second},
		{time.Second, 0, mysql, 2 * time.Second},
		{time.Second, 0, naming.HealthParams{}, minInterval},
	} {
		g := &target{interval: c.interval}
		g.adapt(c.took, c.params)
		if (g.interval - c.want).Abs() > time.Millisecond {
			t.Errorf("%v, took %v: %v, want %v", c.interval, c.took, g.interval, c.want)
		}
	}
}

// For any switch values the interval stays between minInterval and a day.
func TestAdaptBounds(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		params := naming.HealthParams{Max: rapid.Int().Draw(t, "max"), Min: rapid.Int().Draw(t, "min"), Factor: rapid.Float64().Draw(t, "factor")}
		took := time.Duration(rapid.Int64Min(0).Draw(t, "took"))
		g := &target{interval: time.Duration(rapid.Int64Range(int64(minInterval), int64(24*time.Hour)).Draw(t, "interval"))}
		g.adapt(took, params)
		if g.interval < minInterval || g.interval > 24*time.Hour {
			t.Errorf("%v", g.interval)
		}
		if lo, peak := millis(params.Min), millis(params.Max); lo >= minInterval && lo <= peak && (g.interval < lo || g.interval > peak) {
			t.Errorf("%v is not between %v and %v", g.interval, lo, peak)
		}
	})
}

// New interval bounds take effect immediately, for every kind of check.
func TestRetune(t *testing.T) {
	for _, c := range []struct {
		kind   string
		params func(*naming.Switches) *naming.HealthParams
	}{
		{"TCP", func(s *naming.Switches) *naming.HealthParams { return &s.TCPHealthParams }},
		{"HTTP", func(s *naming.Switches) *naming.HealthParams { return &s.HTTPHealthParams }},
		{"MYSQL", func(s *naming.Switches) *naming.HealthParams { return &s.MySQLHealthParams }},
	} {
		t.Run(c.kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				set := func(p naming.HealthParams) {
					changed := *w.switches.Load()
					*c.params(&changed) = p
					w.switches.Store(&changed)
					w.Retune()
				}
				count := func(d time.Duration) int {
					advance(d)
					dialed, _ := w.drain()
					return len(dialed)
				}
				set(naming.HealthParams{Max: 600_000, Min: 600_000, Factor: 0.5})
				var in []*naming.Instance
				for i := range 50 {
					in = append(in, persistent(fmt.Sprintf("10.0.0.%03d", i), false))
				}
				w.publish(view(withChecker(naming.HealthChecker{Type: c.kind, Path: "/", Command: "select 1"}), in...))
				if n := count(time.Minute); n == 0 || n > 200 {
					t.Errorf("%d checks in the first minute", n)
				}
				count(20 * time.Minute)
				if n := count(20 * time.Minute); n != 100 {
					t.Errorf("%d checks in two intervals of ten minutes, want 100", n)
				}
				w.switches.Store(w.switches.Load())
				w.Retune() // nothing changed
				if n := count(time.Second); n > 25 {
					t.Errorf("%d checks at once", n)
				}
				set(naming.HealthParams{Max: 3000, Min: 3000, Factor: 0.5})
				if n := count(3 * time.Second); n < 45 || n > 105 {
					t.Errorf("%d checks in the first 3 s, want 50", n)
				}
				if n := count(30 * time.Second); n < 450 || n > 550 {
					t.Errorf("%d checks in 30 s, want 500", n)
				}
				set(naming.HealthParams{Max: 60_000, Min: 60_000, Factor: 0.5})
				count(time.Minute)
				if n := count(2 * time.Minute); n < 95 || n > 105 {
					t.Errorf("%d checks in two minutes, want 100", n)
				}
			})
		})
	}
}
