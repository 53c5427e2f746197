// Package server is the process of nactor server: its flags, signals and memory settings, around a
// node of package node.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/prometheus/procfs"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"nactor/cluster/raftpeers"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/cmd/nactor/node"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/recovery"
)

// Program is what a server takes from the program that runs it.
type Program struct {
	Version, Commit string
	// BeforeStart runs before each start of the node, once the home is locked.
	BeforeStart func(ctx context.Context, cfg *settings.Config, log func(text string)) error
}

// Command returns nactor server.
func Command(program Program) *cobra.Command {
	var o settings.Options
	var replace bool
	c := &cobra.Command{
		Use:   "server",
		Short: "Run a server in the foreground",
		Long: `Runs a server until it receives SIGTERM or SIGINT. To run it in the background,
use bin/startup.sh.

The default mode is cluster, as in Nacos. With -p embedded, the server starts
standalone if no cluster is configured. Embedded storage keeps configs, users and
namespaces on the nodes; external storage keeps them in the database set by db.url.

If the binary is installed as DIR/target/nactor, the default home directory is DIR.
Otherwise it is the current directory.

Settings are read from these sources; later ones override earlier ones:
conf/application.properties, environment variables, --set, other flags.
See docs/settings.md for all settings. The port is the setting server.port (8848).

A new cluster needs the same member list on every node, or the same --join and
--bootstrap-expect. You can keep these flags for later starts: if the cluster already
exists, the node joins it.

--replace-node acts only on data that is damaged, or that belongs to a removed member or
to another cluster. A healthy member keeps its data, so you can keep this flag too.

` + exit.ServerHelp,
		Example: `  # Start a standalone server
  nactor server -m standalone

  # Use another home directory and port
  nactor server -m standalone --home /srv/nacos --set server.port=8858

  # Start a server for tests on free ports; nactor ready --print-address finds it
  nactor server -m standalone --home "$(mktemp -d)" --set server.port=0

  # Run this on three machines to start a cluster. They share a key from nactor secret,
  # in the variable NACTOR_CLUSTER_KEY or in conf/application.properties
  nactor server -m cluster -p embedded --join 10.0.0.1:8848 --bootstrap-expect 3

  # Or give each of them the member list, as in Nacos
  nactor server -m cluster -p embedded -c 10.0.0.1:8848,10.0.0.2:8848,10.0.0.3:8848

  # Add a node to a running cluster
  nactor server -m cluster -p embedded --join 10.0.0.1:8848`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Clustered = hasClusterFlags(cmd.Flags(), o)
			stdout := logging.NewWriter(cmd.OutOrStdout()) // whatever reads it may stop doing so
			defer stdout.Flush()
			cmd.Root().SetErr(logging.NewWriter(cmd.ErrOrStderr()))
			return withPodHint(runServer(cmd.Context(), program, o, replace, stdout, cmd.ErrOrStderr()))
		},
	}
	f := c.Flags()
	serverFlags(f, &o, &replace)
	c.SetFlagErrorFunc(suggestSetting)
	return c
}

// withPodHint adds advice for a pod of the nacos-k8s chart or manifests, whose image was changed to Nactor's.
func withPodHint(err error) error {
	if err == nil || os.Getenv("KUBERNETES_SERVICE_HOST") == "" || os.Getenv("NACOS_APPLICATION_PORT")+os.Getenv("NACOS_SERVER_PORT") == "" {
		return err
	}
	return fmt.Errorf("%w\nIf this pod ran Nacos until now, restore its image, delete it, and follow docs/kubernetes-migration.md instead", err)
}

// suggestSetting explains an unknown flag that stands for a setting, such as --port or Spring's
// --server.port.
func suggestSetting(_ *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	name := unknown.GetSpecifiedName()
	for _, k := range settings.Keys() {
		if k.Name == name || k.Name == "server."+name {
			return fmt.Errorf("%w; use --set %s=VALUE", err, k.Name)
		}
	}
	return err
}

