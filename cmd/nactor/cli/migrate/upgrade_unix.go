//go:build !windows

package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"nactor/bin"
	"nactor/cluster/guard"
	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/cli/data"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/cmd/nactor/node"
	"nactor/cmd/nactor/server"
	"nactor/internal/auth"
	"nactor/internal/finding"
	"nactor/internal/migrate/cutover"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/migrate/rolling"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

func upgradeReplaceCommand() *cobra.Command {
	var o machine.Options
	var identity identityFlag
	var together cutover.Options
	var skipCopy bool
	c := &cobra.Command{
		Use:   "replace",
		Short: "Replace a Java Nacos node with Nactor",
		Long: `Replaces the Java Nacos running in a home directory on this machine with Nactor, at the
same address. All instances stay registered. Run the command as the user that runs Nacos.
The settings that Nacos gets from JVM flags, environment variables and other files are
written to conf/application.properties. The unit or script that used to start Nacos then
starts Nactor.

Nacos 2.x or 3.x with an external database: run the command on all machines. They wait for
each other, and switch together once you confirm, with a pause of a few seconds. A firewall
rule blocks Nacos's clients during the last copy, so that no change is lost. The rule
needs nft or iptables, as root or by sudo without a password.
Until you confirm, an interruption cancels the switch on all machines. If the command is
interrupted or fails after that, run it again on that machine at once: while a machine
still runs Nacos, its clients and Nactor's clients cannot discover each other.

Nacos 1.4, or 2.0 in 1.x mode: run the command on one machine at a time. Each node is
unreachable for one to four seconds, while the other nodes serve. If the command is
interrupted, run it again to resume, or run "nactor upgrade return" to roll back.`,
		Example: `  nactor upgrade replace --home /opt/nacos`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runProcedure(cmd, &identity, o, func(ctx context.Context, o machine.Options) error {
				return byVersion(ctx, cmd, o, together, cutover.Replace, func() error { return rolling.Replace(ctx, o, skipCopy) })
			})
		},
	}
	f := c.Flags()
	f.StringVar(&o.Home, "home", "", "home `directory` of the Java node (default: DIR, if this binary is DIR/target/nactor)")
	f.StringVarP(&o.Storage, "storage", "p", "", "storage `type`: embedded or external (default: same as the Java node)")
	f.StringVar(&o.RestartCommand, "restart", "", "`command` that restarts the node, if systemd or a supervisor manages it")
	f.BoolVar(&skipCopy, "skip-copy", false, "continue even if configs and users cannot be read from the last Java node")
	f.BoolVar(&o.Force, "force", false, "stop the node even if the other nodes may lack some of its data,\n"+
		"or if a setting, a feature, or the unit or script that starts Nacos would not work with Nactor")
	addFirewallFlag(c, &together, "changes of the last seconds can be lost")
	addYesFlag(c, &together)
	identity.addFlag(c)
	return c
}

// exitNotRunning is the exit code of Nacos's shutdown.sh if no server is running.
const exitNotRunning = 255

func upgradeStopCommand() *cobra.Command {
	var o machine.Options
	var identity identityFlag
	c := &cobra.Command{
		Use:   "stop",
		Short: "Stop a Java Nacos node without losing instances",
		Long: `Prepares the other Java nodes of the cluster, and stops the Java node running in a
home directory on this machine. If the command cannot verify that the other nodes have
all of this node's data, it fails and leaves the node running.
Nactor's bin/shutdown.sh runs this command if the home runs Java.

Exits with 255 if no Java node is running in the home directory.`,
		Example: `  nactor upgrade stop --home /opt/nacos`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := runProcedure(cmd, &identity, o, rolling.Stop)
			if errors.Is(err, rolling.ErrNotRunning) {
				fmt.Fprintln(cmd.OutOrStdout(), "No nacosServer running.")
				return exit.With(exitNotRunning, exit.ErrSilent)
			}
			return err
		},
	}
	c.Flags().StringVar(&o.Home, "home", "", "home `directory` of the Java node (default: DIR, if this binary is DIR/target/nactor)")
	addForceFlag(c, &o)
	identity.addFlag(c)
	return c
}

// upgradeCheckStopCommand is run by bin/shutdown.sh before it stops a Nactor node.
func upgradeCheckStopCommand() *cobra.Command {
	var o machine.Options
	var identity identityFlag
	c := &cobra.Command{
		Use:    "check-stop",
		Short:  "Check that the Java nodes do not need this Nactor node",
		Hidden: true,
		RunE:   func(cmd *cobra.Command, _ []string) error { return runProcedure(cmd, &identity, o, rolling.CheckStop) },
	}
	c.Flags().StringVar(&o.Home, "home", "", "home `directory` of the node (default: DIR, if this binary is DIR/target/nactor)")
	addForceFlag(c, &o)
	identity.addFlag(c)
	return c
}

