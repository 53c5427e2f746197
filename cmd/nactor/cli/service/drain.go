package service

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

const drainLimits = `Services that the host registers later are not covered. An instance is online again
if it returns after its override has expired, by default 60 s after it has gone.`

const drainJSON = `--json prints an object with "instances", "in1xMode" and "filtered". If "filtered" is
true, the host may have more instances, in services that you may not read.`

func drainCommand() *cobra.Command {
	d := &drain{state: "offline"}
	c := d.command(&cobra.Command{
		Use:   "drain ADDRESS",
		Short: "Take a host offline in all its services",
		Long: `Lists the instances at an IP address or ip:port, and takes those offline that you
may write. On a terminal it asks first.

` + drainLimits + `
In 1.x mode, it is online as soon as it registers again.

Drain one host at a time. Two drains at once can take the last instances of a
service offline, which is noticed only afterwards: exit code 1, and nothing is undone.

` + drainJSON + `

Exits with 6 if some instances are left: run it again. Exits with 7 if the address
has no instance, and with 8 if a service would have no available one, unless
--force is given.`,
		Example: `  nactor instance drain 10.0.0.5 --dry-run
  nactor instance drain 10.0.0.5 --namespace prod`,
	})
	c.Flags().BoolVar(&d.force, "force", false, "also take the last available instances of a service offline")
	return c
}

func undrainCommand() *cobra.Command {
	d := &drain{state: "online", enable: true}
	return d.command(&cobra.Command{
		Use:   "undrain ADDRESS",
		Short: "Bring a host back online in all its services",
		Long: `Lists the instances at an IP address or ip:port, and brings those online that you
may write, even if they were offline before the drain. On a terminal it asks first.

` + drainJSON + `

Exits with 6 if some instances are left, and with 7 if the address has none.`,
		Example: `  nactor instance undrain 10.0.0.5`,
	})
}

// drain takes a host offline, or brings it back.
type drain struct {
	cli.Scope
	enable             bool
	state              string // enable, in words
	dryRun, force, yes bool
}

// drainResult is what --json prints.
type drainResult struct {
	Instances []drainStep `json:"instances"`
	In1XMode  bool        `json:"in1xMode"`
	Filtered  bool        `json:"filtered"`
}

// drainStep is an instance with what has become of it.
type drainStep struct {
	adminapi.HostInstance
	Changed bool   `json:"changed"`
	Error   string `json:"error,omitempty"`
}

func (d *drain) command(c *cobra.Command) *cobra.Command {
	c.Args = cli.OneArg("ADDRESS")
	c.ValidArgsFunction = cobra.NoFileCompletions
	c.RunE = func(cmd *cobra.Command, args []string) error {
		host, err := d.Client().Host(cmd.Context(), args[0], d.Namespace)
		if err != nil {
			return err
		}
		steps := make([]drainStep, len(host.Instances))
		for i, in := range host.Instances {
			steps[i].HostInstance = in
		}
		err = d.run(cmd, args[0], host, steps)
		if d.JSON {
			result := drainResult{Instances: steps, In1XMode: host.In1XMode, Filtered: host.Filtered}
			return cmp.Or(cli.EncodeJSON(cmd.OutOrStdout(), result), err)
		}
		return err
	}
	c.Flags().BoolVar(&d.dryRun, "dry-run", false, "only list what would change")
	c.Flags().BoolVar(&d.yes, "yes", false, "skip the confirmation prompt")
	return d.AllNamespaces(c)
}

// changes reports whether the command is to change an instance.
func (d *drain) changes(in adminapi.HostInstance) bool { return in.Writable && in.Enabled != d.enable }

// run changes the instances of a host, and notes the outcome in their steps.
func (d *drain) run(cmd *cobra.Command, address string, host admin.Host, steps []drainStep) error {
	if len(host.Instances) == 0 {
		return exit.NotFoundf("no service that you may read has an instance at %s: check the address and --namespace", address)
	}
	out := cmd.OutOrStdout()
	if d.JSON {
		out = cmd.ErrOrStderr()
	}
	if err := cmp.Or(d.printPlan(out, host), d.check(host)); err != nil {
		return err
	}
	if d.dryRun {
		fmt.Fprintln(out, "Nothing was changed.")
		return nil
	}
	if !d.yes && cli.Terminal(cmd) != nil && slices.ContainsFunc(host.Instances, d.changes) {
		if err := d.confirm(cmd, address, host); err != nil {
			return err
		}
	}
	d.apply(cmd.Context(), steps)
	partial := d.report(out, steps)
	return errors.Join(d.recheck(cmd.Context(), address, steps), partial) // the first exit code counts
}

func (d *drain) printPlan(w io.Writer, host admin.Host) error {
	table := cli.NewTable(w)
	fmt.Fprintln(table, "SERVICE\tGROUP\tNAMESPACE\tADDRESS\tCLUSTER\tCHANGE")
	for _, in := range host.Instances {
		fmt.Fprintf(table, "%s\t%s\n", hostCells(in), d.describe(in))
	}
	fmt.Fprintln(table)
	if host.Filtered {
		fmt.Fprintln(table, "Services that you may not read are neither listed nor changed.")
	}
	if d.enable {
		fmt.Fprintln(table, "This includes instances that were offline before the drain.")
	} else {
		fmt.Fprintln(table, drainLimits)
	}
	if host.In1XMode && !d.enable {
		fmt.Fprintln(table, "The cluster is in 1.x mode: an instance is online as soon as it registers again.")
	}
	return table.Flush()
}

