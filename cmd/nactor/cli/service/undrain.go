package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/events"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/ipaddr"
)

// undrain gives the online state of a host's instances back to their applications.
type undrain struct{ hostCommand }

const defaultWait = 2 * time.Minute

func undrainCommand() *cobra.Command {
	u := &undrain{}
	c := u.command(u, "online", &cobra.Command{
		Use:   "undrain ADDRESS",
		Short: "Bring a host back online in all its services",
		Long: `Lists the instances at an IP address or ip:port, and lets their applications decide
again whether they are online. That also works while an application is stopped. A
weight or metadata that an operator has set stays. On a terminal, the command asks for
confirmation first.

The command then waits, and also undrains the instances that start meanwhile. It exits
with 0 once all of these conditions hold:
  - All instances at the address are available (online, healthy, weight above 0) on
    every reachable node.
  - The instances that stopped during the last drain have registered again, at any port.
  - Each 1.x client has sent a new heartbeat, because a killed client stays healthy
    for a while.
When --wait has passed, it exits with 7 if no instance is running, and otherwise with 6.

The command exits with 7 at once if the address has no instance, and "nactor events" shows
no earlier instance there. To wait for such an address, or for an unreachable server, pass
--wait explicitly.

With --wait 0, the exit code 0 means that the drain has ended, not that the host is
available. The exit code is 6 if some instances were not undrained, or if an instance is
offline although it was not drained.

` + hostJSON,
		Example: `  nactor instance undrain 10.0.0.5
  nactor instance undrain 10.0.0.5 --wait 10m
  nactor instance undrain 10.0.0.5 --wait 0`,
		Args: cli.OneArg("ADDRESS"),
	})
	var timeout time.Duration
	runOnce := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		u.address = args[0]
		switch {
		case timeout < 0:
			return exit.With(exit.Usage, fmt.Errorf("--wait %s is negative: give a duration such as 2m", timeout))
		case timeout == 0 || u.dryRun:
			return runOnce(cmd, args)
		case !cmd.Flags().Changed("wait"): // a mistyped address or server should not cost the whole wait
			if host, err := u.list(cmd.Context()); err != nil {
				return u.failList(cmd, host, err)
			}
		}
		return newUndrainWait(u).repeat(cmd, timeout)
	}
	c.Flags().DurationVar(&timeout, "wait", defaultWait, "wait up to this `duration` until the host's instances are available; 0 only ends the drain")
	c.Flags().BoolVar(&u.force, "force", false, "also force instances online that their applications have registered as offline")
	return c
}

func (u *undrain) targets(ctx context.Context, host admin.Host) ([]adminapi.HostInstance, error) {
	all := allInstances(host)
	if len(all) == 0 && !u.wasRegistered(ctx) {
		return nil, u.errNoInstance()
	}
	return all, nil
}

// allInstances returns the host's instances, running or not.
func allInstances(host admin.Host) []adminapi.HostInstance {
	return slices.Concat(host.Instances, host.Absent)
}

// wasRegistered tells a host whose overrides have expired from a mistyped address.
func (u *undrain) wasRegistered(ctx context.Context) bool {
	return len(u.latestEvents(ctx, "instance", 200)) > 0
}

// latestEvents returns what the timeline has about the address, newest first. A server may have no timeline.
func (u *undrain) latestEvents(ctx context.Context, kinds string, limit int) []events.Event {
	filter := admin.EventFilter{Namespace: u.Namespace, IP: u.address, Kinds: kinds}
	if ip, _, err := net.SplitHostPort(u.address); err == nil {
		filter.IP = ip
	}
	page, err := u.Client().LatestEvents(ctx, filter, "", limit)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(page.Events, func(e events.Event) bool { return !ipaddr.Names(u.address, e.IP, e.Port) })
}

func (u *undrain) plan(in adminapi.HostInstance) hostPlan {
	switch {
	case in.Absent && in.KeptUntil != 0:
		return hostPlan{text: "end the drain: not running, " + describeKeep(in.KeptUntil), needed: true, staysOffline: true}
	case in.Absent && in.Drained:
		return hostPlan{text: "end the drain: not running", needed: true, staysOffline: true}
	case in.Absent:
		return hostPlan{text: "none: not running", staysOffline: true}
	case in.Enabled:
		return hostPlan{text: "none: already online"}
	case !in.RegisteredOffline:
		return hostPlan{text: "bring online", needed: true, enables: true}
	case u.force:
		return hostPlan{text: "force online", needed: true, enables: true}
	case in.Drained:
		return hostPlan{text: "end the drain: registered as offline", needed: true, staysOffline: true}
	}
	return hostPlan{text: "none: registered as offline", staysOffline: true}
}

func (*undrain) notes(admin.Host) []string {
	return []string{"This includes instances that an operator took offline before the drain."}
}

func (u *undrain) apply(ctx context.Context, in adminapi.HostInstance) error {
	if !in.Drained || in.RegisteredOffline && u.force {
		return u.setEnabled(ctx, in, true)
	}
	return u.Client().ResetOverride(ctx, in, true)
}

func (u *undrain) finish(_ context.Context, w io.Writer, steps []hostStep) error {
	if slices.ContainsFunc(steps, func(s hostStep) bool { return s.Absent && s.Changed }) {
		fmt.Fprintln(w, "Those that are not running go online when their applications start.")
	}
	if slices.ContainsFunc(steps, func(s hostStep) bool { return s.staysOffline && !s.Absent }) {
		fmt.Fprintln(w, "Those that are registered as offline wait for their applications. To force them online, add --force.")
	}
	// An edit by Nacos 1.x looks like the application's own registration.
	if slices.ContainsFunc(steps, func(s hostStep) bool { return s.staysOffline && !s.Absent && !s.Drained }) {
		return exit.With(exit.Partial, errors.New("some instances are still offline, and have no drain to end: enable them in their applications, or add --force"))
	}
	return nil
}
