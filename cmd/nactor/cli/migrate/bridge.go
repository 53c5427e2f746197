package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/migrate/bridge"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

const (
	// previewTimeout exceeds the longest time that a server may take to read all data of a large
	// remote Nacos.
	previewTimeout = 6 * time.Minute
	// compareTimeout exceeds the longest time that a server may take for a full comparison.
	compareTimeout = 21 * time.Minute
)

// BridgeCommand returns nactor bridge.
func BridgeCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "bridge",
		Short: "Sync with another Nacos during a live migration",
		Long: `A bridge syncs instances and configs in both directions between this server and a
remote Nacos, so that applications can migrate one at a time without downtime.

Start the bridge, point your applications at this server, and stop the bridge when
"nactor bridge status" shows that all of them have migrated.`,
	}
	c.AddCommand(bridgeStartCommand(), bridgeStatusCommand(), bridgeVerifyCommand(), bridgeMissingCommand(),
		bridgeFollowLogCommand(), bridgeFenceCommand(), bridgeHandOverCommand(), bridgeStopCommand())
	return c
}

func bridgeStartCommand() *cobra.Command {
	var server cli.Target
	var opts bridge.Settings
	var preview bool
	var resolver cli.NamespaceResolver
	c := &cobra.Command{
		Use:   "start --to http://old-nacos:8848",
		Short: "Start syncing with a remote Nacos",
		Long: `Starts a two-way sync with a remote Nacos. Both servers then list the same
instances, so applications discover each other through either server, and can migrate
or roll back at any time. Run the command again to change the options.

If a config differs between the servers and no bridge has synced it before, the command
cannot tell which content is newer, and exits with 1. With --force, the remote server's
content wins.

If the remote server requires authentication, pass --user. The password is read from
NACTOR_BRIDGE_PASSWORD, a prompt or stdin. This server stores the password, because it
has to log in again whenever its token expires.

With --merge-persistent, each server gets the other's persistent instances, and keeps
them when the bridge stops. A deregistration then applies to both servers, so use this
flag only if applications move without a restart.

With --take-over, operators' edits survive the move. When an application first registers
with this server, its instance keeps the online state, weight and metadata that the remote
server lists, as overrides. Use this flag only if all applications move to this server
without a restart, and you then shut down the remote server. This server must be in 2.0
mode. The bridge probes the instances' ports, to remove instances that stop during the move.`,
		Example: `  # Show what would be synced
  nactor bridge start --to http://old-nacos:8848 --dry-run

  # Sync everything
  nactor bridge start --to http://old-nacos:8848

  # Sync only some namespaces and services
  nactor bridge start --to http://old-nacos:8848 \
    --namespaces public,dev --services 'order-*'`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.To == "" {
				return exit.With(
					exit.Usage,
					errors.New("--to is required: the address of the remote server, such as http://old-nacos:8848"),
				)
			}
			if err := readRemotePassword(cmd, &opts); err != nil {
				return err
			}
			if err := resolveBridged(cmd, resolver, cli.NewClient(server.Address()), &opts); err != nil {
				return err
			}
			c := cli.NewClientWith(server.Address(), api.Options{Timeout: previewTimeout})
			if preview {
				p, err := c.PreviewBridge(cmd.Context(), opts)
				if err == nil {
					printPreview(cmd.OutOrStdout(), p)
				}
				return err
			}
			if err := c.StartBridge(cmd.Context(), opts); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "Bridge started. Check its progress with nactor bridge status")
			reportUnsupported(cmd.Context(), cmd.OutOrStdout(), c, opts)
			return nil
		},
	}
	server.AddFlag(c)
	f := c.Flags()
	remoteFlags(c, &opts)
	resolver.AddFlag(c)
	f.BoolVar(&preview, "dry-run", false, "show what would be synced, without changing anything")
	f.BoolVar(&preview, "preview", false, "same as --dry-run")
	f.BoolVar(&opts.Force, "force", false, "overwrite the configs that differ with those of the remote server")
	f.BoolVar(&opts.MergePersistent, "merge-persistent", false, "sync persistent instances like configs")
	f.BoolVar(&opts.HandOver, "hand-over", false, "prepare for nactor bridge hand-over, which then copies the overrides to the remote server")
	f.BoolVar(&opts.TakeOver, "take-over", false, "keep operators' edits of the instances that move to this server")
	f.StringSliceVar(&opts.Namespaces, "namespaces", nil, "sync only these `namespaces`, by ID or name (comma-separated; * is a wildcard)")
	f.StringSliceVar(&opts.Groups, "groups", nil, "sync only these `groups`")
	f.StringSliceVar(&opts.Services, "services", nil, "sync only these `services`")
	return c
}