func hostCells(in adminapi.HostInstance) string {
	return strings.Join([]string{cli.Cell(in.Service), cli.Cell(in.Group), cli.Cell(in.Namespace), cli.Cell(in.Address()), cli.Cell(in.Cluster)}, "\t")
}

func (d *drain) describe(in adminapi.HostInstance) string {
	switch {
	case in.Enabled == d.enable:
		return "none: already " + d.state
	case !in.Writable:
		return "none: no write permission"
	case d.enable:
		return "bring online"
	case in.Last:
		return "take offline: LAST available instance"
	}
	return "take offline"
}

// check returns why the plan must not be applied.
func (d *drain) check(host admin.Host) error {
	if !slices.ContainsFunc(host.Instances, func(in adminapi.HostInstance) bool { return in.Writable }) {
		return errors.New("you may write none of these services, so nothing was changed: see nactor login")
	}
	takesLast := slices.ContainsFunc(host.Instances, func(in adminapi.HostInstance) bool { return d.changes(in) && in.Last })
	if takesLast && !d.force {
		return exit.Conflictf("the services marked LAST would have no available instance, so nothing was changed: add --force to continue")
	}
	return nil
}

// confirm asks the user, and then checks that the plan has not become stale meanwhile.
func (d *drain) confirm(cmd *cobra.Command, address string, shown admin.Host) error {
	fmt.Fprint(cmd.ErrOrStderr(), "Continue? [y/N] ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // the end of the input means no
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return errors.New("canceled: nothing was changed")
	}
	current, err := d.Client().Host(cmd.Context(), address, d.Namespace)
	if err == nil && !slices.Equal(current.Instances, shown.Instances) {
		return exit.Conflictf("the list above is out of date, so nothing was changed: run the command again")
	}
	return err
}

// apply goes on after a failure, unless the server is gone or the user interrupts it.
func (d *drain) apply(ctx context.Context, steps []drainStep) {
	ctx, stop := cli.Interruptible(ctx)
	defer stop()
	gone := false
	for i := range steps {
		s := &steps[i]
		if !d.changes(s.HostInstance) {
			continue
		}
		if gone {
			s.Error = "not tried"
			continue
		}
		in := admin.Instance{IP: s.IP, Port: s.Port, Cluster: s.Cluster, Ephemeral: s.Ephemeral}
		if err := d.Client().SetEnabled(ctx, s.Namespace, s.Group+"@@"+s.Service, in, d.enable); err != nil {
			s.Error = err.Error()
			_, gone = errors.AsType[*api.TransportError](err)
			continue
		}
		s.Enabled = d.enable
		s.Changed = true
	}
}

// recheck returns an error if the drain has taken a service's last available instance after all, as
// when another host was drained at the same time.
func (d *drain) recheck(ctx context.Context, address string, steps []drainStep) error {
	changed := slices.DeleteFunc(slices.Clone(steps), func(s drainStep) bool { return !s.Changed })
	if d.enable || d.force || len(changed) == 0 {
		return nil
	}
	const failed = "check that the drained services are still available: %w"
	if _, err := d.Client().Host(ctx, address, d.Namespace); err != nil { // makes the node catch up with the others
		return fmt.Errorf(failed, err)
	}
	var emptied []string
	for _, s := range changed {
		service := s.Group + "@@" + s.Service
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
	undo := "nactor instance undrain " + address
	if d.Namespace != "" {
		undo += " --namespace " + d.Namespace
	}
	return exit.With(exit.Failure, fmt.Errorf("no instance of %s is available now, because others went offline during the drain: undo it with %s",
		strings.Join(slices.Compact(emptied), ", "), undo))
}

// report prints the outcome, and names each instance that is left.
func (d *drain) report(w io.Writer, steps []drainStep) error {
	left := slices.DeleteFunc(slices.Clone(steps), func(s drainStep) bool { return s.Enabled == d.enable })
	table := cli.NewTable(w)
	fmt.Fprintf(table, "\nNow %s: %d of %d instances.\n", d.state, len(steps)-len(left), len(steps))
	for _, s := range left {
		fmt.Fprintf(table, "Left:\t%s\t%s\n", hostCells(s.HostInstance), cli.Cell(cmp.Or(s.Error, "no write permission")))
	}
	err := table.Flush()
	if slices.ContainsFunc(left, func(s drainStep) bool { return s.Error != "" }) {
		return exit.With(exit.Partial, fmt.Errorf("not all instances are %s: run the command again for those that are left", d.state))
	}
	if len(left) > 0 { // a script must not go on to stop a host that still serves
		return exit.With(exit.Partial, errors.New("you may not write the instances that are left: ask an administrator, or select yours with --namespace"))
	}
	return err
}
