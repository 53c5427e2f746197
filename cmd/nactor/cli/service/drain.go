package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

const (
	defaultKeep = 7 * 24 * time.Hour
	// briefKeep is how long an ordinary override outlives its instance by default.
	briefKeep = time.Minute

	laterServices = "Services that the host registers later are not covered."
)

// drain takes a host offline.
type drain struct {
	hostCommand
	keep      time.Duration // 0 once the server has said that it cannot keep a drain
	keepGiven bool
	wholeHost bool // the address has no port
	in1XMode  bool
}

func drainCommand() *cobra.Command {
	d := &drain{}
	c := d.command(d, "offline", &cobra.Command{
		Use:   "drain ADDRESS",
		Short: "Take a host offline in all its services",
		Long: `Lists the instances at an IP address or ip:port, and takes them offline in all services
that you may write. That includes instances that are still warming up. On a terminal, the
command asks for confirmation first.

Running instances stay offline until you run "nactor instance undrain". If they stop, the
drain is kept until a week after the command, or for the time in --keep. An instance that
registers at a drained address in that time starts offline. To set a new time, drain again.
Addresses get reused, so a script that never undrains should pass --keep 1m.

The drain of an IP address also covers new ports of the host in the same services.
` + laterServices + `

In 1.x mode, a drain cannot be kept: an instance is online as soon as it registers again,
and the command exits with 8 if --keep is over a minute. After a rollback to 1.x mode or
to Java Nacos, earlier drains are no longer kept either.

If a service's other instances go offline during the drain, for example through a second
drain, the command brings back all instances that it took offline, and exits with 1.

` + hostJSON + `

Exits with 6 if some instances were not drained, or a reachable node does not show the
change yet: run the command again. Exits with 7 if the address has no instance. Without
--force, exits with 8 if a service would lose its last available (online, healthy, weight
above 0) instance.`,
		Example: `  nactor instance drain 10.0.0.5 --dry-run
  nactor instance drain 10.0.0.5 --namespace prod
  nactor instance drain 10.0.0.5 --keep 1m`,
		Args: cli.OneArg("ADDRESS"),
	})
	c.Flags().BoolVar(&d.force, "force", false, "also take the last available instances of a service offline")
	c.Flags().DurationVar(&d.keep, "keep", defaultKeep, "keep the drain for this `duration`, even if the instances stop")
	c.Args = cobra.MatchAll(c.Args, func(cmd *cobra.Command, _ []string) error {
		d.keepGiven = cmd.Flags().Changed("keep")
		if d.keep < time.Second || d.keep > naming.MaxKeep {
			return fmt.Errorf("--keep %s is not between a second and a year: give a duration such as 1m", d.keep)
		}
		return nil
	})
	return c
}

// describeKeep describes the deadline of a drain.
func describeKeep(until int64) string {
	return "kept until " + time.UnixMilli(until).Format("2006-01-02 15:04:05 MST")
}

func (d *drain) targets(_ context.Context, host admin.Host) ([]adminapi.HostInstance, error) {
	d.in1XMode = host.In1XMode
	if !host.CanKeep {
		if d.keepGiven && d.keep > briefKeep {
			return nil, exit.Conflictf("%s, so nothing was changed: finish the upgrade, or omit --keep", cli.Sanitize(host.CannotKeep))
		}
		d.keep = 0
	}
	targets := host.Instances
	for _, in := range host.Absent {
		if in.Drained && d.keep != 0 {
			targets = append(targets, in)
		}
	}
	if len(targets) == 0 {
		return nil, d.errNoInstance()
	}
	d.wholeHost = ipaddr.Equal(d.address, targets[0].IP)
	return targets, nil
}

