// Package cluster has nactor members and nactor actors.
package cluster

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/nacosclient/admin"
)

// MembersCommand returns nactor members.
func MembersCommand() *cobra.Command {
	var server cli.Target
	var asJSON bool
	c := &cobra.Command{
		Use:   "members",
		Short: "List the nodes of a cluster",
		Long: `Lists the nodes of a cluster, as the queried node sees them.

  VERSION           the Nacos version that the node reports
  READY TO UPGRADE  whether it is ready to switch to 2.0; - if not applicable
  STORE             its raft role: leader or follower
  HEARD             when it was last known to be alive
  NACTOR            its Nactor version; - for a Java node, or a node not seen yet
  REMOTE            whether it is marked with nactor.cluster.remote
  RTT               the round-trip time from the queried node; - if it is not known`,
		Example: `  nactor members --server 10.0.0.1:8848`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := cli.Ask(&server, func(c *admin.Client) (admin.MemberList, error) { return c.MemberList(cmd.Context()) })
			if err != nil {
				return err
			}
			if asJSON {
				return cli.PrintJSON(cmd.OutOrStdout(), body)
			}
			return printMembers(cmd.OutOrStdout(), body, time.Now())
		},
	}
	f := c.Flags()
	server.AddFlag(c)
	f.BoolVar(&asJSON, "json", false, "print the response as JSON")
	c.AddCommand(removeMemberCommand(), transferLeaderCommand())
	return c
}

// printMembers prints a Nacos member list response as a table.
func printMembers(w io.Writer, list admin.MemberList, now time.Time) error {
	members, err := list.Decode()
	if err != nil {
		return err
	}
	tw := cli.NewTable(w)
	fmt.Fprintln(tw, "ADDRESS\tSTATE\tVERSION\tREADY TO UPGRADE\tSTORE\tHEARD\tNACTOR\tREMOTE\tRTT")
	for _, m := range members {
		e := m.ExtendInfo
		ready, store, lastSeen := "-", "-", "-"
		if e.ReadyToUpgrade != nil {
			ready = fmt.Sprint(*e.ReadyToUpgrade)
		}
		for _, group := range e.RaftMetaData.MetaDataMap {
			store = "follower"
			leaderHost := group.Leader[:strings.LastIndexByte(group.Leader, ':')+1] // with the colon
			if strings.HasSuffix(group.Leader, ":"+e.RaftPort) && strings.HasPrefix(m.Address, leaderHost) {
				store = "leader"
			}
		}
		if e.LastRefreshTime > 0 {
			lastSeen = now.Sub(time.UnixMilli(e.LastRefreshTime)).Round(time.Second).String() + " ago"
		}
		roundTrip := "-"
		if e.RoundTripMillis > 0 {
			roundTrip = fmt.Sprintf("%.1fms", e.RoundTripMillis)
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%t\t%s\n", cli.Sanitize(m.Address), cli.Sanitize(string(m.State)),
			cmp.Or(cli.Sanitize(e.Version), "-"), ready, store, lastSeen, cmp.Or(cli.Sanitize(e.NactorVersion), "-"), e.Remote, roundTrip)
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	for _, m := range members {
		if m.ExtendInfo.Problem != "" {
			fmt.Fprintf(w, "\n%s\n", cli.Sanitize(m.ExtendInfo.Problem))
		} else if m.ExtendInfo.Removed {
			fmt.Fprintf(w, "\n%s was removed, but is still in the member list: nactor doctor says what to do\n", cli.Sanitize(m.Address))
		}
	}
	return nil
}
