package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/recovery"
)

func serverCommand() *cobra.Command {
	var o settings.Options
	var replace bool
	c := &cobra.Command{
		Use:   "server",
		Short: "Run a node in the foreground",
		Long: "Runs a node until SIGTERM or SIGINT. bin/startup.sh does this in the background.\n\n" +
			"Settings come from conf/application.properties in the home, the environment, --set and flags. If a\n" +
			"setting is in several of these, the last one counts. docs/settings.md lists all settings.\n\n" + exitCodesHelp,
		Example: "  nactor server -m standalone\n" +
			"  nactor server -m cluster -p embedded -c 10.0.0.1:8848,10.0.0.2:8848,10.0.0.3:8848 --set nactor.cluster.key=…\n" +
			"  nactor server -m cluster -p embedded --join 10.0.0.1:8848 --set nactor.cluster.key=…\n" +
			"  nactor server -m standalone --home /srv/nacos --set server.port=8858",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Clustered = clustered(cmd.Flags(), o)
			return runServer(cmd.Context(), o, replace, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := c.Flags()
	serverFlags(f, &o, &replace)
	return c
}

func serverFlags(f *pflag.FlagSet, o *settings.Options, replace *bool) {
	f.StringVarP(&o.Mode, "mode", "m", "", "standalone or cluster (default cluster, as in Nacos; with -p embedded standalone, if nothing speaks of a cluster)")
	f.StringVarP(&o.Storage, "storage", "p", "", "embedded: keep configurations, users and namespaces in the home; external: in the database that is configured")
	f.StringVarP(&o.Members, "members", "c", "", "nodes of the cluster, `ip:port,ip:port`; replaces conf/cluster.conf")
	f.StringSliceVar(&o.Join, "join", nil, "join the cluster of this node, `host:port`; may be given several times")
	f.BoolVar(replace, "replace-node", false, "move damaged data of this node away, and join the cluster as a new node")
	f.StringVar(&o.Home, "home", "", "`directory` with conf, data and logs (default: the directory above target/nactor, else the current one)")
	f.StringVar(&o.AsVersion, "as-version", "", "run as this `version` of Nacos, such as 1.4.2")
	f.StringArrayVar(&o.Set, "set", nil, "set a property, `key=value`; may be given several times")
}

// clustered reports whether a flag of clusters is given, maybe with nothing in it: a list that was forgotten.
func clustered(f *pflag.FlagSet, o settings.Options) bool {
	return f.Changed("members") || f.Changed("join") || f.Changed("mode") && o.Mode == ""
}

// runServer is the life of a server process: settings, home, logs, node.
func runServer(ctx context.Context, o settings.Options, replace bool, stdout, stderr io.Writer) error {
	cfg, err := settings.Load(o)
	if err == nil {
		err = incomplete(cfg)
	}
	if err != nil {
		return &coded{exitUsage, err}
	}
	home, err := takeHome(cfg.DataDir())
	if err != nil {
		return err
	}
	defer home.leave()
	if kept, err := recovery.Finish(cfg.DataDir()); err != nil {
		return &coded{exitData, err}
	} else if kept != "" {
		fmt.Fprintf(stdout, "An interrupted recovery was completed; the old files are in %s\n", kept)
	}
	if replace {
		if cfg.Mode != settings.Cluster {
			return &coded{exitUsage, errors.New("--replace-node is for a node of a cluster: a server on its own has nobody to get its data from")}
		}
		aside, err := quorum.ReplaceNode(cfg.DataDir())
		if err != nil {
			return &coded{exitData, err}
		}
		fmt.Fprintf(stdout, "The data of this node was moved to %s; it joins the cluster as a new node\n", aside)
	}
	logs, err := logging.Open(cfg.LogDir(), cfg.Logging)
	if err != nil {
		return err
	}
	defer logs.Close()
	slog.SetDefault(logs.Main)                // for libraries that log by themselves
	if _, err := memlimit.Set(); err != nil { // GOMEMLIMIT, unless it is set: 0.9 of what the cgroup allows
		logs.Main.Warn("it is not known how much memory this process may use: set GOMEMLIMIT if there is a limit", "err", err)
	}
	var pacing sync.WaitGroup
	defer pacing.Wait()
	paced, unpace := context.WithCancel(context.Background())
	defer unpace()
	pacing.Go(func() { paceCollector(paced) })

	banner(stdout, cfg, os.Getpid())
	for _, w := range cfg.Warnings {
		logs.Main.Warn(w)
		fmt.Fprintln(stdout, "Warning:", w)
	}
	signals, stop := stopSignals()
	defer stop()
	say := func(text string) {
		logs.Main.Info(text)
		fmt.Fprintln(stdout, text)
	}
	p := process{
		start: func(ctx context.Context) (runner, error) {
			if err := succeedJava(ctx, cfg, say); err != nil {
				return nil, err
			}
			return startNode(ctx, cfg, logs, home.announce)
		},
		signals: signals,
		ready: func() {
			started := startedLine(cfg)
			logs.Main.Info(started)
			fmt.Fprintln(stdout, started)
		},
		say: say,
	}
	err = p.run(ctx)
	if err != nil {
		logs.Main.Error("Nacos ended", "err", err)
		fmt.Fprintf(stderr, "Nacos failed, please see %s/nacos.log for more details.\n", cfg.LogDir())
	}
	return err
}

// incomplete refuses settings that lack something.
func incomplete(cfg *settings.Config) error {
	switch {
	case cfg.Storage == settings.External && len(cfg.Database.Servers) == 0:
		instead := "start with -p embedded"
		if cfg.Database.Platform != "" {
			instead = "remove spring.datasource.platform and " + instead
		}
		return errors.New("configurations, users and namespaces are to be in a database, and none is named: set db.url, db.user and db.password in conf/application.properties, or " + instead + " to keep them on the nodes")
	case cfg.Mode == settings.Cluster && len(cfg.Peers)+len(cfg.Join) == 0:
		why := ""
		if cfg.ClusterSign != "" {
			why = " (" + cfg.ClusterSign + ")"
		}
		return errors.New("cluster mode needs to know its nodes" + why + ": list them in conf/cluster.conf or with -c, or name a living one with --join; a node that is to be alone starts with -m standalone")
	}
	return nil
}
