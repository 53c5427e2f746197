package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"nactor/cmd/nactor/doctor"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

func doctorCommand() *cobra.Command {
	var server, home string
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Look at a server for what an experienced operator would mend",
		Long: "Looks at a home, at the server that runs there, and at all nodes of its cluster: settings that are\n" +
			"misspelt or ignored, disk, ports, clocks, limits, members that disagree, passwords and keys that\n" +
			"everybody knows. It says what to do about each, and changes nothing. It looks with the settings that\n" +
			"the server was started with, where the system tells them.\n\n" +
			"The exit code is 0 if nothing is wrong, else 1.",
		Example: "  nactor doctor\n" +
			"  nactor doctor --home /opt/nacos\n" +
			"  nactor doctor --server nacos.example.com:8848    # as clients see it, a load balancer too",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var findings []doctor.Finding
			switch {
			case server != "" && home != "":
				return &coded{exitUsage, errors.New("--server and --home both say which server: give one")}
			case server != "":
				findings = examine(cmd.Context(), server)
			default:
				dir, err := settings.FindHome(home)
				if err != nil {
					return &coded{exitUsage, err}
				}
				if findings, err = examineHome(cmd.Context(), dir); err != nil {
					return err
				}
			}
			var ill error
			if slices.ContainsFunc(findings, func(f doctor.Finding) bool { return f.Level == doctor.Wrong }) {
				ill = errSilent
			}
			if asJSON {
				body, err := json.Marshal(findings)
				return cmp.Or(err, printJSON(cmd.OutOrStdout(), body), ill)
			}
			return cmp.Or(printFindings(cmd.OutOrStdout(), findings), ill)
		},
	}
	f := c.Flags()
	f.StringVar(&server, "server", "", "`host:port` of a server, or of what stands in front of it")
	f.StringVar(&home, "home", "", "`directory` of a server (default as for nactor server)")
	f.BoolVar(&asJSON, "json", false, "print the findings as JSON")
	return c
}

// examine looks at a cluster from here.
func examine(ctx context.Context, server string) []doctor.Finding {
	name := newClient(server).Name()
	return doctor.Cluster(ctx, server, api.Options{Token: func() string { return tokenFor(name) }})
}

// examineHome looks at a home, and at the cluster if a server runs there.
func examineHome(ctx context.Context, home string) ([]doctor.Finding, error) {
	pid, addr, err := servedBy(dataOf(home))
	if err != nil {
		return nil, err
	}
	o, told := startedWith(pid)
	o.Home = home
	cfg, err := settings.Load(o)
	if err == nil && told {
		err = incomplete(cfg)
	}
	findings := doctor.Home(cfg, err)
	if err != nil {
		return findings, nil
	}
	if !told { // what flags would say
		if len(cfg.Database.Servers) == 0 {
			cfg.Storage = settings.Embedded
		}
		if len(cfg.Peers)+len(cfg.Join) == 0 {
			cfg.Mode = settings.Standalone
		}
	}
	findings = append(findings, doctor.Between(ctx, cfg, others(ctx, cfg))...)
	switch {
	case pid == 0:
		findings = append(findings, doctor.Finding{Check: "server", Level: doctor.Note, Found: "no server runs in " + home, ToDo: "start it, and run this again: there is more to look at"})
	case addr == "":
		findings = append(findings, doctor.Finding{Check: "server", Level: doctor.Note, Found: "the server is starting and does not answer yet", ToDo: "wait for it with nactor ready --timeout 60s"})
	default:
		if changedSinceStart(cfg) {
			findings = append(findings, doctor.Finding{Check: "settings", Level: doctor.Note, Found: "they have changed since the server was started", ToDo: "restart it to use them"})
		}
		findings = append(findings, examine(ctx, dialable(addr))...)
	}
	return findings, nil
}

// others returns the listed nodes of Nactor that run, without the one of these settings.
func others(ctx context.Context, cfg *settings.Config) (running []string) {
	for _, p := range cfg.Peers {
		if p == (settings.Peer{Host: cfg.IP, Port: cfg.Port}) {
			continue
		}
		if state, err := newClient(p.String()).State(ctx); err == nil && !switchover.Old(state.Version) {
			running = append(running, p.String())
		}
	}
	return running
}

// startedWith returns the flags and the environment that a server was started with, where the system tells them.
func startedWith(pid int) (o settings.Options, told bool) {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	environ, err2 := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	if err != nil || err2 != nil || len(args) < 2 || args[1] != "server" {
		return o, false
	}
	f := pflag.NewFlagSet("server", pflag.ContinueOnError)
	var replace bool
	serverFlags(f, &o, &replace)
	if f.Parse(args[2:]) != nil {
		return settings.Options{}, false // of another release
	}
	o.Clustered, o.Environ = clustered(f, o), strings.Split(string(environ), "\x00")
	return o, true
}