func upgradeReturnCommand() *cobra.Command {
	var o machine.Options
	var identity identityFlag
	var together cutover.Options
	c := &cobra.Command{
		Use:   "return",
		Short: "Roll a node back to Java Nacos",
		Long: `Stops Nactor and restarts the Java node that it replaced.

Nacos 2.x or 3.x: run the command on all machines. They switch together once you confirm.
A firewall rule blocks clients until Nacos has all instances, overrides, service settings
and switches. The rule needs nft or iptables, as root or by sudo without a password.
Until you confirm, an interruption cancels the switch on all machines. If the command is
interrupted or fails after that, run it again on that machine at once: until it has
finished, the firewall rule can keep blocking clients, even after a reboot.

Nacos 1.4: roll back one node at a time. That is possible until double write is turned off.
The Java node receives all instances and, with embedded storage, the configs and users.
As soon as one Java node is back, the Java nodes are the source of truth again, and 2.x
clients are rejected. If the command is interrupted, run it again to resume.
After an interrupted "nactor upgrade replace", the command restores the home directory to
its previous state. After a manual downgrade, it repairs what the Java node has missed.`,
		Example: `  nactor upgrade return --home /opt/nacos`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runProcedure(cmd, &identity, o, func(ctx context.Context, o machine.Options) error {
				return byVersion(ctx, cmd, o, together, cutover.Return, func() error { return rolling.Rollback(ctx, o) })
			})
		},
	}
	f := c.Flags()
	f.StringVar(&o.Home, "home", "", "home `directory` of the node (default: DIR, if this binary is DIR/target/nactor)")
	f.StringVarP(&o.Storage, "storage", "p", "", "storage `type` of the Java node: embedded or external (default: as before)")
	addFirewallFlag(c, &together, "calls between applications can fail")
	f.StringVar(&o.StopCommand, "stop", "", "`command` that stops the node, if systemd or a supervisor manages it;\n"+
		"without --restart, Java then runs outside of that unit or supervisor")
	f.StringVar(&o.RestartCommand, "restart", "", "`command` that restarts the node, if systemd or a supervisor manages it")
	addYesFlag(c, &together)
	f.BoolVar(&o.Force, "force", false, "stop Nactor even if the other nodes may lack some of its data, or Java may not start;\n"+
		"also discards your edits of the addresses and secrets that were carried over from Java")
	identity.addFlag(c)
	return c
}

func addForceFlag(c *cobra.Command, o *machine.Options) {
	c.Flags().BoolVar(&o.Force, "force", false, "stop the node even if the other nodes may lack some of its data,\nor a setting cannot be carried over")
}

func addFirewallFlag(c *cobra.Command, o *cutover.Options, loss string) {
	c.Flags().BoolVar(&o.Firewall, "firewall", true, "block the clients of a Nacos 2.x or 3.x during the switch;\nwith --firewall=false, "+loss)
}

func addYesFlag(c *cobra.Command, o *cutover.Options) {
	c.Flags().BoolVarP(&o.Yes, "yes", "y", false, "switch all machines of a Nacos 2.x or 3.x without asking")
}

// byVersion runs a cutover for a later Nacos, and otherwise nodeByNode.
func byVersion(
	ctx context.Context, cmd *cobra.Command, common machine.Options, o cutover.Options,
	together func(context.Context, cutover.Options) error, nodeByNode func() error,
) (err error) {
	o.Machine, err = machine.Open(common)
	if err != nil {
		return err
	}
	if !cutover.Begun(o.Home) && !rolling.RunsLaterNacos(ctx, o.Machine) {
		return nodeByNode()
	}
	o.Prompt = func() <-chan string { return promptSwitch(cmd) }
	o.Storage = node.CutoverStorage{}
	o.Scripts = bin.Scripts
	o.NewLink = node.NewCutoverLink
	o.Release = api.UserAgent
	o.Unsupported = checkUnsupported
	decided, stop := cli.Stoppable(cmd.Context())
	defer stop()
	o.Decided = decided
	return together(ctx, o)
}

// promptSwitch delivers a line of input, or "" at its end.
func promptSwitch(cmd *cobra.Command) <-chan string {
	fmt.Fprint(cmd.OutOrStdout(), "\n      All machines are ready. Switch them now? One answer counts for all. [y/N] ")
	answer := make(chan string, 1)
	go func() { // a read of the terminal cannot be canceled; it ends with the process
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answer <- line
	}()
	return answer
}

