package bench

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// target is a server under test.
type target struct {
	name, addr string
	pid        int    // 0 if unknown
	home       string // empty unless the benchmark started it
}

// servers parses the --server and --pid options.
func (o Options) servers() ([]target, error) {
	if len(o.PIDs) > len(o.Servers) {
		return nil, fmt.Errorf("--pid was given %d times for %d servers: give the address of each with --server", len(o.PIDs), len(o.Servers))
	}
	list := make([]target, len(o.Servers))
	for i, s := range o.Servers {
		name, addr, named := strings.Cut(s, "=")
		if !named {
			name, addr = s, s
			if len(list) == 1 {
				name = "server"
			}
		}
		if _, _, err := net.SplitHostPort(addr); err != nil || name == "" {
			return nil, fmt.Errorf("--server %s must be host:port or name=host:port", s)
		}
		list[i] = target{name: name, addr: addr}
		if i < len(o.PIDs) {
			list[i].pid = o.PIDs[i]
		}
	}
	return list, nil
}

// scenario is one kind of request, sent alternately to each server and to a bare handler.
type scenario struct {
	name    string
	request func(int) []byte
	success string // substring of every successful response
	fresh   bool   // each request creates something new, so names include the round number
	durable bool   // the response waits for an fsync
}

// scenarios returns the scenarios to measure, filtered by --only.
func (t *runner) scenarios() []scenario {
	services, instances := t.fleet, t.fleet
	services.Prefix, services.Services, services.Instances = roundMarker+"-"+t.fleet.Prefix, t.fleet.Size(), 1
	instances.Prefix, instances.Services = roundMarker+"-few-"+t.fleet.Prefix, max(1, t.fleet.Size()/20)
	instances.Instances = t.fleet.Size()/instances.Services + 1
	all := []scenario{
		{name: "registration, repeated", request: t.fleet.Register, success: "ok"},
		{name: "registration, new instance", request: instances.Register, success: "ok", fresh: true},
		{name: "registration, new service", request: services.Register, success: "ok", fresh: true},
	}
	if !t.Persistent {
		all = append(all, scenario{name: "heartbeat, full", request: t.fleet.Beat, success: `"code":10200`},
			scenario{name: "heartbeat, light", request: t.fleet.LightBeat, success: `"code":10200`})
	}
	all = append(all,
		scenario{name: fmt.Sprintf("list of %d", t.Instances), request: t.fleet.List, success: `"ip":`},
		scenario{name: "configuration, published", request: t.publish, success: "true", fresh: true, durable: true},
		scenario{name: "configuration, read", success: "name: app", request: func(i int) []byte {
			return readConfigRequest(t.config(i))
		}})
	return slices.DeleteFunc(all, func(c scenario) bool { return !strings.Contains(c.name, t.Only) })
}

const configsPublished = 1000

func (t *runner) config(i int) string {
	return fmt.Sprintf("%s-config-%d", t.fleet.Prefix, i%configsPublished)
}

func (t *runner) publish(i int) []byte {
	// The content must differ each time, because publishing identical content writes nothing.
	return publishRequest(t.config(i), strings.Repeat("name: app\nport: 8080\n", 10)+roundMarker+strconv.Itoa(i))
}

// score holds the per-round results of one server, or of the bare handler, in a scenario.
type score struct {
	rates, cpu []float64
	total      Outcome
	disk       diskStats
	failed     error // why it did not complete all rounds
}

// compare runs a scenario. It returns the servers' scores followed by the bare handler's.
func (t *runner) compare(ctx context.Context, c scenario) ([]score, error) {
	requests := make([][]byte, min(t.fleet.Size(), maxPrebuilt))
	for i := range requests {
		requests[i] = c.request(i)
	}
	bare, err := startBare(ctx, c.responseSize(ctx, t.servers, requests[0]))
	if err != nil {
		return nil, err
	}
	defer bare.kill()
	all := append(slices.Clone(t.servers), target{name: "bare handler", addr: bare.addr, pid: bare.cmd.Process.Pid})
	scores := make([]score, len(all))
	for i := range scores {
		scores[i].total.Latency = histogram()
		if c.durable {
			scores[i].disk.home = all[i].home
		}
	}
	for round := range t.Rounds {
		if c.fresh {
			stampRound(requests, round)
		}
		for i := range all {
			i = (i + round) % len(all) // rotate the order, so that no server always goes first
			if scores[i].failed != nil {
				continue
			}
			fmt.Fprintf(t.progress, "\r\033[K%s, round %d of %d: %s ", c.name, round+1, t.Rounds, all[i].name)
			load := epollLoad{addr: all[i].addr, connections: t.Connections, requests: requests, once: c.fresh, time: t.Time, success: []byte(c.success)}
			if i == len(t.servers) {
				load.success = nil
			}
			scores[i].disk.start()
			before := cpuTime(all[i].pid)
			o, err := load.run(ctx)
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			used := cpuTime(all[i].pid) - before
			if err == nil {
				err = scores[i].disk.end(o.Requests)
			}
			scores[i].add(o, used, err)
			t.count(o)
		}
	}
	fmt.Fprintf(t.progress, "\r\033[K")
	return scores, scores[len(t.servers)].failed
}

// responseSize returns the size of the response body from the first server that returns one.
func (c scenario) responseSize(ctx context.Context, servers []target, request []byte) (size int) {
	for _, s := range servers {
		recordSize := func(r *fasthttp.Response) error {
			size = len(r.Body())
			return nil
		}
		if _, err := (Load{Addr: s.addr, Connections: 1, Count: 1, Request: func(int) []byte { return request }, Check: recordSize}).Run(ctx); err == nil && size > 0 {
			break
		}
	}
	return size
}

// add records a round. A non-nil err marks the score as failed.
func (s *score) add(o Outcome, used time.Duration, err error) {
	if s.failed = err; err != nil {
		return
	}
	s.rates, s.cpu = append(s.rates, o.Rate()), append(s.cpu, float64(used.Microseconds())/float64(max(o.Requests, 1)))
	s.total.Requests, s.total.Errors = s.total.Requests+o.Requests, s.total.Errors+o.Errors
	s.total.Latency.Merge(o.Latency)
}

// relativeTo returns the per-round rates as ratios to another score's.
func (s *score) relativeTo(other score) []float64 {
	out := make([]float64, len(s.rates))
	for i, rate := range s.rates {
		out[i] = rate / other.rates[i]
	}
	return out
}
