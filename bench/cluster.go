package bench

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/spf13/cobra"
	"github.com/valyala/fasthttp"
)

func clusterCommand() *cobra.Command {
	o := Options{}
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Measure a cluster of three: forwarding to the owner, double write, and how soon other nodes list an instance",
		Long: "Starts clusters of three nodes on loopback in temporary homes and compares two rates at a time, in turns:\n" +
			"requests at the node that owns the service with requests at another node, and a cluster with double write\n" +
			"with one that never had it. Then measures how soon another node lists what was registered.",
		SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return RunCluster(cmd.Context(), o, cmd.OutOrStdout(), progressOf(cmd))
		},
	}
	f := c.Flags()
	f.IntVar(&o.Services, "services", 1000, "number of services")
	f.IntVar(&o.Instances, "instances", 10, "instances a service")
	f.IntVar(&o.Connections, "connections", 64, "keep-alive connections")
	f.IntVar(&o.Rounds, "rounds", 3, "turns; the median ratio counts")
	f.DurationVar(&o.Time, "time", 3*time.Second, "length of one measurement")
	return c
}

// without1X are arguments of nodes that never had double write.
var without1X = []string{"--set", "nacos.core.support.upgrade.from.1x=false"}

// RunCluster carries out the benchmark of a cluster.
func RunCluster(ctx context.Context, o Options, out, progress io.Writer) error {
	home, err := os.MkdirTemp("", "nactor-bench-")
	if err != nil {
		return fmt.Errorf("make homes for the servers: %w", err)
	}
	defer os.RemoveAll(home)
	double, err := newGroup("double", home, "--set", "nactor.upgrade.check-interval=500")
	if err != nil {
		return err
	}
	defer double.end()
	single, err := newGroup("single", home, without1X...)
	if err != nil {
		return err
	}
	defer single.end()
	fleet := Fleet{Services: o.Services, Instances: o.Instances, Prefix: "bench", Patient: true}
	t := track{Options: o, fleet: fleet, out: out, progress: progress}
	for _, g := range []*group{double, single} {
		begin := time.Now()
		if err := g.start(ctx); err != nil {
			return err
		}
		fmt.Fprintf(out, "%d nodes ready after %v\n", nodes, time.Since(begin).Round(time.Millisecond))
		if err := g.serves2(ctx, g == double); err != nil {
			return err
		}
		if err := t.registerAll(ctx, g.members[0].addr); err != nil {
			return err
		}
	}
	own, err := owned(ctx, single.members[0].addr, fleet)
	if err != nil {
		return err
	}
	if len(own) == 0 || len(own) == fleet.Services {
		return fmt.Errorf("node 1 owns %d of %d services: use more services", len(own), fleet.Services)
	}
	var here, elsewhere []int
	for i := range min(fleet.Size(), requestsKept) {
		if service, _, _ := fleet.address(i); own[service] {
			here = append(here, i)
		} else {
			elsewhere = append(elsewhere, i)
		}
	}
	all := func(request func(int) []byte) func(int) []byte {
		return prebuilt(min(fleet.Size(), requestsKept), request)
	}
	fmt.Fprintf(out, contrastRow, "", "first/s", "second/s", "ratio", "CPU µs", "second")
	for _, c := range []struct {
		name          string
		first, second side
	}{
		{"owner, other node: beat with instance", side{single, pick(here, fleet.Beat)}, side{single, pick(elsewhere, fleet.Beat)}},
		{"owner, other node: light beat", side{single, pick(here, fleet.LightBeat)}, side{single, pick(elsewhere, fleet.LightBeat)}},
		{"owner, other node: register", side{single, pick(here, fleet.Register)}, side{single, pick(elsewhere, fleet.Register)}},
		{"without, with double write: light beat", side{single, all(fleet.LightBeat)}, side{double, all(fleet.LightBeat)}},
		{"without, with double write: register", side{single, all(fleet.Register)}, side{double, all(fleet.Register)}},
	} {
		if err := t.contrast(ctx, c.name, c.first, c.second); err != nil {
			return err
		}
	}
	seen, err := visibility(ctx, single.members[0].addr, single.members[1].addr, 500)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "registered on node 1, listed by node 2: p50 %d µs, p99 %d µs, max %d µs, after the answer\n",
		seen.ValueAtQuantile(50), seen.ValueAtQuantile(99), seen.Max())
	if t.failed > 0 {
		return fmt.Errorf("%d requests failed, the first with: %w", t.failed, t.first)
	}
	return nil
}

