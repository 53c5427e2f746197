// Package inspect has the commands that check a server: ready, pid, doctor and debug.
package inspect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/doctor"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/cmd/nactor/node"
	"nactor/cmd/nactor/server"
	"nactor/internal/migrate/compat"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

// DoctorCommand returns nactor doctor.
func DoctorCommand() *cobra.Command {
	var server, home string
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check a server and its cluster for common misconfigurations",
		Long: `Checks a home directory, the server running in it and all nodes of its cluster, and
suggests a fix for each problem. It changes nothing.

It checks for misspelled or ignored settings, low disk space, closed ports, clock
skew, expiring certificates, resource limits, overload, nodes that disagree, default
passwords and keys, and features that work only in Nacos. It shows how many more
clients each node has memory for. On Linux it uses the flags and environment that
the running server was started with.

Exits with 1 if any finding has the level "wrong", for example if no server is running,
and with 0 otherwise.`,
		Example: `  # Check the server in the default home directory, or in another one
  nactor doctor
  nactor doctor --home /opt/nacos

  # Check a cluster as its clients see it, also through a load balancer
  nactor doctor --server nacos.example.com:8848`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var findings []doctor.Finding
			switch {
			case server != "" && home != "":
				return exit.With(exit.Usage, errors.New("--server and --home are mutually exclusive"))
			case server != "":
				findings = checkCluster(cmd.Context(), server)
			default:
				dir, err := homedir.Find(home)
				if err != nil {
					return err
				}
				findings, err = checkHome(cmd.Context(), dir)
				if home == "" && homedir.DeniedPackageHome(dir, err) {
					findings = append(checkCluster(cmd.Context(), cli.DefaultServer), doctor.Finding{Check: "settings", Level: doctor.Note,
						Found: "this user cannot read " + dir + ", so only " + cli.DefaultServer + " was checked", Advice: "run this with sudo"})
				} else if err != nil {
					return err
				}
			}
			var failed error
			if slices.ContainsFunc(findings, func(f doctor.Finding) bool { return f.Level == doctor.Wrong }) {
				failed = exit.ErrSilent
			}
			if asJSON {
				body, err := json.Marshal(findings)
				if err != nil {
					return err
				}
				return cmp.Or(cli.PrintJSON(cmd.OutOrStdout(), body), failed)
			}
			return cmp.Or(cli.PrintFindings(cmd.OutOrStdout(), findings), failed)
		},
	}
	f := c.Flags()
	f.StringVar(&server, "server", "", "`host:port` of a server or load balancer")
	f.StringVar(&home, "home", "", cli.HomeFlagHelp)
	f.BoolVar(&asJSON, "json", false, "print the findings as JSON")
	return c
}

// checkCluster checks a cluster over the network from this machine.
func checkCluster(ctx context.Context, server string) []doctor.Finding {
	findings := doctor.Cluster(ctx, server, api.Options{Token: cli.ServerEnv.Tokens(server)})
	return cli.NameServer(findings, server)
}

// checkHome checks a home directory and, if a server is running in it, its cluster.
func checkHome(ctx context.Context, home string) ([]doctor.Finding, error) {
	pid, addr, err := homedir.RunningServer(homedir.DataDir(home))
	if err != nil {
		return nil, err
	}
	o, known := server.ProcessOptions(pid)
	o.Home = home
	cfg, err := settings.Load(o)
	if err == nil && known {
		err = cmp.Or(server.CheckRequired(cfg), node.CheckEmbeddedData(cfg))
	}
	findings := slices.Concat(doctor.Home(cfg, err), doctor.NextBoot(home, pid), doctor.Firewall(home))
	if properties, err := settings.LoadProperties(o); err == nil { // also if they are invalid, as a Nacos's often are
		findings = slices.Concat(findings, compat.Home(properties), doctor.Secrets(properties))
		if pid == 0 { // a running server reports this itself
			findings = append(findings, node.InspectDatabase(ctx, properties)...)
		}
	}
	if err != nil {
		return findings, nil
	}
	if !known { // guess the flags that it would be started with
		if len(cfg.Database.Servers) == 0 {
			cfg.Storage = settings.Embedded
		}
		if !cfg.HasMembers() {
			cfg.Mode = settings.Standalone
		}
	}
	findings = append(findings, doctor.Connectivity(ctx, cfg, runningPeers(ctx, cfg))...)
	switch {
	case pid == 0:
		findings = append(findings, doctor.Finding{
			Check: "server", Level: doctor.Wrong,
			Found:  "no server is running in " + home,
			Advice: "start it, or specify another one with --home or --server",
		})
	case addr == "":
		findings = append(findings, doctor.Finding{
			Check: "server", Level: doctor.Note,
			Found:  "the server is starting and does not respond yet",
			Advice: "wait for it with nactor ready --timeout 60s --home " + strconv.Quote(home),
		})
	default:
		if homedir.ChangedSinceStart(cfg) {
			findings = append(findings, doctor.Finding{
				Check: "settings", Level: doctor.Note,
				Found:  "the configuration files have changed since the server was started",
				Advice: "restart it to apply them; in a cluster, only while the other nodes are ready",
			})
		}
		cluster := checkCluster(ctx, homedir.Dialable(addr))
		findings = slices.DeleteFunc(findings, func(local doctor.Finding) bool { // the server checks its home too
			return slices.ContainsFunc(cluster, func(f doctor.Finding) bool { return strings.HasSuffix(f.Found, local.Found) })
		})
		findings = append(findings, cluster...)
	}
	return findings, nil
}

// runningPeers returns the addresses of the other configured members that are running Nactor.
func runningPeers(ctx context.Context, cfg *settings.Config) (running []string) {
	for _, p := range cfg.Peers {
		if p == (settings.Peer{Host: cfg.IP, Port: cfg.Port}) {
			continue
		}
		if state, err := cli.NewAnonymousClient(api.NodeURL(ctx, p.String())).State(ctx); err == nil && !switchover.Is1X(state.Version) {
			running = append(running, p.String())
		}
	}
	return running
}
