package bench

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/test/harness/simnet"
)

const (
	testInterval = 200 * time.Millisecond // short, because the generator wakes every millisecond
	victim       = "10.0.0.7"
)

// atBeat returns an interceptor for the victim's fourth light heartbeat, when its service has
// settled.
func atBeat(f func(w http.ResponseWriter, service string) bool) func(int, http.ResponseWriter, *http.Request) bool {
	beats := 0
	return func(_ int, w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || r.FormValue("ip") != victim {
			return false
		}
		beats++
		return beats == 4 && f(w, r.FormValue("serviceName"))
	}
}

// flicker makes the second node push a changed list, and the right one at once.
func flicker(change func(health map[string]bool)) func(*fakeCluster) {
	return func(c *fakeCluster) {
		c.intercept = atBeat(func(_ http.ResponseWriter, service string) bool {
			health := maps.Clone(c.services[service])
			change(health)
			c.push(1, service, health)
			c.push(1, service, c.services[service])
			return false
		})
	}
}

func rejectBeats(nodes int) func(*fakeCluster) {
	return func(c *fakeCluster) {
		c.intercept = func(node int, w http.ResponseWriter, r *http.Request) bool {
			reject := node < nodes && r.Method == http.MethodPut
			if reject {
				http.Error(w, "busy", http.StatusServiceUnavailable)
			}
			return reject
		}
	}
}

func TestHeartbeatVerdicts(t *testing.T) {
	const instances = 25
	for _, tt := range []struct {
		name  string
		fault func(*fakeCluster)
		want  string // matches the output, followed by the exit code and the error
		again int    // repeated registrations
	}{
		{"no fault", func(*fakeCluster) {}, `0 retried\n.*CPU and memory unavailable.* 0 wrongly unhealthy, 0 wrongly removed\nheld 25 .*exit 0`, 0},
		{"one node rejects heartbeats", rejectBeats(1), `0 failed, 0 skipped, [1-9]\d* retried.*exit 0`, 0},
		{"all nodes reject heartbeats", rejectBeats(2), `exit 1: the server did not keep up: \d+ heartbeats failed.*busy`, 0},
		{"briefly unhealthy", flicker(func(h map[string]bool) { h[victim] = false }), `exit 1: 1 instances were wrongly unhealthy and 0 .*10.0.0.7.*a push`, 0},
		{"briefly missing", flicker(func(h map[string]bool) { delete(h, victim) }), `exit 1: 0 instances were wrongly unhealthy and 1 .*10.0.0.7.*a push`, 0},
		{"a change that a push hides", flicker(func(map[string]bool) {}), `exit 3: .*pushed unchanged`, 0},
		{"unhealthy without a push", func(c *fakeCluster) {
			c.intercept = atBeat(func(_ http.ResponseWriter, service string) bool { c.services[service][victim] = false; return false })
		}, `exit 1: 1 instances were wrongly unhealthy and 0 .*a query`, 0},
		{"unknown at a heartbeat", func(c *fakeCluster) {
			c.intercept = atBeat(func(w http.ResponseWriter, _ string) bool {
				fmt.Fprint(w, `{"clientBeatInterval": 5000, "code": 20404}`)
				return true
			})
		}, `exit 1: 0 instances were wrongly unhealthy and 1 .*its heartbeat`, 1},
		{"a slow response", func(c *fakeCluster) {
			c.intercept = atBeat(func(http.ResponseWriter, string) bool {
				c.mu.Unlock()
				defer c.mu.Lock()
				time.Sleep(2 * testInterval)
				return false
			})
		}, `exit 1: the server did not keep up: \d+ heartbeats had no response`, 0},
		{"no pushes", func(c *fakeCluster) { c.mute = true }, `exit 3: .*not pushed over UDP`, 0},
		{"no timeouts", func(c *fakeCluster) { c.immortal = true }, `exit 3: .*without heartbeats stayed healthy`, 0},
	} {
		test := func(t *testing.T) {
			sim := simnet.New(1)
			servers := sim.Boot("servers")
			c := newFakeCluster(t, servers.Network(), servers.IP())
			ctx := generateFrom(t, sim.Boot("generator"))
			c.mu.Lock()
			tt.fault(c)
			c.mu.Unlock()
			b := heartbeatBench{
				Options:    Options{Servers: []string{strings.Join(c.addrs, ",")}, Instances: instances, Connections: 4, Time: 6 * testInterval},
				perService: 10, interval: testInterval,
			}
			var out strings.Builder
			err := b.onTarget(ctx, &out, io.Discard, func(ctx context.Context, s target) error { return b.run(ctx, s, &out, io.Discard) })
			fmt.Fprintf(&out, "exit %d: %v", ExitCode(err), err)
			if !regexp.MustCompile("(?s)" + tt.want).MatchString(out.String()) {
				t.Fatalf("want %s:\n%s", tt.want, &out)
			}
			if left := c.left(); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			const probes = 2
			if got := c.requests["POST /ns/instance"] - probes - instances; got != tt.again {
				t.Errorf("%d repeated registrations, want %d", got, tt.again)
			}
			if full := c.requests["full"]; full > instances+tt.again {
				t.Errorf("%d full heartbeats, but only the first of an instance should be", full)
			}
		}
		t.Run(tt.name, func(t *testing.T) { synctest.Test(t, test) })
	}
}