func serverFlags(f *pflag.FlagSet, o *settings.Options, replace *bool) {
	f.StringVarP(&o.Mode, "mode", "m", "", "server `mode`: standalone or cluster (default: see above)")
	f.StringVarP(&o.Storage, "storage", "p", "", "storage `type`: embedded or external")
	f.StringVarP(&o.Members, "members", "c", "", "cluster members as `ip:port,ip:port`; overrides conf/cluster.conf")
	f.StringSliceVar(&o.Join, "join", nil, "join the cluster of the node at `host:port` (repeatable)")
	f.StringVar(&o.Expect, "bootstrap-expect", "", "form a new cluster once this `number` of nodes have joined each other")
	f.BoolVar(replace, "replace-node", false, "if the cluster cannot use this node's data, archive it and join as a new node")
	f.StringVar(&o.Home, "home", "", "home `directory` with conf, data and logs (default: see above)")
	f.StringVar(&o.AsVersion, "as-version", "", "run as this Nacos `version`, such as 1.4.2")
	f.StringArrayVar(&o.Set, "set", nil, "set a property as `key=value` (repeatable)")
}

// hasClusterFlags reports whether a cluster flag was passed, even with an empty value: that usually
// means a forgotten member list.
func hasClusterFlags(f *pflag.FlagSet, o settings.Options) bool {
	return f.Changed("members") || f.Changed("join") || f.Changed("bootstrap-expect") || f.Changed("mode") && o.Mode == ""
}

// runServer loads the settings, locks the home, opens the logs and runs the node until it stops.
func runServer(ctx context.Context, program Program, o settings.Options, replace bool, stdout, stderr io.Writer) error {
	// By default a Go crash exits with 2, which service managers would take for exit.Usage and not
	// restart. This makes it end with SIGABRT.
	debug.SetTraceback("crash")
	if os.Getenv("GOTRACEBACK") == "" {
		disableCoreDumps() // they would contain passwords and keys
	}
	cfg, err := settings.Load(o)
	if err == nil {
		err = cmp.Or(CheckRequired(cfg), node.CheckEmbeddedData(cfg), cfg.HTTP.Check(), cfg.GRPC.Check())
	}
	if err != nil {
		return exit.With(exit.Usage, err)
	}
	home, err := homedir.Acquire(cfg.DataDir())
	if err != nil {
		return withOwnerHint(err, cfg.DataDir())
	}
	defer home.Release()
	if archiveDir, err := recovery.Finish(cfg.DataDir()); err != nil {
		return exit.With(exit.Data, err)
	} else if archiveDir != "" {
		fmt.Fprintf(stdout, "An interrupted recovery was completed; the old files are in %s\n", archiveDir)
	}
	if replace && cfg.Mode != settings.Cluster {
		return exit.With(
			exit.Usage,
			errors.New("--replace-node requires cluster mode: a standalone server has no peers to copy its data from"),
		)
	}
	logs, err := logging.Open(cfg.LogDir(), cfg.Logging)
	if err != nil {
		return withOwnerHint(err, cfg.LogDir())
	}
	defer logs.Close()
	slog.SetDefault(logs.Main) // for libraries that use the default logger
	var gcTuner sync.WaitGroup
	defer gcTuner.Wait()
	gcCtx, stopGCTuner := context.WithCancel(context.Background())
	defer stopGCTuner()
	if err := setMemoryLimit(gcCtx); err != nil {
		logs.Main.Warn("cannot detect the memory limit; set GOMEMLIMIT if there is one", "err", err)
	}
	var shortOfCPU atomic.Bool
	gcTuner.Go(func() { tuneGC(gcCtx, shortOfCPU.Load) })

	banner := func(port int) { printBanner(stdout, cfg, program.Version, port, os.Getpid()) }
	var listening func(port int)
	if cfg.Port == 0 {
		listening = banner
	} else {
		banner(cfg.Port)
	}
	warn := func(text string) {
		logs.Main.Warn(text)
		fmt.Fprintln(stdout, "Warning:", text)
	}
	for _, w := range cfg.Warnings {
		warn(w)
	}
	signals, stop := stopSignals()
	defer stop()
	probes := make(chan os.Signal, 1)
	notifyProbes(probes)
	defer signal.Stop(probes)
	log := func(text string) {
		logs.Main.Info(text)
		fmt.Fprintln(stdout, text)
	}
	serving := func(addr string) error {
		if err := home.WriteAddr(addr); err != nil { // a full disk must not prevent the start
			warn(err.Error())
		}
		return nil
	}
	var replacement *raftpeers.Replacement
	if replace {
		replacement = &raftpeers.Replacement{}
	}
	p := process{
		start: func(ctx context.Context) (runner, error) {
			shortOfCPU.Store(false) // a replaced node does not report the end of its overload
			if err := program.BeforeStart(ctx, cfg, log); err != nil {
				return nil, err
			}
			return startNode(ctx, node.Options{
				Config: cfg, Logs: logs, Replace: replacement, Serving: serving, ShortOfCPU: shortOfCPU.Store,
				Version: program.Version, Commit: program.Commit, Listening: listening,
				Print: func(text string) { fmt.Fprintln(stdout, text) },
			})
		},
		signals: signals,
		probes:  probes,
		delay:   cfg.ShutdownDelay,
		ready: func() {
			started := startedLine(cfg)
			logs.Main.Info(started)
			fmt.Fprintln(stdout, started)
		},
		log: log,
	}
	if replace {
		err = p.runReplacing(ctx, func() (string, error) { return quorum.ReplaceNode(cfg.DataDir()) })
	} else {
		err = p.run(ctx)
	}
	if err != nil {
		logs.Main.Error("Nacos ended", "err", err)
		fmt.Fprintf(stderr, "Nacos failed, please see %s/nacos.log for more details.\n", cfg.LogDir())
	}
	return err
}

