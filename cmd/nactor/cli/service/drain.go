package service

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
	"nactor/internal/adminapi"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

const (
	laterServices = "Services that the host registers later are not covered."
	drainLimits   = laterServices + ` An instance that is stopped
for over 60 s (by default) comes back online, unless you add --keep.`
)

// drain takes a host offline.
type drain struct {
	hostCommand
	keep time.Duration // 0 without --keep
}

func drainCommand() *cobra.Command {
	d := &drain{}
	c := d.command(d, "offline", &cobra.Command{
		Use:   "drain ADDRESS",
		Short: "Take a host offline in all its services",
		Long: `Lists the instances at an IP address or ip:port, and takes those offline that you
may write, including those that are still warming up. On a terminal it asks first.

` + drainLimits + `
In 1.x mode, it is online as soon as it registers again.

With --keep, the drain lasts that long even while the instances are gone, as in a
reboot. Whatever registers at their addresses meanwhile is offline too. Running
instances stay offline after that time, until undrain. Run it again to set a new time.
It exits with 8 in 1.x mode, and while a member runs an older release. A rollback to
either or to Java makes it an ordinary drain, as does an older node that was down and returns.

Drain one host at a time. Two drains at once can take the last instances of a
service offline, which is noticed only afterwards: exit code 1, and nothing is undone.

` + hostJSON + `

Exits with 6 if some instances are left, or a reachable node lags: run it again.
Exits with 7 if the address has no instance, and with 8 if a service would have no
available one, unless --force is given.`,
		Example: `  nactor instance drain 10.0.0.5 --dry-run
  nactor instance drain 10.0.0.5 --namespace prod
  nactor instance drain 10.0.0.5 --keep 2h`,
		Args: cli.OneArg("ADDRESS"),
	})
	c.Flags().BoolVar(&d.force, "force", false, "also take the last available instances of a service offline")
	c.Flags().DurationVar(&d.keep, "keep", 0, "keep the instances offline for this `duration`, such as 2h, even while they are gone")
	c.Args = cobra.MatchAll(c.Args, func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("keep") && (d.keep < time.Second || d.keep > naming.MaxKeep) {
			return fmt.Errorf("--keep %s is not between a second and a year: give a duration such as 2h", d.keep)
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
	if d.keep != 0 && !host.CanKeep {
		return nil, exit.Conflictf("%s, so nothing was changed: finish the upgrade, or omit --keep",
			cli.Sanitize(cmp.Or(host.CannotKeep, "a drain cannot be kept while this server runs an older release")))
	}
	targets := host.Instances
	for _, in := range host.Absent {
		if in.KeptUntil != 0 || in.Drained && d.keep != 0 {
			targets = append(targets, in)
		}
	}
	if len(targets) == 0 {
		return nil, d.errNoInstance()
	}
	return targets, nil
}

func (d *drain) plan(in adminapi.HostInstance, in1XMode bool) hostPlan {
	switch {
	case in.Enabled:
		return hostPlan{text: "take offline", needed: true, takesLast: in.Last}
	case in.Absent && d.keep != 0:
		return hostPlan{text: "keep offline: not running", needed: true}
	case d.keep != 0:
	case in.KeptUntil != 0:
		return hostPlan{text: "none: already offline, " + describeKeep(in.KeptUntil)}
	case in.Drained || in1XMode:
		return hostPlan{text: "none: already offline"}
	}
	return hostPlan{text: "keep offline", needed: true} // it may be warming up, or gets a deadline
}

func (d *drain) notes(host admin.Host) []string {
	switch {
	case d.keep != 0:
		return []string{laterServices, fmt.Sprintf("The drain is %s, even while the instances are gone. To end it, run undrain.",
			describeKeep(time.Now().Add(d.keep).UnixMilli()))}
	case host.In1XMode:
		return []string{laterServices, "The cluster is in 1.x mode: an instance is online as soon as it registers again."}
	case !slices.ContainsFunc(host.Instances, func(in adminapi.HostInstance) bool { return in.KeptUntil == 0 }):
		return []string{laterServices}
	}
	return []string{drainLimits}
}

func (d *drain) apply(ctx context.Context, in adminapi.HostInstance) error {
	if d.keep != 0 {
		return d.Client().KeepOffline(ctx, in, d.keep)
	}
	return d.setEnabled(ctx, in, false)
}

func (d *drain) finish(ctx context.Context, _ io.Writer, steps []hostStep) error {
	return errors.Join(d.checkAvailable(ctx, steps), d.checkKeptOffline(ctx, steps))
}

// checkKeptOffline returns an error if an owner of 0.6.0 has ignored the drain of an instance. It does
// if the instance is registered as offline and has another override, which it takes for a drain.
func (d *drain) checkKeptOffline(ctx context.Context, steps []hostStep) error {
	undrained := func(in adminapi.HostInstance) bool {
		return in.Writable && in.Overridden && in.RegisteredOffline && !in.Drained
	}
	if !slices.ContainsFunc(steps, func(s hostStep) bool { return s.Changed && undrained(s.HostInstance) }) {
		return nil
	}
	host, err := d.Client().Host(ctx, d.address, d.Namespace)
	if i := slices.IndexFunc(host.Instances, undrained); i >= 0 {
		return exit.With(exit.Partial, fmt.Errorf("the instance of %s can still go online: upgrade all nodes, or drain it again once it has",
			cli.Cell(host.Instances[i].Grouped())))
	}
	return err
}

// checkAvailable returns an error if the drain has taken a service's last available instance after all, as
// when another host was drained at the same time.
func (d *drain) checkAvailable(ctx context.Context, steps []hostStep) error {
	changed := slices.DeleteFunc(slices.Clone(steps), func(s hostStep) bool { return !s.Changed || !s.wasEnabled })
	if d.force || len(changed) == 0 {
		return nil
	}
	const failed = "check that the drained services are still available: %w"
	if _, err := d.Client().Host(ctx, d.address, d.Namespace); err != nil { // makes the node catch up with the others
		return fmt.Errorf(failed, err)
	}
	var emptied []string
	for _, s := range changed {
		service := s.Grouped()
		list, err := d.Client().Instances(ctx, s.Namespace, service)
		if err != nil && !errors.Is(err, admin.ErrNoService) {
			return fmt.Errorf(failed, err)
		}
		wouldServe := func(in admin.Instance) bool { return in.Address() == s.Address() && in.Healthy && in.Weight > 0 }
		if slices.ContainsFunc(list, wouldServe) && !slices.ContainsFunc(list, admin.Instance.Serving) {
			emptied = append(emptied, cli.Cell(s.Namespace+"/"+service))
		}
	}
	if len(emptied) == 0 {
		return nil
	}
	undo := "nactor instance undrain " + d.address
	if d.Namespace != "" {
		undo += " --namespace " + d.Namespace
	}
	return exit.With(exit.Failure, fmt.Errorf("no instance of %s is available now, because others went offline during the drain: undo it with %s",
		strings.Join(slices.Compact(emptied), ", "), undo))
}