// remoteFlags adds the flags that say how to reach the remote server.
func remoteFlags(c *cobra.Command, opts *bridge.Settings) {
	f := c.Flags()
	f.StringVar(&opts.To, "to", "", "`address` of the remote server; comma-separated for a cluster")
	f.StringVar(&opts.User, "user", "", "user `name` on the remote server")
	f.BoolVar(&opts.GRPCTLS, "grpc-tls", false, "use TLS for the remote server's gRPC port")
}

func readRemotePassword(cmd *cobra.Command, opts *bridge.Settings) (err error) {
	if opts.User != "" {
		opts.Password, err = cli.ReadPassword(cmd, "NACTOR_BRIDGE_PASSWORD", "Password for "+cli.Sanitize(opts.User)+" on the remote server: ")
	}
	return err
}

func printPreview(w io.Writer, p bridge.Preview) {
	for _, section := range []struct {
		label string
		bridge.PreviewList
	}{
		{"services would be mirrored to this server", p.ServicesLocal},
		{"services would be mirrored to the remote server", p.ServicesRemote},
		{"configs would be copied to this server", p.ConfigsLocal},
		{"configs would be overwritten on this server", p.ConfigsReplaced},
		{"configs would be copied to the remote server", p.ConfigsRemote},
	} {
		printCounted(w, section.label, section.PreviewList)
	}
	if p.ConfigsUndecided.Count > 0 {
		printCounted(w, "configs or gray releases may be newer on this server, so the bridge would start only with --force", p.ConfigsUndecided)
	}
	printUnsupported(w, p.Unsupported)
	fmt.Fprintln(w, "Nothing was changed.")
}

func printCounted(w io.Writer, label string, list bridge.PreviewList) {
	fmt.Fprintf(w, "%d %s\n", list.Count, label)
	for _, name := range list.Names {
		fmt.Fprintf(w, "  %s\n", cli.Sanitize(name))
	}
}

