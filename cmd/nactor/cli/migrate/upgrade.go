// Package migrate has the commands for a live migration from Nacos: upgrade, bridge and demo.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
)

// UpgradeCommand returns nactor upgrade.
func UpgradeCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Replace Nacos 1.4 to 3.x in place, or roll back",
		Long: `Replaces a running Java Nacos with Nactor, at the same addresses. First run "preflight"
on each machine: it changes nothing, and says which method applies.

Nacos 2.x or 3.x with an external database: run "replace" on all machines at once.
They switch together. To roll back, run "return" on all machines. See docs/migration.md.

Nacos 1.4, or 2.0 in 1.x mode: run "replace" on each machine in turn, and follow the
switch to 2.0 with "status". Until double write is turned off, "return" rolls a node
back to Java. See docs/upgrade-1x-to-2.md.

Any other Nacos, such as 2.x with embedded storage: start Nactor beside it, and use
"nactor import" or "nactor bridge". See docs/migration.md.`,
	}
	c.AddCommand(upgradeStatusCommand(), upgradePreflightCommand(), upgradeReplaceCommand(), upgradeStopCommand(), upgradeReturnCommand(),
		upgradeAcceptLossCommand(), upgradeRepairReplicasCommand(), upgradeCheckStopCommand())
	return c
}

func upgradeStatusCommand() *cobra.Command {
	var server cli.Target
	var asJSON, watch bool
	var wait string
	var timeout time.Duration
	var limit twinsLimit
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the progress of the upgrade",
		Long: `Shows the steps of the upgrade, whether the next node may be replaced, and what the
switch to 2.0 is waiting for. A table follows, with a row per node:

  REPLACED  whether it runs Nactor as 2.x; - if there never was a 1.x node
  REGISTRY  its copy of the services: complete, syncing or unknown;
            source for a Java node that the other nodes copy from
  VOTE      its vote on the switch: yes, no, none, or waiting if it only waits
            for other nodes to be replaced
  MODE      the data model that it serves: v1 (1.x) or v2 (2.0)
  EPOCH     the number of the last switch or other cluster decision that it has applied
  OWNS      the number of services whose actor it hosts
  PENDING   the number of services that were written to only in the inactive data model;
            those writes will be discarded
  HEARD     the age of its last report

It also names the instances that 2.0 hides, or would hide; see "accept-loss".

With --wait, exits with 1 if the cluster has not reached the given mode within --timeout.`,
		Example: `  # Show the status once, or continuously
  nactor upgrade status --server 10.0.0.1:8848
  nactor upgrade status --server 10.0.0.1:8848 --watch

  # Wait for the switch to 2.0 in a script
  nactor upgrade status --wait v2 --timeout 60s`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case wait != "" && wait != "v1" && wait != "v2":
				return exit.With(exit.Usage, fmt.Errorf("--wait: %q is not a mode: use v1 or v2", wait))
			case watch && (asJSON || wait != ""):
				return exit.With(exit.Usage, errors.New("--watch cannot be combined with --json or --wait"))
			case watch:
				return watchUpgrade(cmd.Context(), cmd.OutOrStdout(), &server)
			}
			body, err := waitUpgrade(cmd.Context(), &server, limit.n, wait, timeout)
			if body == nil {
				return err
			}
			if asJSON {
				return cmp.Or(cli.PrintJSON(cmd.OutOrStdout(), body), err)
			}
			return cmp.Or(printUpgrade(cmd.OutOrStdout(), body), err)
		},
	}
	server.AddFlag(c)
	limit.addFlag(c)
	f := c.Flags()
	f.BoolVar(&watch, "watch", false, "refresh every second until Ctrl+C, failing over to other members")
	f.BoolVar(&asJSON, "json", false, "print the response as JSON")
	f.StringVar(&wait, "wait", "", "wait until all nodes are in this `mode`: v1 or v2")
	f.DurationVar(&timeout, "timeout", time.Minute, "time limit for --wait")
	return c
}

func upgradeStatusOf(ctx context.Context, server *cli.Target, limit *uint) (admin.UpgradeStatus, error) {
	return cli.Ask(server, func(c *admin.Client) (admin.UpgradeStatus, error) { return c.UpgradeStatus(ctx, limit) })
}

