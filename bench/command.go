package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// serverBinary is the path of the nactor binary that the benchmarks start.
var serverBinary string

// Options are the settings of a benchmark.
type Options struct {
	Servers     []string // host:port or name=host:port; if empty, a temporary server is started
	PIDs        []int    // process IDs of Servers, if known
	Services    int
	Instances   int // per service
	Connections int
	Rounds      int
	Time        time.Duration // duration of each measurement
	Persistent  bool
	Only        string // measure only requests whose name contains this
}

// Command returns the root command of nactor-bench.
func Command() *cobra.Command {
	o := Options{}
	c := &cobra.Command{
		Use:   "nactor-bench",
		Short: "Benchmark registrations, heartbeats and queries against a bare HTTP handler",
		Long: "Registers services × instances, then sends client requests alternately to the server and to a bare fasthttp handler\n" +
			"with the same response size. Prints the throughput relative to that handler and the CPU time per request.\n" +
			"Without --server it starts a standalone server in a temporary directory. Several servers, including Nacos, can be\n" +
			"compared in one run:\n\n" +
			"  nactor-bench --server new=127.0.0.1:8848 --pid 4711 --server old=127.0.0.1:8858 --pid 4712\n\n" +
			"Load is sent only to the given servers, and stops when the rounds are done.",
		SilenceUsage: true,
		Args:         cobra.NoArgs,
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
	f.StringArrayVar(&o.Servers, "server", nil, "`host:port` of a running server, or name=host:port; repeat to compare servers")
	f.IntVar(&o.Services, "services", 1000, "number of services")
	f.IntVar(&o.Instances, "instances", 10, "instances per service")
	f.IntVar(&o.Connections, "connections", 64, "keep-alive connections")
	f.IntSliceVar(&o.PIDs, "pid", nil, "process `id` of a local server, to report its CPU time and memory; give one per --server")
	f.IntVar(&o.Rounds, "rounds", 10, "number of rounds; the median and quartiles are printed")
	f.DurationVar(&o.Time, "time", time.Second, "duration of each measurement")
	f.BoolVar(&o.Persistent, "persistent", false, "register persistent instances (no heartbeats)")
	f.StringVar(&o.Only, "only", "", "measure only requests whose name contains this `text`, such as heartbeat")
	c.AddCommand(bareCommand(), clusterCommand(), connectionsCommand(), configsCommand(), upgradeCommand())
	return c
}

func bareCommand() *cobra.Command {
	var listen string
	var size int
	c := &cobra.Command{
		Use: "bare", Short: "Serve the bare handler that is the benchmark's baseline", Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			ln, err := net.Listen("tcp", listen)
			if err != nil {
				return fmt.Errorf("listen: %w", err)
			}
			return ServeBare(ln, size)
		},
	}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:0", "address")
	c.Flags().IntVar(&size, "size", 2, "response size in bytes")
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

// Run runs the HTTP benchmark, writing results to out and progress to progress. It returns an error
// if the setup or any request fails.
func Run(ctx context.Context, o Options, out, progress io.Writer) (err error) {
	if o.Services < 1 || o.Instances < 1 || o.Connections < 1 || o.Rounds < 1 || o.Time <= 0 {
		return errors.New("services, instances, connections, rounds and time must be positive")
	}
	servers, err := o.servers()
	if err != nil {
		return err
	}
	t := runner{Options: o, out: out, progress: progress,
		fleet: Fleet{Services: o.Services, Instances: o.Instances, Prefix: fmt.Sprintf("bench-%d", time.Now().UnixMilli()), Persistent: o.Persistent, LongTTL: true}}
	scenarios := t.scenarios()
	if len(scenarios) == 0 {
		return fmt.Errorf("no request name contains %q: run without --only to see the names", o.Only)
	}
	if len(servers) == 0 {
		home, err := os.MkdirTemp("", "nactor-bench-")
		if err != nil {
			return fmt.Errorf("create a home directory for the server: %w", err)
		}
		defer os.RemoveAll(home)
		begin := time.Now()
		server, err := startServer(ctx, home)
		if err != nil {
			return err
		}
		defer server.stop()
		servers = []target{{name: "server", addr: server.addr, pid: server.cmd.Process.Pid, home: home}}
		fmt.Fprintf(out, "temporary server: ready after %v, %d MiB resident\n", time.Since(begin).Round(time.Millisecond), residentMemory(servers[0].pid)>>20)
	}
	t.servers = servers
	for _, s := range servers {
		err := t.registerAll(ctx, s.addr)
		if err == nil {
			err = t.publishAll(ctx, s.addr)
		}
		if err != nil {
			return fmt.Errorf("populate %s: %w", s.name, err)
		}
		if s.pid != 0 {
			fmt.Fprintf(out, "%s holds %d instances in %d MiB resident\n", s.name, t.fleet.Size(), residentMemory(s.pid)>>20)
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
	}
	if len(servers) > 1 {
		if err := t.printSummary(scenarios, scores); err != nil {
			return err
		}
	}
	if t.failed > 0 {
		return fmt.Errorf("%d requests failed; first error: %w", t.failed, t.firstErr)
	}
	return nil
}