// withOwnerHint says how to fix a directory that this user may not write to. Nacos's images run as
// root, and Docker creates a mounted directory for root.
func withOwnerHint(err error, dir string) error {
	uid := os.Geteuid()
	if !errors.Is(err, fs.ErrPermission) || uid <= 0 {
		return err
	}
	return fmt.Errorf("%w. This server runs as user %d: run chown -R %[2]d on %s, or on the directory that is mounted there. "+
		"In Kubernetes, set securityContext.fsGroup", err, uid, dir)
}

// CheckRequired returns an error if the storage or cluster mode lacks a required setting.
func CheckRequired(cfg *settings.Config) error {
	lacksDatabase := cfg.Storage == settings.External && len(cfg.Database.Servers) == 0
	lacksMembers := cfg.Mode == settings.Cluster && !cfg.HasMembers()
	switch {
	case lacksDatabase && lacksMembers && cfg.Database.Platform == "":
		return errors.New("for a single server, add -m standalone (in a container, set MODE=standalone).\n" +
			"The default mode is cluster, which needs a member list, and -p embedded or a database: see docs/clustering.md")
	case lacksDatabase:
		instead := "start with -p embedded"
		if cfg.Database.Platform != "" {
			instead = "remove spring.datasource.platform and spring.sql.init.platform, and " + instead
		}
		return errors.New("external storage is selected but no database is configured: " +
			"set db.url, db.user and db.password in conf/application.properties, or " + instead +
			" to store configs, users and namespaces on the nodes. " +
			"In a container, set MYSQL_SERVICE_HOST and MYSQL_SERVICE_DB_NAME, EMBEDDED_STORAGE=embedded, or MODE=standalone")
	case lacksMembers:
		why := ""
		if cfg.ClusterHint != "" {
			why = " (" + cfg.ClusterHint + ")"
		}
		return errors.New("cluster mode requires a member list" + why + ": set it in conf/cluster.conf or with -c, " +
			"set address.server.domain, or use --join, with --bootstrap-expect for a new cluster; for a single server, use -m standalone. " +
			cfg.MembersAdvice())
	}
	return nil
}

// ProcessOptions returns the flags and environment of a running server, if /proc provides them.
func ProcessOptions(pid int) (o settings.Options, known bool) {
	proc, err := procfs.NewProc(pid)
	if err != nil {
		return o, false
	}
	args, argsErr := proc.CmdLine()
	environ, environErr := proc.Environ()
	if argsErr != nil || environErr != nil || len(args) < 2 || args[1] != "server" {
		return o, false
	}
	f := pflag.NewFlagSet("server", pflag.ContinueOnError)
	var replace bool
	serverFlags(f, &o, &replace)
	// CmdLine drops empty arguments at the end, but the last flag may have an empty value.
	if f.Parse(append(args[2:], "")) != nil {
		return settings.Options{}, false // the flags of another release
	}
	o.Clustered = hasClusterFlags(f, o)
	o.Environ = environ
	return o, true
}

// startNode starts the node of a server process.
func startNode(ctx context.Context, o node.Options) (runner, error) {
	n, err := node.Start(ctx, o)
	if err != nil {
		return nil, err // not n: a nil *Node would be a non-nil runner
	}
	return n, nil
}