func bridgeStatusCommand() *cobra.Command {
	var server cli.Target
	var asJSON bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the sync state and which instances have not migrated yet",
		Long: `Shows the sync state, conflicts, and the instances that have not migrated yet. Once all
instances have migrated, it compares both servers in full. It advises you to stop the
bridge only if it finds no difference.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := bridgeStatus(cmd.Context(), &server)
			if err != nil {
				return err
			}
			if asJSON {
				return cli.PrintJSON(cmd.OutOrStdout(), body)
			}
			status, err := body.Decode()
			if err != nil {
				return err
			}
			if migrated := printBridge(cmd.OutOrStdout(), status); migrated {
				adviseStop(cmd.Context(), cmd.OutOrStdout(), &server)
			}
			return nil
		},
	}
	server.AddFlag(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the response as JSON")
	return c
}

// bridgeStatus returns the status from the bridge leader or, if the leader is unreachable, from the
// given server.
func bridgeStatus(ctx context.Context, server *cli.Target) (admin.BridgeStatus, error) {
	body, err := cli.Ask(server, func(c *admin.Client) (admin.BridgeStatus, error) { return c.BridgeStatus(ctx) })
	if err != nil {
		return nil, err
	}
	if status, err := body.Decode(); err == nil && status.Leader != "" {
		if fromLeader, err := cli.NewNodeClient(ctx, server.Address(), status.Leader).BridgeStatus(ctx); err == nil {
			return fromLeader, nil
		}
	}
	return body, nil
}

// printBridge prints a status, and reports whether nothing in it speaks against stopping.
func printBridge(w io.Writer, s bridge.Status) (migrated bool) {
	if !s.On {
		fmt.Fprintln(w, "No bridge is running. Start one with nactor bridge start --to http://old-nacos:8848")
		return false
	}
	fmt.Fprintf(w, "Bridge to %s, Nacos %s\n", cli.Sanitize(s.To), cmp.Or(cli.Sanitize(s.Version), "(not reached yet)"))
	for _, filter := range []struct {
		label string
		names []string
	}{{"namespaces", s.Namespaces}, {"groups", s.Groups}, {"services", s.Services}} {
		if len(filter.names) > 0 {
			fmt.Fprintf(w, "Only %s %s\n", filter.label, cli.Sanitize(strings.Join(filter.names, ", ")))
		}
	}
	if s.Problem != "" {
		fmt.Fprintf(w, "Not in sync: %s\n", cli.Sanitize(s.Problem))
	}
	if s.RegistrationsProblem != "" {
		harm := "applications that have taken themselves offline stay offline when they move"
		if s.TakeOver {
			harm = "changes of moving applications are undone"
		}
		fmt.Fprintf(w, "Cannot read Nacos's port 9849, so %s: %s\n", harm, cli.Sanitize(s.RegistrationsProblem))
	}
	if s.Missing > 0 {
		fmt.Fprintf(w, "%d configs disappeared from the remote server at once. "+
			"They are kept on this server until you decide: see nactor bridge missing --help\n", s.Missing)
	}
	fmt.Fprintf(w, "%d configs\n", s.Configs)
	for _, conflict := range s.Conflicts {
		fmt.Fprintf(w, "  changed on both sides: %s\n", cli.Sanitize(conflict))
	}
	printDifferences(w, "Not synced:", s.Differences)
	fmt.Fprintf(w, "%d instances are registered here, %d only on the remote server\n", s.Local, s.Remote)
	for _, key := range s.Remaining {
		fmt.Fprintf(w, "  %s\n", cli.Sanitize(key))
	}
	if s.Leader != "" {
		fmt.Fprintf(w, "The bridge leader is %[1]s. For details, run nactor bridge status --server %[1]s\n", cli.Sanitize(s.Leader))
		return false
	}
	return s.Remote == 0 && s.Local > 0 && s.Problem == "" && s.Missing == 0 && len(s.Differences) == 0
}

// adviseStop advises stopping the bridge if a full comparison finds nothing left for it to copy.
func adviseStop(ctx context.Context, w io.Writer, server *cli.Target) {
	_, report, err := verifyBridge(ctx, server, bridge.VerifyRequest{SelectedOnly: true})
	if err != nil {
		fmt.Fprintf(w, "No instances are left to migrate, but the two sides could not be compared: %s\n", cli.Sanitize(err.Error()))
		return
	}
	printHidden(w, report.Hidden)
	all := len(report.Differences)
	synced := slices.DeleteFunc(report.Differences, func(d bridge.Difference) bool { return !d.Synced })
	if len(synced) > 0 {
		printDifferences(w, "No instances are left to migrate, but this is not synced yet:", synced)
		return
	}
	if all > 0 {
		fmt.Fprintf(w, "%d objects that the bridge does not copy differ: see nactor bridge verify\n", all)
	}
	fmt.Fprintln(w, "All applications have migrated. Run nactor bridge stop, then shut down the remote server.")
}

func bridgeMissingCommand() *cobra.Command {
	var server cli.Target
	c := &cobra.Command{
		Use:   "missing " + bridge.MissingRemoved + "|" + bridge.MissingLost,
		Short: "Resolve configs that disappeared from the remote server",
		Long: `If many configs disappear from the remote server at once, the bridge does not sync
the deletions until you say what happened:

  removed  they were deleted on purpose: delete them on this server too
  lost     they were lost: copy them back to the remote server

Your answer also applies to the persistent instances and namespaces that
"nactor bridge status" lists as deleted on the remote server.`,
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		ValidArgs: []string{bridge.MissingRemoved, bridge.MissingLost},
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.NewClientWith(server.Address(), api.Options{}).ResolveMissing(cmd.Context(), args[0])
		},
	}
	server.AddFlag(c)
	return c
}

func bridgeStopCommand() *cobra.Command {
	var server cli.Target
	var force bool
	var namespaces []string
	c := &cobra.Command{
		Use:   "stop",
		Short: "Sync one last time, and stop syncing",
		Long: `Syncs everything one last time, lists what still differs, and stops the bridge. Seconds
later, each server lists only the instances registered with it. If there are 1.x
subscribers, the command first waits up to 40 s, because a server keeps pushing to a
1.x client that has just moved to the other server.

If instances, configs or gray releases exist only on the remote server, or its configs
cannot be read, the command exits with 1 and the bridge keeps running. To stop anyway, for
example after a rollback, add --force. If the remote server is unreachable, or its address
now leads to this server, the bridge stops without a last sync.

Without --force, the command exits with 7 if no bridge is running.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c := cli.NewClientWith(server.Address(), api.Options{Timeout: compareTimeout})
			if !force && runsNoBridge(cmd.Context(), c) {
				return exit.NotFoundf("no bridge is running on the server at %s, so nothing was stopped: check --server", c.Name())
			}
			result, err := c.StopBridge(cmd.Context(), force, namespaces)
			if err != nil {
				return err
			}
			return printStop(cmd.OutOrStdout(), result)
		},
	}
	server.AddFlag(c)
	c.Flags().BoolVar(&force, "force", false, "stop even if instances or configs exist only on the remote server")
	namespaceFlag(c, &namespaces)
	return c
}

