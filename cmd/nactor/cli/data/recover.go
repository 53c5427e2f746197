package data

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/actors/upgrade"
	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/internal/document"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/recovery"
	"nactor/persistence/voters"
)

// RecoverCommand returns nactor recover.
func RecoverCommand() *cobra.Command {
	var home string
	var standalone, yes, dryRun bool
	c := &cobra.Command{
		Use:   "recover --home DIR",
		Short: "Recover from a permanent loss of quorum",
		Long: `Makes a stopped server the only member of a new cluster, keeping its data. Nodes with
empty home directories can then join it. Use it when a cluster has permanently lost
its quorum, or to convert a standalone server into the first node of a cluster.

Stop all surviving nodes, and run the command on only one node: the node whose last raft
entry has the highest term or, among equal terms, the highest index. Without --yes, the
command shows the term and the index, and asks for confirmation. The old files are kept in
data/before-recovery-TIME. It is safe to interrupt the command.

All other members are removed permanently, and exit when they contact the new cluster.
Writes that only they have are lost. See docs/backup.md for the procedure.`,
		Example: `  # Recover as the first node of a new cluster
  nactor recover --home /srv/nacos

  # Recover as a standalone server, without a prompt
  nactor recover --home /srv/nacos --standalone --yes`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if home == "" {
				return exit.With(exit.Usage, errors.New("--home is required: the home directory of the stopped server"))
			}
			dir, err := homedir.FindDataDir(home)
			if err != nil {
				return err
			}
			if pid, _, err := homedir.RunningServer(dir); err != nil {
				return exit.With(exit.Data, err)
			} else if pid != 0 {
				return exit.With(exit.Data, fmt.Errorf("nothing was changed: process %d is serving from %s; stop it first", pid, dir))
			}
			if dryRun {
				return previewRecovery(cmd.OutOrStdout(), dir, standalone)
			}
			return recoverHome(cmd, dir, standalone, yes)
		},
	}
	f := c.Flags()
	f.StringVar(&home, "home", "", "home `directory` of the stopped server")
	f.BoolVar(&standalone, "standalone", false, "recover as a standalone server instead of a single-node cluster")
	f.BoolVarP(&yes, "yes", "y", false, "skip the confirmation prompt")
	f.BoolVar(&dryRun, "dry-run", false, "only show the data's age and what would change")
	return c
}

var errAlreadyStandalone = errors.New("this is already a standalone server")

// previewRecovery works on a copy, because a recovery first completes an interrupted one.
func previewRecovery(out io.Writer, dir string, standalone bool) error {
	return withStoppedHome(dir, func(_ source, found *recovery.Found) error {
		if standalone && !found.Member {
			fmt.Fprintf(out, "Nothing to do: %v.\n", errAlreadyStandalone)
			return nil
		}
		printPlan(out, dir, found, standalone)
		fmt.Fprintln(out, "Nothing was changed.")
		return nil
	})
}

func recoverHome(cmd *cobra.Command, dir string, standalone, yes bool) error {
	out := cmd.OutOrStdout()
	archiveDir, err := recovery.Finish(dir)
	if err != nil {
		return exit.With(exit.Data, err)
	}
	if archiveDir != "" {
		fmt.Fprintln(out, "An interrupted recovery was completed.")
		printNextSteps(out, archiveDir, !quorum.IsMember(dir))
		return nil
	}
	archiveDir, err = recovery.Recover(dir, recovery.Options{
		Standalone: standalone,
		Prepare: func(found *recovery.Found, store document.Store) error {
			if standalone && !found.Member {
				return errAlreadyStandalone
			}
			printPlan(out, dir, found, standalone)
			if !yes {
				if err := confirm(cmd); err != nil {
					return err
				}
			}
			if err := renewClusterID(cmd.Context(), store); err != nil {
				return err
			}
			if !found.Member {
				return closeUpgrade(cmd.Context(), store)
			}
			return removeOldMembers(cmd.Context(), store, found)
		},
	})
	switch {
	case errors.Is(err, errAlreadyStandalone):
		fmt.Fprintf(out, "Nothing to do: %v.\n", errAlreadyStandalone)
	case err != nil:
		return fmt.Errorf("recovery failed: %w", err)
	default:
		printNextSteps(out, archiveDir, standalone)
	}
	return nil
}