// pick returns a request maker over some instances.
func pick(instances []int, request func(int) []byte) func(int) []byte {
	made := make([][]byte, len(instances))
	for i, n := range instances {
		made[i] = request(n)
	}
	return func(i int) []byte { return made[i%len(made)] }
}

// side is one of two loads that are compared, sent to the first node of a cluster.
type side struct {
	*group
	request func(int) []byte
}

const contrastRow = "%-46s %10s %10s %7s %9s %9s\n"

// contrast measures two loads in turns and prints the ratio of the second to the first, and the processor time that a
// request costs all nodes.
func (t *track) contrast(ctx context.Context, name string, sides ...side) error {
	scores := make([]score, len(sides))
	for i := range scores {
		scores[i].total.Latency = histogram()
	}
	for range t.Rounds {
		for i, s := range sides {
			before := s.cpuTime()
			o, err := Load{Addr: s.members[0].addr, Connections: t.Connections, Time: t.Time, Request: s.request}.Run(ctx)
			if err != nil {
				return err
			}
			t.count(o)
			scores[i].add(o, s.cpuTime()-before, nil)
		}
	}
	first, second := scores[0], scores[1]
	whole := func(v []float64) string { return fmt.Sprintf("%.0f", median(v)) }
	fmt.Fprintf(t.out, contrastRow, name, whole(first.rates), whole(second.rates), fmt.Sprintf("%.2f", median(second.beside(first))), whole(first.cpu), whole(second.cpu))
	return nil
}

// owned returns the services of the fleet that a node owns.
func owned(ctx context.Context, addr string, fleet Fleet) (map[string]bool, error) {
	out := map[string]bool{}
	const size = 1000
	for page := 1; ; page++ {
		query := url.Values{"node": {addr}, "name": {"@@" + fleet.Prefix + "-"}, "pageNo": {fmt.Sprint(page)}, "pageSize": {fmt.Sprint(size)}}
		var body struct {
			Data struct {
				Actors []struct{ Identity string }
			}
		}
		if err := ask(ctx, addr, "/v1/core/ops/actors?"+query.Encode(), &body); err != nil {
			return nil, err
		}
		for _, a := range body.Data.Actors {
			out[a.Identity[strings.LastIndex(a.Identity, "@@")+2:]] = true
		}
		if len(body.Data.Actors) < size {
			return out, nil
		}
	}
}

// visibility registers instances on one node and measures how long after each answer
// another node lists it.
func visibility(ctx context.Context, on, at string, count int) (*hdrhistogram.Histogram, error) {
	fleet := Fleet{Services: count, Instances: 1, Prefix: fmt.Sprintf("seen-%d", time.Now().UnixMilli())}
	seen := histogram()
	for i := range count {
		if o, err := (Load{Addr: on, Connections: 1, Count: 1, Request: func(int) []byte { return fleet.Register(i) }}).Run(ctx); err != nil || o.FirstError != nil {
			return nil, fmt.Errorf("register on %s: %w", on, first(err, o.FirstError))
		}
		begin := time.Now()
		for listed := false; !listed; {
			o, err := Load{Addr: at, Connections: 1, Count: 1, Request: func(int) []byte { return fleet.List(i) },
				Check: func(r *fasthttp.Response) error {
					listed = strings.Contains(string(r.Body()), `"10.0.0.0"`)
					return nil
				}}.Run(ctx)
			if err != nil || o.FirstError != nil {
				return nil, fmt.Errorf("list on %s: %w", at, first(err, o.FirstError))
			}
			if time.Since(begin) > 10*time.Second {
				return nil, fmt.Errorf("%s does not list what was registered on %s", at, on)
			}
		}
		seen.RecordValue(max(1, time.Since(begin).Microseconds()))
	}
	return seen, nil
}

func first(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