// A heartbeat is skipped through the server's fault only if the generator had time to spare.
func TestWhoIsBehind(t *testing.T) {
	b := beatClients{
		interval: beatInterval, idleAt: make([]time.Duration, 1), clients: []beatClient{{pending: true, registered: true}},
	}
	for tick, idle := range []time.Duration{beatInterval / 2, beatInterval / 100, 0} {
		b.idle += idle
		b.schedule(tick, time.Now())
	}
	if b.stats.late != 1 || b.stats.behind != 2 {
		t.Errorf("%d late, %d behind", b.stats.late, b.stats.behind)
	}
}

// A generator that fell behind causes neither a success nor a failure of the server.
func TestGeneratorBehindIsInconclusive(t *testing.T) {
	b, now := heartbeatBench{interval: beatInterval}, time.Now()
	behind := beatStats{behind: 1, behindSince: now}
	wrongAt := func(d time.Duration) tally { return tally{unhealthy: 1, first: "one", firstAt: now.Add(d)} }
	for name, tt := range map[string]struct {
		tally
		steady beatStats
		want   int
	}{
		"none wrong":               {tally{}, behind, 3},
		"wrong afterwards":         {wrongAt(15 * time.Second), beatStats{}, 3},
		"wrong before":             {wrongAt(-time.Second), behind, 1},
		"only while it registered": {tally{}, beatStats{}, 0},
	} {
		if err := b.verdict(tt.tally, behind, tt.steady, nil); ExitCode(err) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRamp(t *testing.T) {
	wrong := &wrongInstancesError{}
	for _, tt := range []struct {
		steps []error
		want  string
	}{
		{[]error{nil, nil, wrong}, `capacity: 150 instances; 230 were too many\n\[100 150 230\] exit 0`},
		{[]error{nil, errTooSlow, nil, wrong}, `capacity: 100 instances; 150 were too many\n\[100 150 230 350\] exit 0`},
		{[]error{nil, errInconclusive}, `^100 instances were held; .*\n.* exit 3`},
		{[]error{errTooSlow}, `^\[100\] exit 1`},
		{[]error{wrong}, `^\[100\] exit 1`},
	} {
		b := heartbeatBench{Options: Options{Instances: 95}, perService: 10}
		var out strings.Builder
		var counts []int
		err := b.rampUp(&out, func(count int) error { counts = append(counts, count); return tt.steps[len(counts)-1] })
		if got := fmt.Sprintf("%s%v exit %d", &out, counts, ExitCode(err)); !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%v: %q", tt.steps, got)
		}
	}
}

func TestPause(t *testing.T) {
	for want, beats := range map[string]int{ // that the victim needs to recover
		`1 seen unhealthy, 0 seen removed.*all healthy 0\.[4-6] s after.*exit 0`: 3,
		`exit 1: .*1 services still had unhealthy`:                               100,
	} {
		synctest.Test(t, func(t *testing.T) {
			sim := simnet.New(1)
			servers := sim.Boot("servers")
			c := newFakeCluster(t, servers.Network(), servers.IP())
			ctx := generateFrom(t, sim.Boot("generator"))
			var last time.Time
			c.mu.Lock()
			c.intercept = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
				if r.Method != http.MethodPut || !strings.Contains(r.FormValue("ip")+r.FormValue("beat"), victim) {
					return false
				}
				service := r.FormValue("serviceName")
				health := c.services[service]
				if paused := !last.IsZero() && time.Since(last) > 3*testInterval; paused || !health[victim] {
					beats--
					health[victim] = beats == 0
					c.push(1, service, health)
				}
				last = time.Now()
				return false
			}
			c.mu.Unlock()
			b := heartbeatBench{
				Options:    Options{Servers: []string{strings.Join(c.addrs, ",")}, Instances: 25, Connections: 4, Time: 6 * testInterval},
				perService: 10, interval: testInterval, pause: 4 * testInterval,
			}
			var out strings.Builder
			err := b.onTarget(ctx, &out, io.Discard, func(ctx context.Context, s target) error { return b.run(ctx, s, &out, io.Discard) })
			fmt.Fprintf(&out, "exit %d: %v", ExitCode(err), err)
			if !regexp.MustCompile("(?s)" + want).MatchString(out.String()) {
				t.Errorf("want %s:\n%s", want, &out)
			}
		})
	}
}
