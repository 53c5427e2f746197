package main

import (
	"bufio"
	"context"
	"crypto/rand"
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
	"nactor/internal/document"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/recovery"
	"nactor/persistence/voters"
)

func recoverCommand() *cobra.Command {
	var home string
	var standalone, yes bool
	c := &cobra.Command{
		Use:   "recover --home DIR",
		Short: "Make a stopped node a new cluster of one, with its data",
		Long: "Makes a stopped server the only member of a new cluster, which nodes with empty homes then join. Use it\n" +
			"when a cluster has lost its quorum permanently, or to make a standalone server the first node of a cluster.\n\n" +
			"Stop all surviving nodes and run it on one of them only: the one whose last raft entry has the highest\n" +
			"term, then index. Without --yes it shows these and asks first. The old files are kept in\n" +
			"data/before-recovery-TIME. It is safe to interrupt.\n\n" +
			"All old members are removed permanently: changes that only they have are lost, and they exit when they meet\n" +
			"the new cluster. docs/backup.md has the whole procedure.",
		Example: "  nactor recover --home /srv/nacos\n" +
			"  nactor recover --home /srv/nacos --standalone --yes",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if home == "" {
				return &coded{exitUsage, errors.New("--home is missing: the directory with conf and data of the stopped server")}
			}
			dir, err := dataDir(home)
			if err != nil {
				return err
			}
			if pid, _, err := servedBy(dir); err != nil {
				return &coded{exitData, err}
			} else if pid != 0 {
				return &coded{exitData, fmt.Errorf("nothing was changed: process %d is serving from %s; stop it first", pid, dir)}
			}
			return recoverHome(cmd, dir, standalone, yes)
		},
	}
	f := c.Flags()
	f.StringVar(&home, "home", "", "`directory` of the stopped server")
	f.BoolVar(&standalone, "standalone", false, "make it a standalone server instead of a cluster of one")
	f.BoolVar(&yes, "yes", false, "do not ask")
	return c
}

var errStandaloneAlready = errors.New("this is a standalone server already")

func recoverHome(cmd *cobra.Command, dir string, standalone, yes bool) error {
	out := cmd.OutOrStdout()
	kept, err := recovery.Finish(dir)
	if err != nil {
		return &coded{exitData, err}
	}
	if kept != "" {
		fmt.Fprintln(out, "An interrupted recovery was completed.")
		printNextSteps(out, kept, !quorum.IsMember(dir))
		return nil
	}
	kept, err = recovery.Recover(dir, recovery.Options{Standalone: standalone, Prepare: func(found *recovery.Found, store document.Store) error {
		if standalone && !found.Member {
			return errStandaloneAlready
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
	}})
	switch {
	case errors.Is(err, errStandaloneAlready):
		fmt.Fprintf(out, "Nothing to do: %v.\n", errStandaloneAlready)
	case err != nil:
		return fmt.Errorf("not recovered: %w", err)
	default:
		printNextSteps(out, kept, standalone)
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
	printFound(out, found)
	var others []string
	for id, address := range found.Members {
		if id != found.ID {
			others = append(others, httpAddress(address))
		}
	}
	if slices.Sort(others); len(others) > 0 {
		fmt.Fprintf(out, "These members will be removed permanently: %s. If a quorum of them can come back, start them instead.\n", strings.Join(slices.Compact(others), ", "))
	}
}

func confirm(cmd *cobra.Command) error {
	in := terminal(cmd)
	if in == nil {
		return &coded{exitUsage, errors.New("there is no terminal to ask at, and nothing was changed; repeat this with --yes")}
	}
	fmt.Fprint(cmd.ErrOrStderr(), "Type yes to continue: ")
	answer, _ := bufio.NewReader(in).ReadString('\n') // no answer is no yes
	if !strings.EqualFold(strings.TrimSpace(answer), "yes") {
		return errors.New("canceled, and nothing was changed")
	}
	return nil
}

func printNextSteps(out io.Writer, kept string, standalone bool) {
	fmt.Fprintf(out, "\nRecovered. The old files are in %s; delete them when all is well.\n\nNext:\n", kept)
	if standalone {
		fmt.Fprint(out, "  1. Start this server with -m standalone; it ignores conf/cluster.conf.\n"+
			"  2. Keep the old members stopped, and take them out of load balancers and client settings. A standalone\n"+
			"     server cannot stop them from serving old data.\n")
		return
	}
	fmt.Fprint(out, "  1. List this node and the new ones in conf/cluster.conf or -c, with the same list and nactor.cluster.key on\n"+
		"     all. The old list will do if the addresses stay.\n"+
		"  2. Start this node with -m cluster and its usual storage (-p). It becomes ready on its own.\n"+
		"  3. Start the other nodes with empty homes; they join and copy the data. Start an old member only with\n"+
		"     --replace-node.\n"+
		"  4. Check with nactor members.\n")
}

// renewClusterID keeps the new cluster apart from nodes with other data that the survivor does not
// know of: a second recovered home, or a member that joined while the survivor was away.
func renewClusterID(ctx context.Context, store document.Store) error {
	_, version, err := store.Document(voters.ClusterDocument)
	if err == nil {
		_, err = store.PutDocument(ctx, voters.ClusterDocument, version, []byte(strings.ToLower(rand.Text()[:12])))
	}
	return err
}

// removeOldMembers lists all old members as removed, the old id of this node included. The store
// then rejects their messages, and they exit when gossip tells them.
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
		removed = append(removed, voters.Removed{ID: id, Address: httpAddress(found.Members[id]), At: time.Now().UTC().Truncate(time.Second)})
	}
	if value, err = before.With(removed); err == nil {
		_, err = store.PutDocument(ctx, voters.RemovedDocument, version, value)
	}
	return err
}

// closeUpgrade keeps the data model that a standalone server has. A new cluster would begin as 1.X,
// which would interrupt the clients of 2.x.
func closeUpgrade(ctx context.Context, store document.Store) error {
	value, version, err := store.Document(upgrade.Document)
	if err != nil {
		return err
	}
	before, err := switchover.Decode(value)
	if err != nil {
		return err
	}
	next := switchover.State{Epoch: before.Epoch + 1, Mode: switchover.V2, DecidedAt: time.Now().UTC().Truncate(time.Second), Cause: "the cluster began as a standalone server"}
	_, err = store.PutDocument(ctx, upgrade.Document, version, next.Encode())
	return err
}

// httpAddress returns the address by which operators know the node with a raft address.
func httpAddress(raft string) string {
	host, port, err := net.SplitHostPort(raft)
	p, bad := strconv.Atoi(port)
	if err != nil || bad != nil {
		return raft
	}
	return net.JoinHostPort(host, strconv.Itoa(settings.PortOfRaftPort(p)))
}
