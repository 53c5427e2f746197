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

// entrant is a server that takes part in the contests.
type entrant struct {
	name, addr string
	pid        int    // 0: not known
	home       string // "": it is not our own
}

// servers returns the servers that are named.
func (o Options) servers() ([]entrant, error) {
	if len(o.PIDs) > len(o.Servers) {
		return nil, fmt.Errorf("--pid was given %d times for %d servers: give the address of each with --server", len(o.PIDs), len(o.Servers))
	}
	list := make([]entrant, len(o.Servers))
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
		list[i] = entrant{name: name, addr: addr}
		if i < len(o.PIDs) {
			list[i].pid = o.PIDs[i]
		}
	}
	return list, nil
}

// contest is one kind of request, sent to the servers and to a bare handler in turns.
type contest struct {
	name    string
	request func(int) []byte
	success string // is in each answer that is none of a refusal
	fresh   bool   // what is registered or published must not be there yet: its names have the turn in them
	durable bool   // the answer waits for the disk
}

// contests are the requests that clients send, and that are to be measured.
func (t *track) contests() []contest {
	services, instances := t.fleet, t.fleet
	services.Prefix, services.Services, services.Instances = turnMark+"-"+t.fleet.Prefix, t.fleet.Size(), 1
	instances.Prefix, instances.Services = turnMark+"-few-"+t.fleet.Prefix, max(1, t.fleet.Size()/20)
	instances.Instances = t.fleet.Size()/instances.Services + 1
	all := []contest{
		{name: "registration, repeated", request: t.fleet.Register, success: "ok"},
		{name: "registration, new instance", request: instances.Register, success: "ok", fresh: true},
		{name: "registration, new service", request: services.Register, success: "ok", fresh: true},
	}
	if !t.Persistent {
		all = append(all, contest{name: "heartbeat, full", request: t.fleet.Beat, success: `"code":10200`},
			contest{name: "heartbeat, light", request: t.fleet.LightBeat, success: `"code":10200`})
	}
	all = append(all,
		contest{name: fmt.Sprintf("list of %d", t.Instances), request: t.fleet.List, success: `"ip":`},
		contest{name: "configuration, published", request: t.publish, success: "true", fresh: true, durable: true},
		contest{name: "configuration, read", success: "name: app", request: func(i int) []byte {
			return readConfig(t.config(i))
		}})
	return slices.DeleteFunc(all, func(c contest) bool { return !strings.Contains(c.name, t.Only) })
}

const configsPublished = 1000

func (t *track) config(i int) string {
	return fmt.Sprintf("%s-config-%d", t.fleet.Prefix, i%configsPublished)
}

func (t *track) publish(i int) []byte {
	// Each is another text than the one before: who publishes the same again has nothing written.
	return publication(t.config(i), strings.Repeat("name: app\nport: 8080\n", 10)+turnMark+strconv.Itoa(i))
}

// score is what was measured of one server in a contest, or of the bare handler, round by round.
type score struct {
	rates, cpu []float64
	total      Outcome
	disk       disk
	failed     error // it did not go on to the end
}

// compare runs a contest. It returns the scores of the servers, and that of the bare handler behind them.
func (t *track) compare(ctx context.Context, c contest) ([]score, error) {
	requests := make([][]byte, min(t.fleet.Size(), requestsKept))
	for i := range requests {
		requests[i] = c.request(i)
	}
	bare, err := startBare(ctx, c.answerSize(ctx, t.servers, requests[0]))
	if err != nil {
		return nil, err
	}
	defer bare.kill()
	all := append(slices.Clone(t.servers), entrant{name: "bare handler", addr: bare.addr, pid: bare.cmd.Process.Pid})
	scores := make([]score, len(all))
	for i := range scores {
		scores[i].total.Latency = histogram()
		if c.durable {
			scores[i].disk.home = all[i].home
		}
	}
	for round := range t.Rounds {
		if c.fresh {
			turn(requests, round)
		}
		for i := range all {
			i = (i + round) % len(all) // none is always the first
			if scores[i].failed != nil {
				continue
			}
			fmt.Fprintf(t.progress, "\r\033[K%s, round %d of %d: %s ", c.name, round+1, t.Rounds, all[i].name)
			load := lean{addr: all[i].addr, connections: t.Connections, requests: requests, once: c.fresh, time: t.Time, success: []byte(c.success)}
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

// answerSize returns how long the answer of the first server is that carries out a request.
func (c contest) answerSize(ctx context.Context, servers []entrant, request []byte) (size int) {
	for _, s := range servers {
		carried := func(r *fasthttp.Response) error {
			size = len(r.Body())
			return nil
		}
		if _, err := (Load{Addr: s.addr, Connections: 1, Count: 1, Request: func(int) []byte { return request }, Check: carried}).Run(ctx); err == nil && size > 0 {
			break
		}
	}
	return size
}

// add adds a round. The error says that it could not be carried out.
func (s *score) add(o Outcome, used time.Duration, err error) {
	if s.failed = err; err != nil {
		return
	}
	s.rates, s.cpu = append(s.rates, o.Rate()), append(s.cpu, float64(used.Microseconds())/float64(max(o.Requests, 1)))
	s.total.Requests, s.total.Errors = s.total.Requests+o.Requests, s.total.Errors+o.Errors
	s.total.Latency.Merge(o.Latency)
}

// beside returns the rates as shares of another server's, round by round.
func (s *score) beside(other score) []float64 {
	out := make([]float64, len(s.rates))
	for i, rate := range s.rates {
		out[i] = rate / other.rates[i]
	}
	return out
}
