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
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

const hostJSON = `--json prints an object with "instances", "in1xMode" and "filtered". If "filtered" is
true, the host may have more instances, in services that you cannot read. If nodes
are unreachable, "downNodes" lists them.`

// hostCommand lists the instances at an address, asks for confirmation, and applies an action to each.
type hostCommand struct {
	cli.Scope
	action             hostAction
	state              string // what the action achieves
	address            string
	dryRun, force, yes bool
	prompted           time.Duration // how long the user took to confirm
}

// hostAction is what differs between drain, undrain and reset.
type hostAction interface {
	// targets selects the instances to list.
	targets(context.Context, admin.Host) ([]adminapi.HostInstance, error)
	plan(adminapi.HostInstance) hostPlan
	// notes follow the list.
	notes(admin.Host) []string
	apply(context.Context, adminapi.HostInstance) error
	// finish checks or explains the outcome.
	finish(context.Context, io.Writer, []hostStep) error
}

// hostPlan is what an action will do with an instance.
type hostPlan struct {
	text         string
	needed       bool
	enables      bool // it is online after the change
	takesLast    bool // its service would have no available instance
	staysOffline bool // although the action brings others online
}

// hostResult is what --json prints.
type hostResult struct {
	Instances []hostStep `json:"instances"`
	In1XMode  bool       `json:"in1xMode"`
	Filtered  bool       `json:"filtered"`
	DownNodes []string   `json:"downNodes,omitempty"`
}

// hostStep is an instance with what has become of it.
type hostStep struct {
	adminapi.HostInstance
	Changed bool   `json:"changed"`
	Error   string `json:"error,omitempty"`

	hostPlan
	wasEnabled bool
}

func (s hostStep) changes() bool { return s.needed && s.Writable }

// command completes c, whose last argument is the address.
func (h *hostCommand) command(action hostAction, state string, c *cobra.Command) *cobra.Command {
	h.action = action
	h.state = state
	c.ValidArgsFunction = cobra.NoFileCompletions
	c.RunE = func(cmd *cobra.Command, args []string) error {
		h.address = args[len(args)-1]
		host, err := h.list(cmd.Context())
		if err != nil {
			return h.failList(cmd, host, err)
		}
		steps := h.planAll(host)
		err = h.run(cmd, host, steps)
		return cmp.Or(h.printJSON(cmd, host, steps), err)
	}
	c.Flags().BoolVar(&h.dryRun, "dry-run", false, "only list what would change")
	c.Flags().BoolVarP(&h.yes, "yes", "y", false, "skip the confirmation prompt")
	return h.AllNamespaces(c)
}

// list returns the host, with the action's targets as its instances.
func (h *hostCommand) list(ctx context.Context) (admin.Host, error) {
	host, err := h.Client().Host(ctx, h.address, h.Namespace)
	if err == nil {
		host.Instances, err = h.action.targets(ctx, host)
	}
	return host, err
}

// failList returns the error of [hostCommand.list]. For an unknown host, --json prints an empty result.
func (h *hostCommand) failList(cmd *cobra.Command, host admin.Host, err error) error {
	if exit.Code(err) != exit.NotFound {
		return err
	}
	return cmp.Or(h.printJSON(cmd, host, []hostStep{}), err)
}

func (h *hostCommand) planAll(host admin.Host) []hostStep {
	steps := make([]hostStep, len(host.Instances))
	for i, in := range host.Instances {
		steps[i] = hostStep{HostInstance: in, hostPlan: h.action.plan(in), wasEnabled: in.Enabled}
	}
	return steps
}

// printJSON prints the result, if --json asks for it.
func (h *hostCommand) printJSON(cmd *cobra.Command, host admin.Host, steps []hostStep) error {
	if !h.JSON {
		return nil
	}
	result := hostResult{Instances: steps, In1XMode: host.In1XMode, Filtered: host.Filtered, DownNodes: host.DownNodes}
	return cli.EncodeJSON(cmd.OutOrStdout(), result)
}

// textOutput returns where the text for people goes.
func (h *hostCommand) textOutput(cmd *cobra.Command) io.Writer {
	if h.JSON {
		return cmd.ErrOrStderr()
	}
	return cmd.OutOrStdout()
}

func (h *hostCommand) errNoInstance() error {
	return exit.NotFoundf("no service that you may read has an instance at %s: check the address and --namespace", h.address)
}

// run changes the instances of a host, and notes the outcome in their steps.
func (h *hostCommand) run(cmd *cobra.Command, host admin.Host, steps []hostStep) error {
	out := h.textOutput(cmd)
	if len(steps) == 0 {
		fmt.Fprintf(out, "Nothing to change: %s has no instance and no override now, in the services that you may read.\n", h.address)
		return nil
	}
	if err := cmp.Or(h.printPlan(out, host, steps), h.check(steps)); err != nil {
		return err
	}
	if h.dryRun {
		fmt.Fprintln(out, "Nothing was changed.")
		return nil
	}
	if !h.yes && cli.Terminal(cmd) != nil && slices.ContainsFunc(steps, hostStep.changes) {
		if err := h.confirm(cmd, host); err != nil {
			return err
		}
	}
	h.applyAll(cmd.Context(), steps)
	if after, err := h.Client().Host(cmd.Context(), h.address, h.Namespace); err == nil { // the prompt may have been long
		host.StaleNodes = after.StaleNodes
	}
	partial := h.report(out, steps)
	return errors.Join(h.action.finish(cmd.Context(), out, steps), partial, errStaleNodes(host)) // the first exit code counts
}