// waitUpgrade returns the upgrade status. If mode is set, it first waits until the cluster has
// switched to that mode. On timeout it returns the last status, if any, along with the error.
func waitUpgrade(
	ctx context.Context, server *cli.Target, limit uint, mode string, timeout time.Duration,
) (body admin.UpgradeStatus, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if mode == "" {
		ctx = context.WithoutCancel(ctx) // the request has its own timeout
	}
	t := time.NewTicker(waitInterval)
	defer t.Stop()
	var previous error
	for {
		resp, err := upgradeStatusOf(ctx, server, &limit)
		statusErr, ok := errors.AsType[*api.StatusError](err)
		if ok && (statusErr.Status == http.StatusNotImplemented || statusErr.Status == http.StatusNotFound) {
			err = fmt.Errorf("%s is a Java node: specify a Nactor node with --server or, if there is none yet, "+
				"use nactor upgrade preflight", statusErr.Server)
		}
		if mode == "" {
			return resp, err
		}
		if err != nil && previous != nil && ctx.Err() != nil { // the timeout has cut off the last poll
			err = previous
		} else if err == nil {
			body = resp
			e, invalid := body.Decode()
			if invalid != nil {
				return nil, invalid
			}
			if hasSwitchedTo(&e, mode) {
				return body, nil
			}
			err = errStillWaiting
		}
		previous = err
		select {
		case <-t.C:
		case <-ctx.Done():
			return body, fmt.Errorf("the cluster is not in mode %s after %v: %w", mode, timeout, err)
		}
	}
}

var errStillWaiting = errors.New("the status shows what it is waiting for")

const waitInterval = 200 * time.Millisecond

// hasSwitchedTo reports whether the cluster has decided on mode and all live members have applied
// it.
func hasSwitchedTo(e *switchover.Explanation, mode string) bool {
	return e.Mode.String() == mode && e.Phase != switchover.Committing && e.Phase != switchover.Switching
}

var phaseDescriptions = map[switchover.Phase]string{
	switchover.Waiting:    "running in 1.x mode, waiting to switch to 2.0",
	switchover.Confirming: "all members are ready; confirming their votes",
	switchover.Committing: "committing the decision",
	switchover.Switching:  "decided; members are switching",
	switchover.Done:       "running in 2.0 mode; double write is on, so a downgrade is possible",
	switchover.Closed:     "running in 2.0 mode permanently; there is nothing to do",
}

// printUpgrade prints the upgrade status: the progress, the current decision,
// what the upgrade is waiting for, and a table of members.
func printUpgrade(w io.Writer, status admin.UpgradeStatus) error {
	e, err := status.Decode()
	if err != nil {
		return err
	}
	if e.Progress.Never1X {
		printNoUpgrade(w, e.Progress)
	} else if e.Progress.Step != switchover.StepComplete {
		printProgress(w, e.Progress)
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if e.Lead != nil {
		who := map[string]string{"java": "the Java nodes own the services", "nactor": "the Nactor nodes own the services"}[e.Lead.By]
		fmt.Fprintf(tw, "lead\t%s\t%s, since %s: %s\n", cli.Sanitize(e.Lead.By), who,
			e.Lead.Since.Local().Format(time.DateTime), cli.Sanitize(e.Lead.Cause))
		if h := e.Lead.Failback; h != nil && h.Task != "" {
			fmt.Fprintf(tw, "handover\tto java\t%v\n", progress.Status{Task: cli.Sanitize(h.Task), Done: h.Done, Total: h.Total})
		}
	}
	fmt.Fprintf(tw, "mode\t%s\tepoch %d\n", e.Mode, e.Epoch)
	fmt.Fprintf(tw, "phase\t%s\t%s\n", cli.Sanitize(string(e.Phase)), phaseDescriptions[e.Phase])
	fmt.Fprintf(tw, "double write\t%s\t\n", onOff(e.DoubleWrite))
	if at := e.Progress.Coordinator; at != "" {
		fmt.Fprintf(tw, "coordinator\t%s\t\n", cli.Sanitize(at))
	}
	since := ""
	if !e.DecidedAt.IsZero() {
		since = "since " + e.DecidedAt.Local().Format(time.DateTime)
	}
	fmt.Fprintf(tw, "cause\t%s\t%s\n", cli.Sanitize(cmp.Or(e.Cause, "-")), since)
	if err := tw.Flush(); err != nil {
		return err
	}
	printList(w, "waits for", blockers(&e))
	fmt.Fprintln(w)
	if err := printNodes(w, &e); err != nil {
		return err
	}
	for _, m := range e.Members {
		for _, d := range m.Differing {
			fmt.Fprintf(w, "\n%s on %s differs:\n", cli.Sanitize(d.Service), cli.Sanitize(m.Address))
			for _, s := range d.Differences {
				fmt.Fprintf(w, "  %s\n", cli.Sanitize(s))
			}
		}
	}
	if e.Loss.Instances > 0 {
		fmt.Fprintln(w)
		printLoss(w, e.Mode, e.Loss)
	}
	return nil
}

// barWidth is the length of a progress bar in characters.
const barWidth = 30

func progressBar(done, total int) string {
	full := 0
	if total > 0 {
		full = barWidth * done / total
	}
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", barWidth-full) + "]"
}

func onOff(b bool) string {
	if b {
		return "on"
	}
	return "off"
}