// runsNoBridge reports whether a server says that it has no bridge. A failure is left to the stop.
func runsNoBridge(ctx context.Context, c *admin.Client) bool {
	body, err := c.BridgeStatus(ctx)
	if err != nil {
		return false
	}
	status, err := body.Decode()
	return err == nil && !status.On
}

func printStop(w io.Writer, result bridge.StopResult) error {
	title := "Still different after the last sync:"
	if result.SyncProblem != "" {
		fmt.Fprintf(w, "The last sync is incomplete: %s\n", cli.Sanitize(result.SyncProblem))
		title = "Still different:"
	}
	if result.Report != nil {
		printDifferences(w, title, result.Report.Differences)
		printHidden(w, result.Report.Hidden)
	}
	if result.Problem != "" {
		fmt.Fprintf(w, "The two sides were not compared, so recent changes may be missing: %s\n", cli.Sanitize(result.Problem))
	}
	if !result.Stopped && result.Problem != "" {
		return errors.New("the bridge keeps running, because configs may exist only on the remote server: try again, or use --force")
	}
	if result.Unmoved.Count > 0 {
		printCounted(w, "instances have not moved", result.Unmoved)
	}
	if !result.Stopped && slices.ContainsFunc(result.Report.Differences, bridge.Difference.Blocking) {
		return errors.New("the bridge keeps running, because configs or gray releases exist only on the remote server: " +
			"copy or delete them, or use --force")
	}
	if !result.Stopped {
		return errors.New("the bridge keeps running, because consumers would lose the instances that have not moved: " +
			"move their applications, import the persistent instances, or use --force")
	}
	fmt.Fprintln(w, "Bridge stopped.")
	return nil
}