func (d *drain) plan(in adminapi.HostInstance) hostPlan {
	switch {
	case in.Enabled:
		return hostPlan{text: "take offline", needed: true, takesLast: in.Last}
	case d.in1XMode:
		return hostPlan{text: "none: already offline"}
	case in.NewPort && d.wholeHost: // with a drain of its own, undrain would wait for its predecessor too
		return hostPlan{text: "none: already offline, at a new port"}
	case in.Absent:
		return hostPlan{text: "keep offline: not running", needed: true}
	}
	return hostPlan{text: "keep offline", needed: true} // it may be warming up, or gets a deadline
}

func (d *drain) notes(host admin.Host) []string {
	if host.In1XMode {
		return []string{laterServices, "The cluster is in 1.x mode: an instance is online as soon as it registers again."}
	}
	notes := []string{laterServices, fmt.Sprintf("The drain is %s, even while the instances are gone. To end it, run undrain.",
		describeKeep(time.Now().Add(d.keep).UnixMilli()))}
	if d.wholeHost {
		notes = append(notes, "It also covers new ports of the host in these services.")
	}
	if !d.keepGiven {
		notes = append(notes, "If nobody will undrain this address, pass --keep 1m: a new instance may reuse it.")
	}
	return notes
}

func (d *drain) apply(ctx context.Context, in adminapi.HostInstance) error {
	if d.keep == 0 {
		return d.setEnabled(ctx, in, false)
	}
	keep := d.keep
	if !d.keepGiven && in.KeptUntil != 0 { // only --keep shortens a drain
		keep = min(max(keep, time.Until(time.UnixMilli(in.KeptUntil))), naming.MaxKeep)
	}
	return d.Client().KeepOffline(ctx, in, keep, d.wholeHost)
}

// finish repeats the check for last instances, because another host may have been drained at the
// same time. If a service has no available instance now, it undoes the drain.
func (d *drain) finish(ctx context.Context, _ io.Writer, steps []hostStep) error {
	var taken []*hostStep
	for i, s := range steps {
		if s.changes() && s.wasEnabled { // a request that failed may have been applied too
			taken = append(taken, &steps[i])
		}
	}
	if d.force || len(taken) == 0 {
		return nil
	}
	service, err := d.emptied(ctx, taken)
	if service == "" {
		return err
	}
	outcome := "so the drain was undone: run it again when they are available"
	for _, s := range taken {
		if err := d.undo(ctx, s.HostInstance); err == nil {
			s.Enabled, s.Changed = true, false
		} else if s.Changed {
			outcome = fmt.Sprintf("and undoing the drain failed (%v): undrain the host", err)
		}
	}
	return exit.With(exit.Failure, fmt.Errorf("the other instances of %s went offline during the drain, %s", service, outcome))
}

// emptied returns a service that has no available instance, but would have one without the drain.
func (d *drain) emptied(ctx context.Context, taken []*hostStep) (service string, _ error) {
	const failed = "check that the drained services are still available: %w"
	if _, err := d.Client().Host(ctx, d.address, d.Namespace); err != nil { // makes the node catch up with the others
		return "", fmt.Errorf(failed, err)
	}
	var unchecked error
	for _, s := range taken {
		list, err := d.Client().Instances(ctx, s.Namespace, s.Grouped())
		if err != nil && !errors.Is(err, admin.ErrNoService) && s.Changed {
			unchecked = fmt.Errorf(failed, err)
		}
		wouldServe := func(in admin.Instance) bool { return in.Address() == s.Address() && in.Healthy && in.Weight > 0 }
		if slices.ContainsFunc(list, wouldServe) && !slices.ContainsFunc(list, admin.Instance.Serving) {
			return cli.Cell(s.Namespace + "/" + s.Grouped()), nil
		}
	}
	return "", unchecked
}

// undo brings back an instance that was online before the drain.
func (d *drain) undo(ctx context.Context, in adminapi.HostInstance) error {
	if d.in1XMode || in.RegisteredOffline {
		return d.setEnabled(ctx, in, true)
	}
	return d.Client().ResetOverride(ctx, in, true)
}
