package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// serverBinary is the path of the nactor binary that the benchmarks start.
var serverBinary string

// errInconclusive marks a run that says nothing about the server, good or bad.
var errInconclusive = errors.New("inconclusive")

var errNeedsLinux = errors.New("the benchmarks need Linux: run them there, with --server for a server on this machine")

// ExitCode returns the exit code for the result of a [Command].
func ExitCode(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, errInconclusive):
		return 3
	}
	return 1
}

// Options are the settings of a benchmark.
type Options struct {
	Servers     []string // [name=]host:port[,host:port...]; if empty, a temporary server is started
	PIDs        []int    // one per address in Servers, if known
	User        string   // on the given servers
	Namespace   string   // on the given servers, instead of a temporary one
	Services    int
	Instances   int // per service
	Connections int
	Rounds      int
	Time        time.Duration // duration of each measurement
	Persistent  bool
	Only        string // measure only requests whose name contains this
	Pause       bool   // pause the servers that are not being measured, if there are several
	Cluster     bool   // start a cluster instead of a standalone server
	Auth        bool   // also start a server with authentication on
	JSON        string // file for the results
}

// Command returns the root command of nactor-bench.
func Command() *cobra.Command {
	o := Options{}
	c := &cobra.Command{
		Use:   "nactor-bench",
		Short: "Benchmark naming and config requests over HTTP and gRPC",
		Long: "Sends client requests for services × instances and 1,000 configs in turns to the server and to a bare fasthttp or\n" +
			"grpc-go server with the same response size. Prints the peak rate, its ratio to the bare server's, the CPU time per request,\n" +
			"and the latency at half of the slowest server's peak rate. Without --server it starts a temporary standalone server.\n" +
			"Several servers, including Nacos, can be compared in one run. With --pause, their background work does not\n" +
			"slow each other down:\n\n" +
			"  nactor-bench --pause --server new=127.0.0.1:8848 --pid 4711 --server old=127.0.0.1:8858 --pid 4712\n\n" +
			"Load is sent only to the given servers, and stops when the rounds are done.\n\n" + workspaceHelp,
		SilenceUsage: true,
		Args:         cobra.NoArgs,
		PreRunE:      checkSystem,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return Run(cmd.Context(), o, cmd.OutOrStdout(), progressOf(cmd))
		},
	}
	defaultBinary := "nactor"
	if self, err := os.Executable(); err == nil {
		defaultBinary = filepath.Join(filepath.Dir(self), defaultBinary)
	}
	c.PersistentFlags().StringVar(&serverBinary, "nactor", defaultBinary, "nactor `binary` for the servers that the benchmark starts")
	f := c.Flags()
	f.StringArrayVar(&o.Servers, "server", nil, "`host:port` of a running server, or name=host:port; repeat to compare servers; commas separate the nodes of a cluster")
	o.workspaceFlags(c)
	f.IntVar(&o.Services, "services", 1000, "number of services")
	f.IntVar(&o.Instances, "instances", 10, "instances per service")
	f.IntVar(&o.Connections, "connections", 64, "keep-alive connections")
	f.IntSliceVar(&o.PIDs, "pid", nil, "process `id` of a local server, to report its CPU time and memory; give one per address")
	f.IntVar(&o.Rounds, "rounds", 10, "number of rounds; the median and quartiles are printed")
	f.DurationVar(&o.Time, "time", time.Second, "duration of each measurement")
	f.BoolVar(&o.Persistent, "persistent", false, "register persistent instances (no heartbeats)")
	f.StringVar(&o.Only, "only", "", "measure only requests whose name contains this `text`, such as heartbeat")
	f.BoolVar(&o.Pause, "pause", false, "pause (SIGSTOP) each server with a --pid while another is measured; not for cluster nodes")
	f.BoolVar(&o.Cluster, "cluster", false, "start a three-node cluster instead of a standalone server, and spread the load over its nodes")
	f.BoolVar(&o.Auth, "auth", false, "also measure a temporary server with authentication on")
	f.StringVar(&o.JSON, "json", "", "write the results to this `file`, for nactor-bench chart")
	c.AddCommand(bareCommand(), chartCommand(), fleetWorkerCommand())
	for _, benchmark := range []*cobra.Command{
		fanOutCommand(), reconnectCommand(), clusterCommand(), compareCommand(), heartbeatCommand(), registerCommand(),
		fleetCommand(), configsCommand(), upgradeCommand(),
	} {
		benchmark.PreRunE = checkSystem
		c.AddCommand(benchmark)
	}
	return c
}

// checkSystem rejects a benchmark that cannot run on this system, before it starts or changes anything.
// The load generator needs epoll, and temporary servers need many loopback addresses.
func checkSystem(cmd *cobra.Command, _ []string) error {
	if runtime.GOOS != "linux" {
		return fmt.Errorf("%s: %w", cmd.CommandPath(), errNeedsLinux)
	}
	return nil
}

const workspaceHelp = "On a given server it works in a temporary namespace or, if it may not create one, in public. It deletes what it\n" +
	"has created when it ends, also after an error or Ctrl+C."

