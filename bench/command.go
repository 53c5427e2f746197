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

// serverBinary is the program that runs the servers which a benchmark starts.
var serverBinary string

// Options are the settings of a benchmark.
type Options struct {
	Servers     []string // host:port or name=host:port; none: a server of its own, in a temporary home
	PIDs        []int    // of these servers, as far as they are known
	Services    int
	Instances   int // a service
	Connections int
	Rounds      int
	Time        time.Duration // of one measurement
	Persistent  bool
	Only        string // part of the names of the requests to measure
}

// Command returns the command line of the benchmarks.
func Command() *cobra.Command {
	o := Options{}
	c := &cobra.Command{
		Use:   "nactor-bench",
		Short: "Measure registrations, heartbeats and queries beside a bare handler",
		Long: "Registers services × instances, then sends what clients send, in turns with a bare fasthttp handler that\n" +
			"answers as many bytes, and prints the rate beside that, and the processor time of each request.\n" +
			"Without --server it starts a standalone server of its own in a temporary home. Several servers, of Nacos too, are\n" +
			"compared in one run, in turns:\n\n" +
			"  nactor-bench --server new=127.0.0.1:8848 --pid 4711 --server old=127.0.0.1:8858 --pid 4712\n\n" +
			"Load is sent to the given servers only; it ends by itself.",
		SilenceUsage: true,
		Args:         cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return Run(cmd.Context(), o, cmd.OutOrStdout(), progressOf(cmd))
		},
	}
	beside := "nactor"
	if self, err := os.Executable(); err == nil {
		beside = filepath.Join(filepath.Dir(self), beside)
	}
	c.PersistentFlags().StringVar(&serverBinary, "nactor", beside, "`program` that runs the servers which the benchmark starts")
	f := c.Flags()
	f.StringArrayVar(&o.Servers, "server", nil, "`host:port` of a running server, or name=host:port; give it several times to compare servers")
	f.IntVar(&o.Services, "services", 1000, "number of services")
	f.IntVar(&o.Instances, "instances", 10, "instances a service")
	f.IntVar(&o.Connections, "connections", 64, "keep-alive connections")
	f.IntSliceVar(&o.PIDs, "pid", nil, "process `id` of that server, to tell its processor time and memory, if it is on this machine; give one for each --server")
	f.IntVar(&o.Rounds, "rounds", 10, "turns; their median and quartiles are printed")
	f.DurationVar(&o.Time, "time", time.Second, "length of one measurement")
	f.BoolVar(&o.Persistent, "persistent", false, "register persistent instances (no heartbeats)")
	f.StringVar(&o.Only, "only", "", "measure only requests with this `text` in their names, such as heartbeat")
	c.AddCommand(bareCommand(), clusterCommand(), connectionsCommand(), configsCommand(), upgradeCommand())
	return c
}

func bareCommand() *cobra.Command {
	var listen string
	var size int
	c := &cobra.Command{
		Use: "bare", Short: "Serve the bare handler that the benchmark compares with", Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			ln, err := net.Listen("tcp", listen)
			if err != nil {
				return fmt.Errorf("listen: %w", err)
			}
			return ServeBare(ln, size)
		},
	}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:0", "address")
	c.Flags().IntVar(&size, "size", 2, "bytes of each answer")
	return c
}

// progressOf returns where a command shows a line that it writes over again and again: on a terminal, or nowhere.
func progressOf(cmd *cobra.Command) io.Writer {
	if f, ok := cmd.ErrOrStderr().(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return io.Discard
}

// Run carries out the benchmark and writes its table to out, progress to progress. The
// error is about the set-up, or says that requests failed.
func Run(ctx context.Context, o Options, out, progress io.Writer) (err error) {
	if o.Services < 1 || o.Instances < 1 || o.Connections < 1 || o.Rounds < 1 || o.Time <= 0 {
		return errors.New("services, instances, connections, rounds and time must be positive")
	}
	servers, err := o.servers()
	if err != nil {
		return err
	}
	t := track{Options: o, out: out, progress: progress,
		fleet: Fleet{Services: o.Services, Instances: o.Instances, Prefix: fmt.Sprintf("bench-%d", time.Now().UnixMilli()), Persistent: o.Persistent, Patient: true}}
	contests := t.contests()
	if len(contests) == 0 {
		return fmt.Errorf("no request has %q in its name: leave out --only to see their names", o.Only)
	}
	if len(servers) == 0 {
		home, err := os.MkdirTemp("", "nactor-bench-")
		if err != nil {
			return fmt.Errorf("make a home for the server: %w", err)
		}
		defer os.RemoveAll(home)
		begin := time.Now()
		server, err := startServer(ctx, home)
		if err != nil {
			return err
		}
		defer server.stop()
		servers = []entrant{{name: "server", addr: server.addr, pid: server.cmd.Process.Pid, home: home}}
		fmt.Fprintf(out, "server of its own: ready after %v, %d MiB resident\n", time.Since(begin).Round(time.Millisecond), memory(servers[0].pid)>>20)
	}
	t.servers = servers
	for _, s := range servers {
		err := t.registerAll(ctx, s.addr)
		if err == nil {
			err = t.publishAll(ctx, s.addr)
		}
		if err != nil {
			return fmt.Errorf("fill %s: %w", s.name, err)
		}
		if s.pid != 0 {
			fmt.Fprintf(out, "%s holds %d instances in %d MiB resident\n", s.name, t.fleet.Size(), memory(s.pid)>>20)
		}
	}
	t.printHeader()
	var scores [][]score
	for _, c := range contests {
		list, err := t.compare(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		t.printScores(c, list)
		scores = append(scores, list)
	}
	if len(servers) > 1 {
		if err := t.printSummary(contests, scores); err != nil {
			return err
		}
	}
	if t.failed > 0 {
		return fmt.Errorf("%d requests failed, the first with: %w", t.failed, t.first)
	}
	return nil
}
