//go:build ci || full

package system

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/bench"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// load runs l against a server and returns the outcome. It fails the test if a request fails.
func load(t testing.TB, addr string, l bench.Load) bench.Outcome {
	t.Helper()
	l.Addr, l.Connections = addr, 32
	o, err := l.Run(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if o.Errors > 0 {
		t.Fatalf("%d of %d requests failed, the first with: %v", o.Errors, o.Requests, o.FirstError)
	}
	return o
}

// cpuTime returns a server's CPU time in seconds. Unlike wall time, it does not depend on the
// machine's load.
func (c *client) cpuTime() float64 {
	c.t.Helper()
	const name = "\nprocess_cpu_seconds_total "
	_, after, _ := strings.Cut(c.must(http.MethodGet, "/nacos/actuator/prometheus", nil), name)
	var used float64
	if _, err := fmt.Sscan(after, &used); err != nil {
		c.t.Fatalf("the metrics lack%s: %v", name, err)
	}
	return used
}

// Each registration creates a new service. The last ones cost about as much CPU time as the first.
func TestNewServicesDoNotSlowDown(t *testing.T) {
	tier.Full(t)
	server := proctest.Start(t, t.TempDir())
	c := newClient(t, server.Addr)
	all := bench.Fleet{Services: 100_000, Instances: 1, Prefix: "new", LongTTL: true}
	tenth := all.Size() / 10
	used := []float64{c.cpuTime()}
	for step := range 10 {
		load(t, server.Addr, bench.Load{Count: tenth, Request: func(i int) []byte { return all.Register(step*tenth + i) }})
		used = append(used, c.cpuTime())
	}
	t.Logf("seconds of CPU time after each tenth of %d new services: %.2f", all.Size(), used)
	if first, last := used[2]-used[0], used[10]-used[8]; last > 2*first {
		t.Errorf("the first fifth took %.2f s of CPU time, the last fifth %.2f s", first, last)
	}
}

// Instances whose heartbeats stop together all turn unhealthy and expire, while other instances
// keep registering.
func TestMassExpiry(t *testing.T) {
	tier.Full(t)
	server := proctest.Start(t, t.TempDir())
	fleet := bench.Fleet{Services: 10_000, Instances: 10, Prefix: "silent"}
	// These timeouts leave time to register all instances before the first turns unhealthy.
	overrides := url.QueryEscape(`{"preserved.heart.beat.timeout":"20000","preserved.ip.delete.timeout":"30000"}`)
	request := func(i int) []byte {
		return []byte(strings.Replace(string(fleet.Register(i)), "metadata=%7B%7D", "metadata="+overrides, 1))
	}
	// The metadata makes the body longer, so update Content-Length.
	withLength := func(i int) []byte {
		head, body, _ := strings.Cut(string(request(i)), "\r\n\r\n")
		at := strings.LastIndex(head, "Content-Length:")
		return []byte(head[:at] + "Content-Length: " + itoa(len(body)) + "\r\n\r\n" + body)
	}
	others := bench.Fleet{Services: 1_000_000, Instances: 1, Prefix: "others"}
	n := 0
	register := func() { // load fails the test if one is not acknowledged
		load(t, server.Addr, bench.Load{Count: 100, Request: func(i int) []byte { return others.Register(n + i) }})
		n += 100
	}
	begin := time.Now()
	load(t, server.Addr, bench.Load{Count: fleet.Size(), Request: withLength})
	registered := time.Now()
	t.Logf("registered %d instances in %v", fleet.Size(), registered.Sub(begin))
	c := newClient(t, server.Addr)
	instances := func() int {
		var m struct{ InstanceCount int }
		body := c.must(http.MethodGet, "/nacos/v1/ns/operator/metrics", url.Values{"onlyStatus": {"false"}})
		if err := json.Unmarshal([]byte(body), &m); err != nil {
			t.Fatal(err)
		}
		return m.InstanceCount
	}
	// The total includes the other instances, which last 30 s, so sample the expiring services
	// instead.
	sample := func() (healthy, all int) {
		for s := 0; s < fleet.Services; s += fleet.Services / 20 {
			for _, h := range c.list(fleet.Name(s)) {
				all++
				if h.Healthy {
					healthy++
				}
			}
		}
		return
	}
	proctest.Eventually(t, proctest.Timeout, "all unhealthy", func() bool {
		register()
		healthy, all := sample()
		return all == 0 || healthy == 0
	})
	t.Logf("all unhealthy %v after the last registration; %d instances", time.Since(registered), instances())
	proctest.Eventually(t, proctest.Timeout, "all gone", func() bool {
		register()
		_, all := sample()
		return all == 0
	})
	t.Logf("all gone %v after the last registration; %d instances", time.Since(registered), instances())
}

func itoa(n int) string { return string(fasthttp.AppendUint(nil, n)) }