// checkMachine makes the checks of nactor upgrade replace on a home.
func checkMachine(ctx context.Context, client *distro.Client, h inspectedHome, unsupported []finding.Finding) []finding.Finding {
	if h.dir == "" {
		return nil
	}
	if h.java == nil {
		if err := machine.CheckNoStrayJava(h.dir); err != nil {
			return []finding.Finding{{Check: "boot", Level: finding.Blocker, Found: err.Error()}}
		}
		return []finding.Finding{{Check: "boot", Level: finding.Warning, Found: "no Java node runs in " + h.dir + ", so its start was not checked"}}
	}
	m := machine.OpenToInspect(machine.Options{Home: h.dir, Client: client, Out: io.Discard, Env: ReplaceEnv}, h.java)
	if rolling.RunsLaterNacos(ctx, m) {
		return cutover.Preflight(ctx, m, unsupported)
	}
	return rolling.Preflight(ctx, m)
}

// runProcedure fills in the remaining options and runs a replacement or rollback.
func runProcedure(
	cmd *cobra.Command,
	identity *identityFlag,
	o machine.Options,
	run func(context.Context, machine.Options) error,
) (err error) {
	o.Client, err = identity.client()
	if err != nil {
		return err
	}
	o.Out, o.Env = cmd.OutOrStdout(), ReplaceEnv
	// The output may be piped to a command that exits early, such as head. SIGPIPE must not abort
	// the procedure halfway.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := cli.Interruptible(cmd.Context())
	defer stop()
	err = run(ctx, o)
	if _, ok := errors.AsType[*machine.UsageError](err); ok {
		return exit.With(exit.Usage, err)
	}
	return err
}

// ReplaceEnv is what the procedures get on a real machine.
var ReplaceEnv = &machine.Env{
	CheckSettings: func(cfg *settings.Config) error {
		return cmp.Or(server.CheckRequired(cfg), node.CheckKey(cfg), cfg.HTTP.Check(), cfg.GRPC.Check())
	},
	CanJoin: func(ctx context.Context, cfg *settings.Config, nodes []string) error {
		if err := node.CheckDataDir(cfg); err != nil {
			return err
		}
		return node.Check(ctx, cfg, nodes)
	},
	OperatorKey: operatorKey,
	Accounts:    node.DatabaseAccounts,

	CheckJava: machine.Command.CheckFiles,
	Launchers: launcher.Inspect,
	FindJava:  machine.FindJava,
	Install:   func(home string) (string, error) { return machine.Install(home, bin.Scripts) },
	Start:     machine.Start,
	Signal:    syscall.Kill,

	RunningServer: homedir.RunningServer,
	ServerAddress: homedir.ServerAddress,
	Ready: func(ctx context.Context, dir string) error {
		return cli.WaitReady(ctx, func() (string, error) { return homedir.ServerAddress(dir) }, 0)
	},
	SettingsChanged: homedir.ChangedSinceStart,

	StoreWritten: quorum.LastWritten,
	ArchiveData:  quorum.ReplaceNode,
	RemoveMember: removeMember,

	SavedToken: cli.TokenFor,
	Explain: func(c *api.Client, err error) error {
		return (&admin.Client{Client: c, Address: c.Name()}).WithLoginHint(err)
	},
	CopyUsers:     data.CopyUsers,
	PrintFindings: cli.PrintFindings,
}

func operatorKey(cfg *settings.Config) (auth.Secret, error) {
	key, err := guard.ParseKey(cfg.ClusterKey)
	if err != nil || key.IsZero() {
		return nil, err
	}
	return key.TokenKey(), nil
}

func removeMember(ctx context.Context, via *api.Client, member string) (retry bool, err error) {
	err = (&admin.Client{Client: via}).RemoveMember(ctx, member)
	rejected, ok := errors.AsType[*api.StatusError](err)
	if ok && strings.Contains(rejected.Reason, voters.NoMember) {
		return false, nil
	}
	return ok && strings.Contains(rejected.Reason, voters.StopFirst), err
}

// SucceedJava waits until a Java node running in the same home has released its ports. It then installs
// the store of a cutover, or archives the one that a Nactor node had before Java.
func SucceedJava(ctx context.Context, cfg *settings.Config, log func(text string)) error {
	if err := machine.AwaitPorts(ctx, cfg, node.CheckKey, log); err != nil {
		return err
	}
	if err := cutover.Install(ctx, cfg, node.CutoverStorage{}); err != nil || cfg.Mode != settings.Cluster {
		return err
	}
	return rolling.ArchiveStaleStore(ctx, cfg, ReplaceEnv, log)
}
