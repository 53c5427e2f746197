package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// comparison is a run of nactor-bench compare.
type comparison struct {
	Options
	rows             []string
	nodes            []int
	starts, requests int
	rate             float64
	settle           time.Duration
	bare             bool

	sides         []side
	out, progress io.Writer
	// load admits one trial at a time to send requests. Unlike a mutex, it can be awaited with a context.
	load chan struct{}
}

// side is one of the things compared: a binary, a running server, or else the bare server.
type side struct {
	name   string
	binary string
	given  *target
}

// comparedRows are the values of --rows.
var comparedRows = []string{"http-new", "http-beat", "http-repeated", "grpc-repeated", "grpc-new", "grpc-config"}

func compareCommand() *cobra.Command {
	var o comparison
	c := &cobra.Command{
		Use:   "compare [[NAME=]BINARY...]",
		Short: "Compare the CPU time per request of nactor binaries, with 95% confidence intervals",
		Long: "Starts each binary, and sends them the same requests in short alternating rounds, so that a busy machine slows all\n" +
			"alike. Repeats that with fresh servers; the differences between these starts give the intervals. On three nodes,\n" +
			"requests go to the first, and the CPU time of all counts. Deferred work counts too; idle CPU time between rounds does not.\n" +
			"Any failed request fails the run. A --server needs a --pid for each node, and is not restarted.\n\n" + workspaceHelp,
		Example: "  nactor-bench compare old=/usr/bin/nactor new=target/nactor\n" +
			"  nactor-bench compare target/nactor --bare --server other=127.0.0.1:8848 --pid 4711 --nodes 1 --rows grpc-new",
		SilenceUsage: true,
		RunE: func(cmd *cobra.Command, binaries []string) error {
			o.out, o.progress = cmd.OutOrStdout(), progressOf(cmd)
			if err := o.prepare(binaries); err != nil {
				return err
			}
			return o.run(cmd.Context())
		},
	}
	f := c.Flags()
	f.BoolVar(&o.bare, "bare", false, "also measure a bare fasthttp or grpc-go server")
	f.StringArrayVar(&o.Servers, "server", nil, "also measure a running local server at `name=host:port`; commas separate the nodes of a cluster")
	f.IntSliceVar(&o.PIDs, "pid", nil, "process `id` of a --server; give one per address")
	o.workspaceFlags(c)
	f.StringSliceVar(&o.rows, "rows", comparedRows, "`requests` to measure: new and repeated registrations, light heartbeats, and config writes")
	f.IntSliceVar(&o.nodes, "nodes", []int{1, clusterSize}, "`numbers` of nodes")
	f.IntVar(&o.starts, "starts", 5, "how often the servers are started for each row; more narrow the intervals")
	f.IntVar(&o.Rounds, "rounds", 15, "rounds per start")
	f.IntVar(&o.requests, "requests", 2000, "requests per round, rounded up to a multiple of the connections")
	f.Float64Var(&o.rate, "rate", 0, "requests per second, to measure a light load; 0 for as many as the servers take")
	f.IntVar(&o.Connections, "connections", 64, "keep-alive connections, each with one request in flight")
	f.IntVar(&o.Services, "services", 1000, "services of ten instances for http-beat and http-repeated")
	f.DurationVar(&o.settle, "settle", 15*time.Second, "how long to count deferred work after new registrations; grains passivate after 10s")
	return c
}

// prepare checks the options, and lists the sides. Each is compared with those before it.
func (o *comparison) prepare(binaries []string) error {
	switch {
	case o.starts < 2:
		return errors.New("--starts must be at least 2, because the intervals come from the differences between starts")
	case min(o.Rounds, o.requests, o.Connections, o.Services, len(o.rows), len(o.nodes)) < 1 || o.settle <= 0:
		return errors.New("--rounds, --requests, --connections, --services and --settle must be positive, and --rows and --nodes not empty")
	case !(o.rate >= 0):
		return errors.New("--rate must not be negative")
	case o.requests > maxRegistrations/o.Rounds || o.Services > maxRegistrations/comparedInstances:
		return fmt.Errorf("a start may register at most %d instances: lower --rounds, --requests or --services", maxRegistrations)
	}
	o.requests = (o.requests + o.Connections - 1) / o.Connections * o.Connections
	for _, row := range o.rows {
		if !slices.Contains(comparedRows, row) {
			return fmt.Errorf("--rows has no %q: choose from %s", row, strings.Join(comparedRows, ", "))
		}
	}
	if err := o.listSides(binaries); err != nil {
		return err
	}
	for _, nodes := range o.nodes {
		if nodes != 1 && nodes != clusterSize {
			return fmt.Errorf("--nodes must be 1, %d or both", clusterSize)
		}
		if len(o.sidesOn(nodes)) < 2 {
			return fmt.Errorf("nothing to compare with --nodes %d: give two binaries, or one and --bare or a --server of that size", nodes)
		}
	}
	return checkFileLimit(concurrentTrials * len(o.sides) * o.Connections)
}