// workspaceFlags adds the flags that every command with --server has.
func (o *Options) workspaceFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.User, "user", "", "`name` to log in with on the given servers; the password is read from "+passwordEnv)
	c.Flags().StringVar(&o.Namespace, "namespace", "", "`id` of an existing namespace to work in, instead of a temporary one")
}

// targetFlags adds the flags of [Options.onTarget].
func (o *Options) targetFlags(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.Servers, "server", nil, "`host:port` of a running server; commas separate the nodes of a cluster")
	c.Flags().BoolVar(&o.Cluster, "cluster", false, "start a three-node cluster instead of a standalone server")
	o.workspaceFlags(c)
}

func bareCommand() *cobra.Command {
	var listen string
	var size, grpcWorkers int
	c := &cobra.Command{
		Use: "bare", Short: "Serve the bare handler that is the benchmark's baseline", Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			ln, err := net.Listen("tcp", listen)
			if err != nil {
				return fmt.Errorf("listen: %w", err)
			}
			if grpcWorkers > 0 {
				return serveBareGRPC(ln, size, grpcWorkers)
			}
			return serveBare(ln, size)
		},
	}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:0", "address")
	c.Flags().IntVar(&size, "size", 2, "response size in bytes")
	c.Flags().IntVar(&grpcWorkers, "grpc-workers", 0, "serve gRPC instead of HTTP, with this many workers")
	return c
}

// progressOf returns the writer for a command's self-overwriting progress line: stderr if that is a
// terminal, otherwise io.Discard.
func progressOf(cmd *cobra.Command) io.Writer {
	if f, ok := cmd.ErrOrStderr().(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return io.Discard
}

// Run runs the main benchmark, writing results to out and progress to progress. It returns an error
// if the setup or any request fails.
func Run(ctx context.Context, o Options, out, progress io.Writer) (err error) {
	if min(o.Services, o.Instances, o.Connections, o.Rounds) < 1 || o.Time <= 0 {
		return errors.New("services, instances, connections, rounds and time must be positive")
	}
	if o.Cluster && (o.Auth || len(o.Servers) > 0) {
		return errors.New("--cluster cannot be combined with --server or --auth, because a cluster cannot be paused: " +
			"measure it in a run of its own")
	}
	servers, err := o.servers()
	if err != nil {
		return err
	}
	o.Pause = o.Pause || len(servers) == 0 // nobody else uses the temporary servers
	t := runner{Options: o, servers: servers, out: out, progress: progress,
		fleet: Fleet{
			Services: o.Services, Instances: o.Instances, Prefix: newRunID(),
			Persistent: o.Persistent, LongTTL: true, OwnAddresses: true,
		}}
	scenarios := t.scenarios()
	if len(scenarios) == 0 {
		return fmt.Errorf("no request name contains %q: run without --only to see the names", o.Only)
	}
	home, err := os.MkdirTemp("", "nactor-bench-")
	if err != nil {
		return fmt.Errorf("create home directories for the servers: %w", err)
	}
	defer os.RemoveAll(home)
	stop, err := t.startTargets(ctx, home)
	defer stop()
	if err != nil {
		return err
	}
	for i := range servers {
		s := &t.servers[i]
		if err := s.enter(ctx, o, out, progress); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.workspace.close(ctx)) }() // once all are resumed
	}
	if t.pausing() && len(t.PIDs) > 0 {
		fmt.Fprintf(out, "pausing servers in turns; if this process is killed, run: kill -CONT %s\n",
			strings.Trim(fmt.Sprint(t.PIDs), "[]"))
	}
	for _, s := range t.servers {
		if err := t.setPaused(s, true); err != nil {
			return err
		}
		defer t.setPaused(s, false)
	}
	return t.run(ctx, scenarios)
}

// run populates the servers, measures the scenarios and reports the results.
func (t *runner) run(ctx context.Context, scenarios []scenario) error {
	all := results{
		Machine: machine(), Services: t.Services, Instances: t.Instances, Connections: t.Connections, Rounds: t.Rounds,
		Memory: map[string]int64{},
	}
	for _, s := range t.servers {
		err := t.whileRunning(ctx, s, func() error {
			memory, err := t.populate(ctx, s, scenarios)
			if err == nil && memory > 0 {
				all.Memory[s.name] = memory >> 20
				fmt.Fprintf(t.out, "%s holds %d instances in %d MiB resident\n", s.name, t.fleet.Size(), memory>>20)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("populate %s: %w", s.name, err)
		}
	}
	t.printHeader()
	var scores [][]score
	for _, c := range scenarios {
		list, err := t.compare(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		t.printScores(c, list)
		scores = append(scores, list)
		all.add(c, t.servers, list)
	}
	if len(t.servers) > 1 {
		if err := t.printSummary(scenarios, scores); err != nil {
			return err
		}
	}
	if t.JSON != "" {
		if err := all.write(t.JSON); err != nil {
			return err
		}
	}
	if t.failed > 0 {
		return fmt.Errorf("%d requests failed; first error: %w", t.failed, t.firstErr)
	}
	return nil
}