func errStaleNodes(host admin.Host) error {
	if len(host.StaleNodes) == 0 {
		return nil
	}
	return exit.With(exit.Partial, fmt.Errorf("the clients of %s may not see this change until those nodes catch up with the raft leader: "+
		"see nactor members", cli.Sanitize(strings.Join(host.StaleNodes, ", "))))
}

func (h *hostCommand) printPlan(w io.Writer, host admin.Host, steps []hostStep) error {
	table := cli.NewTable(w)
	fmt.Fprintln(table, "SERVICE\tGROUP\tNAMESPACE\tADDRESS\tCLUSTER\tCHANGE")
	for _, s := range steps {
		text := s.text
		if s.needed && !s.Writable {
			text = "none: no write permission"
		} else if s.takesLast {
			text += ": LAST available instance"
		}
		fmt.Fprintf(table, "%s\t%s\n", hostCells(s.HostInstance), text)
	}
	fmt.Fprintln(table)
	if host.Filtered {
		fmt.Fprintln(table, "Services that you may not read are neither listed nor changed.")
	}
	for _, note := range h.action.notes(host) {
		fmt.Fprintln(table, note)
	}
	if len(host.DownNodes) > 0 { // no error: a dead node must not block deployments
		fmt.Fprintf(table, "Unreachable nodes: %s. If they still serve clients, those will not see this change.\n",
			cli.Sanitize(strings.Join(host.DownNodes, ", ")))
	}
	return table.Flush()
}

func hostCells(in adminapi.HostInstance) string {
	return strings.Join([]string{cli.Cell(in.Service), cli.Cell(in.Group), cli.Cell(in.Namespace), cli.Cell(in.Address()), cli.Cell(in.Cluster)}, "\t")
}

// check returns why the plan must not be applied.
func (h *hostCommand) check(steps []hostStep) error {
	if !slices.ContainsFunc(steps, func(s hostStep) bool { return s.Writable }) {
		return errors.New("you may write none of these services, so nothing was changed: see nactor login")
	}
	takesLast := slices.ContainsFunc(steps, func(s hostStep) bool { return s.changes() && s.takesLast })
	if takesLast && !h.force {
		return exit.Conflictf("the services marked LAST would have no available instance, so nothing was changed: add --force to continue")
	}
	return nil
}

// confirm asks the user, and then checks that the plan has not become stale meanwhile.
func (h *hostCommand) confirm(cmd *cobra.Command, shown admin.Host) error {
	fmt.Fprint(cmd.ErrOrStderr(), "Continue? [y/N] ")
	asked := time.Now()
	answer := readAnswer(cmd)
	h.prompted = time.Since(asked)
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return errors.New("canceled: nothing was changed")
	}
	current, err := h.list(cmd.Context())
	if err == nil && !slices.EqualFunc(current.Instances, shown.Instances, sameState) {
		return exit.Conflictf("the list above is out of date, so nothing was changed: run the command again")
	}
	return err
}

// readAnswer returns a line of the input, or "" at its end or after an interrupt.
func readAnswer(cmd *cobra.Command) string {
	line := make(chan string, 1)
	go func() { // a read cannot be canceled, so after an interrupt it ends with the process
		text, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		line <- text
	}()
	select {
	case text := <-line:
		return text
	case <-cmd.Context().Done():
		return ""
	}
}

// sameState compares two listings of an instance, apart from the age of its last heartbeat.
func sameState(a, b adminapi.HostInstance) bool {
	a.SilentMillis, a.HeartbeatOverdue = b.SilentMillis, b.HeartbeatOverdue
	return a == b
}

// applyAll goes on after a failure, unless the server is gone or the user interrupts it.
func (h *hostCommand) applyAll(ctx context.Context, steps []hostStep) {
	ctx, stop := cli.Interruptible(ctx)
	defer stop()
	gone := false
	for i, s := range steps {
		if !s.changes() {
			continue
		}
		if gone {
			steps[i].Error = "not tried"
			continue
		}
		if err := h.action.apply(ctx, s.HostInstance); err != nil {
			steps[i].Error = err.Error()
			_, gone = errors.AsType[*api.TransportError](err)
			continue
		}
		steps[i].Enabled = s.enables
		steps[i].Changed = true
	}
}

func (h *hostCommand) setEnabled(ctx context.Context, in adminapi.HostInstance, enabled bool) error {
	instance := admin.Instance{IP: in.IP, Port: in.Port, Cluster: in.Cluster, Ephemeral: in.Ephemeral}
	return h.Client().SetEnabled(ctx, in.Namespace, in.Grouped(), instance, enabled)
}

// report prints the outcome, and names each instance that is left.
func (h *hostCommand) report(w io.Writer, steps []hostStep) error {
	var left []hostStep
	done := 0
	for _, s := range steps {
		if s.needed && !s.Changed {
			left = append(left, s)
		} else if !s.staysOffline {
			done++
		}
	}
	table := cli.NewTable(w)
	fmt.Fprintf(table, "\nNow %s: %d of %d instances.\n", h.state, done, len(steps))
	for _, s := range left {
		fmt.Fprintf(table, "Left:\t%s\t%s\n", hostCells(s.HostInstance), cli.Cell(cmp.Or(s.Error, "no write permission")))
	}
	err := table.Flush()
	if slices.ContainsFunc(left, func(s hostStep) bool { return s.Error != "" }) {
		return exit.With(exit.Partial, fmt.Errorf("not all instances are %s: run the command again for those that are left", h.state))
	}
	if len(left) > 0 { // a script must not go on to stop a host that still serves
		return exit.With(exit.Partial, errors.New("you may not write the instances that are left: ask an administrator, or select yours with --namespace"))
	}
	return err
}