func (o *comparison) listSides(binaries []string) error {
	if o.bare {
		o.sides = append(o.sides, side{name: bareName})
	}
	servers, err := o.servers()
	if err != nil {
		return err
	}
	for _, s := range servers {
		if len(s.pids) != len(s.addrs) || !s.running() {
			return fmt.Errorf("cannot read the CPU time of %s: give the --pid of each of its nodes, which must run on this machine", s.name)
		}
		if !slices.Contains(o.nodes, len(s.addrs)) {
			return fmt.Errorf("%s has %s, but --nodes is %v", s.name, s.describe(), o.nodes)
		}
		o.sides = append(o.sides, side{name: s.name, given: &s})
	}
	for i, arg := range binaries {
		name, path, named := strings.Cut(arg, "=")
		if !named || name == "" || strings.Contains(name, "/") {
			name, path = string(rune('A'+i)), arg
		}
		if !strings.Contains(path, "/") {
			path = "./" + path // not another version on the PATH
		}
		if _, err := exec.LookPath(path); err != nil {
			return fmt.Errorf("%s is not a nactor binary: %w", arg, err)
		}
		o.sides = append(o.sides, side{name: name, binary: path})
	}
	return nil
}

// sidesOn returns the sides of the rows with a number of nodes. The bare server is always one process.
func (o *comparison) sidesOn(nodes int) []side {
	return slices.DeleteFunc(slices.Clone(o.sides), func(s side) bool { return s.given != nil && len(s.given.addrs) != nodes })
}

// comparedInstances is the number of instances per service in the HTTP rows.
const comparedInstances = 10

// scenario returns the requests of a row, under names that no other trial uses.
func (o *comparison) scenario(row string) scenario {
	total, prefix := o.Rounds*o.requests, newRunID()
	fleet := func(services, instances int) Fleet {
		return Fleet{Services: services, Instances: instances, Prefix: prefix, LongTTL: true, OwnAddresses: true}
	}
	return map[string]scenario{
		"http-new": {
			name: "HTTP registration, new (a tenth create their service)", protocol: overHTTP{}, request: Fleet.Register, success: "ok",
			fleet: fleet((total+comparedInstances-1)/comparedInstances, comparedInstances), writes: instanceData, creates: true,
		},
		"http-beat": {
			name: "HTTP heartbeat, light", protocol: overHTTP{}, request: Fleet.LightBeat, success: `"code":10200`,
			fleet: fleet(o.Services, comparedInstances), needs: instanceData,
		},
		"http-repeated": {
			name: "HTTP registration, repeated", protocol: overHTTP{}, request: Fleet.Register, success: "ok",
			fleet: fleet(o.Services, comparedInstances), needs: instanceData,
		},
		"grpc-repeated": {
			name: "gRPC registration, repeated", protocol: overGRPC{}, request: Fleet.registerOverGRPC, success: grpcSuccess,
			fleet: fleet(servicesPerClient*o.Connections, 1), writes: instanceData, primed: true,
		},
		"grpc-new": {
			name: "gRPC registration, new service", protocol: overGRPC{}, request: Fleet.registerOverGRPC, success: grpcSuccess,
			fleet: fleet(total, 1), writes: instanceData, creates: true,
		},
		"grpc-config": {
			name: "gRPC configuration, published", protocol: overGRPC{}, success: grpcSuccess, fleet: fleet(1, 1), writes: configData,
			request: func(f Fleet, i int) []byte { return f.publishOverGRPC(f.config(i), configContent(i)) },
		},
	}[row]
}

// concurrentTrials is how many trials overlap. A trial mostly waits: for its servers to start, and
// for their deferred work.
const concurrentTrials = 4

// run runs all trials, and prints each row as soon as it and those before it are complete.
func (o *comparison) run(ctx context.Context) error {
	o.printHeader()
	o.load = make(chan struct{}, 1)
	slots := make(chan struct{}, concurrentTrials)
	if len(o.Servers) > 0 { // all trials share them
		slots = make(chan struct{}, 1)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var tables []*costTable
	for _, nodes := range o.nodes {
		for _, row := range o.rows {
			tables = append(tables, &costTable{row: row, nodes: nodes, sides: o.sidesOn(nodes)})
		}
	}
	var trials sync.WaitGroup
	var mu sync.Mutex // guards the tables, the output and these:
	var failure error
	var printed, done int
	record := func(t *costTable, costs []cost, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			if failure == nil { // the later ones follow from it
				failure = fmt.Errorf("%s: %w", o.title(t), err)
			}
			cancel(err)
			return
		}
		t.starts, done = append(t.starts, costs), done+1
		fmt.Fprint(o.progress, "\r\033[K")
		for ; printed < len(tables) && len(tables[printed].starts) == o.starts; printed++ {
			tables[printed].print(o.out, o.title(tables[printed]))
		}
		fmt.Fprintf(o.progress, "%d of %d starts measured ", done, len(tables)*o.starts)
	}
	for _, t := range tables {
		for start := range o.starts {
			slots <- struct{}{}
			trials.Go(func() {
				defer func() { <-slots }()
				if ctx.Err() == nil {
					costs, err := o.trial(ctx, t, start)
					record(t, costs, err)
				}
			})
		}
	}
	trials.Wait()
	fmt.Fprint(o.progress, "\r\033[K")
	return firstError(failure, context.Cause(ctx))
}

func (o *comparison) printHeader() {
	fmt.Fprintf(o.out, "%s; %d starts of %d rounds of %d requests, %d connections\n", machine(), o.starts, o.Rounds, o.requests, o.Connections)
	for _, s := range o.sides {
		if s.binary != "" {
			fmt.Fprintf(o.out, "%s is %s\n", s.name, s.binary)
		}
	}
	fmt.Fprintln(o.out, "CPU time per request, of which deferred; idle share of a core; ratios with 95% confidence intervals")
}

func (o *comparison) title(t *costTable) string {
	return o.scenario(t.row).name + "; " + describeNodes(t.nodes)
}