func printPlan(out io.Writer, dir string, found *recovery.Found, standalone bool) {
	was, becomes := "a standalone server", "the only member of a new cluster"
	if standalone {
		becomes = was
	}
	if found.Member {
		was = "a cluster member"
	}
	fmt.Fprintf(out, "%s holds the data of %s. It will become %s.\n", dir, was, becomes)
	printDataAge(out, found)
	var others []string
	for id, address := range found.Members {
		if id != found.ID {
			others = append(others, httpAddress(address))
		}
	}
	slices.Sort(others)
	if len(others) > 0 {
		fmt.Fprintf(out, "These members will be removed permanently: %s. If a quorum of them can come back, start them instead.\n",
			strings.Join(slices.Compact(others), ", "))
	}
}

func confirm(cmd *cobra.Command) error {
	in := cli.Terminal(cmd)
	if in == nil {
		return exit.With(
			exit.Usage,
			errors.New("cannot ask for confirmation without a terminal, so nothing was changed; repeat this with --yes"),
		)
	}
	fmt.Fprint(cmd.ErrOrStderr(), "Type yes to continue: ")
	answer, _ := bufio.NewReader(in).ReadString('\n') // a read error counts as no
	if !strings.EqualFold(strings.TrimSpace(answer), "yes") {
		return errors.New("canceled, and nothing was changed")
	}
	return nil
}

func printNextSteps(out io.Writer, archiveDir string, standalone bool) {
	fmt.Fprintf(out, "\nRecovered. The old files are in %s; delete them once you have verified the data.\n\nNext:\n", archiveDir)
	if standalone {
		fmt.Fprint(out, "  1. Start this server with -m standalone; it ignores conf/cluster.conf.\n"+
			"  2. Keep the old members stopped, and take them out of load balancers and client settings. A standalone\n"+
			"     server cannot stop them from serving old data.\n")
		return
	}
	fmt.Fprint(out, "  1. List this node and the new ones in the member list (conf/cluster.conf, nacos.member.list or -c), with\n"+
		"     the same list and nactor.cluster.key on all. The old list will do if the addresses stay.\n"+
		"  2. Start this node with -m cluster and its usual storage (-p). It becomes ready on its own.\n"+
		"  3. Start the other nodes with empty homes; they join and copy the data. Start an old member only with\n"+
		"     --replace-node.\n"+
		"  4. Check with nactor members.\n")
}

// renewClusterID gives the new cluster a new ID. That keeps out nodes with diverged data that the
// survivor does not know about: a second recovered home, or a member that joined while the survivor
// was down.
func renewClusterID(ctx context.Context, store document.Store) error {
	_, version, err := store.Document(voters.ClusterDocument)
	if err == nil {
		_, err = store.PutDocument(ctx, voters.ClusterDocument, version, []byte(voters.NewID(time.Now())))
	}
	return err
}

// removeOldMembers marks all old members as removed, including this node's old ID. The store then
// rejects their messages, and they exit when they learn of the removal by gossip.
func removeOldMembers(ctx context.Context, store document.Store, found *recovery.Found) error {
	value, version, err := store.Document(voters.RemovedDocument)
	if err != nil {
		return err
	}
	before, err := voters.DecodeRemoved(value, version)
	if err != nil {
		return err
	}
	var removed []voters.Removed
	for _, id := range slices.Sorted(maps.Keys(found.Members)) {
		removed = append(removed, voters.Removed{
			ID:      id,
			Address: httpAddress(found.Members[id]),
			At:      time.Now().UTC().Truncate(time.Second),
		})
	}
	if value, err = before.With(removed); err == nil {
		_, err = store.PutDocument(ctx, voters.RemovedDocument, version, value)
	}
	return err
}

// closeUpgrade keeps a standalone server on the 2.0 data model. A new cluster would start in 1.x
// mode, which would interrupt 2.x clients.
func closeUpgrade(ctx context.Context, store document.Store) error {
	value, version, err := store.Document(upgrade.Document)
	if err != nil {
		return err
	}
	before, err := switchover.Decode(value)
	if err != nil {
		return err
	}
	next := switchover.State{
		Epoch:     before.Epoch + 1,
		Mode:      switchover.V2,
		DecidedAt: time.Now().UTC().Truncate(time.Second),
		Cause:     "the cluster began as a standalone server",
	}
	_, err = store.PutDocument(ctx, upgrade.Document, version, next.Encode())
	return err
}

// httpAddress converts a node's raft address to its HTTP address, by which operators know it.
func httpAddress(raft string) string {
	host, port, err := net.SplitHostPort(raft)
	p, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil {
		return raft
	}
	return net.JoinHostPort(host, strconv.Itoa(settings.PortOfRaftPort(p)))
}
