package config

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/rollout"
)

func configRolloutCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "rollout",
		Short: "Publish a config in steps, with automatic rollback",
		Long: `A rollout first gives new content to a few listeners, the canaries, and rolls it back if
they fail. The servers run the rollout, so it continues after the command has ended.
See docs/safe-config-changes.md.`,
		Example: `  nactor config rollout start orders.yaml ./orders.yaml --health-path /actuator/health --wait
  nactor config rollout list`,
	}
	c.AddCommand(rolloutStartCommand(), rolloutListCommand(), rolloutShowCommand(), rolloutApproveCommand(),
		rolloutCommand(rollout.Reject, "Reject a proposal, or withdraw your own"),
		rolloutCommand(rollout.Pause, "Keep a rollout at its current step; it still rolls back on failures"),
		rolloutCommand(rollout.Continue, "Continue a rollout that is paused or waits at a manual step"),
		rolloutCommand(rollout.Finish, "Skip the remaining steps, and publish to everyone"),
		rolloutCommand(rollout.Abort, "End a rollout, and give its clients the old content again"))
	return c
}

// rolloutScope has the flags of the commands for rollouts and proposals.
type rolloutScope struct {
	configScope
	comment, cas        string
	force, dryRun, wait bool
	timeout             time.Duration
}

// byID returns a command whose argument is the ID of a rollout.
func (s *rolloutScope) byID(c *cobra.Command, run func(*cobra.Command, rollout.Status) error) *cobra.Command {
	s.Unscoped(c)
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		list, err := s.Client().Rollouts(cmd.Context())
		if err != nil {
			return err
		}
		for _, r := range list {
			if r.ID == args[0] {
				return run(cmd, r)
			}
		}
		return exit.NotFoundf("there is no rollout or proposal with the ID %q: see nactor config rollout list", args[0])
	}
	return c
}

const waitHelp = `With --wait, the command prints the progress. It exits with 0 once everyone has the new
content, with 9 if the rollout or proposal ends in another way, and with 10 after --timeout.`

func (s *rolloutScope) addWaitFlags(c *cobra.Command) {
	c.Flags().BoolVar(&s.wait, "wait", false, "print the progress until the rollout ends")
	c.Flags().DurationVar(&s.timeout, "timeout", 0, "with --wait, give up after this `duration`; the rollout goes on (default: never)")
}

// planFlags are the flags for the parameters of a plan.
var planFlags = []struct{ flag, param, initial, usage string }{
	{"steps", "steps", rollout.DefaultSteps, "`list` of steps, each a number or a percentage of clients;\n" +
		"append :30s for a step's own bake time, or :manual to wait for \"rollout continue\""},
	{"bake", "bake", rollout.DefaultBake.String(), "`duration` for which the canaries (the clients with the new content) must not fail in each step"},
	{"tolerance", "tolerance", rollout.DefaultTolerance.String(), "`duration` for which --query may fail before a rollback, or data may be missing before a pause"},
	{"health-path", "healthPath", "", "`path` that must return 200 on the canaries' instances, such as /actuator/health"},
	{"health-port", "healthPort", "", "`port` of the health path (default: management.port in the instance's metadata, else the instance's port)"},
	{"service", "service", "", "watch only the instances of this `service`, as name or group@@name"},
	{"query", "query", "", "`PromQL` query that must return 0; $canaries expands to a regex of the canaries' IP addresses"},
}

func (s *rolloutScope) addPlanFlags(c *cobra.Command) {
	for _, f := range planFlags {
		c.Flags().String(f.flag, f.initial, f.usage)
	}
	c.Flags().BoolVar(&s.dryRun, "dry-run", false, "only print the steps and warnings")
	s.addWaitFlags(c)
}

// launch starts or previews a rollout with the plan in the flags.
func (s *rolloutScope) launch(cmd *cobra.Command, request admin.RolloutRequest) error {
	request.Plan = map[string]string{}
	for _, f := range planFlags {
		flag := cmd.Flags().Lookup(f.flag)
		if !flag.Changed {
			continue
		}
		if strings.TrimSpace(flag.Value.String()) == "" { // an unset variable must not switch a signal off
			return exit.With(exit.Usage, fmt.Errorf("--%s is empty", f.flag))
		}
		request.Plan[f.param] = flag.Value.String()
	}
	if _, err := rollout.ParsePlan(func(name string) string { return strings.TrimSpace(request.Plan[name]) }); err != nil {
		return exit.With(exit.Usage, err)
	}
	if atOnce := request.Proposal != "" && len(request.Plan) == 0; atOnce { // a rollout would refuse to start instead
		s.warnOfGrayReleases(cmd, request.Key, bypasses)
	}
	if s.dryRun {
		return s.preview(cmd, request)
	}
	return s.submit(cmd, s.Client().StartRollout, request)
}

// submit sends a change, and prints its warnings and its state.
func (s *rolloutScope) submit(
	cmd *cobra.Command, send func(context.Context, admin.RolloutRequest) (rollout.Status, error), request admin.RolloutRequest,
) error {
	r, err := send(cmd.Context(), request)
	if err != nil {
		return explainConflict(err)
	}
	printWarnings(cmd, r.Warnings)
	return s.report(cmd, r)
}

func (s *rolloutScope) addContentFlags(c *cobra.Command) {
	c.Args = cobra.RangeArgs(1, 2)
	c.Flags().StringVar(&s.cas, "cas", "", "proceed only if the current content has this `MD5`")
	c.Flags().BoolVar(&s.force, "force", false, "accept a syntax error")
}

// newContent returns the request for a change to the config and from the file in args.
func (s *rolloutScope) newContent(cmd *cobra.Command, args []string) (none admin.RolloutRequest, _ error) {
	if err := checkCAS(cmd, s.cas); err != nil {
		return none, err
	}
	content, err := readContent(cmd, strings.Join(args[1:], ""))
	if err != nil {
		return none, err
	}
	k := s.key(args[0])
	existing, err := s.mustRead(cmd.Context(), k)
	if err != nil {
		return none, err
	}
	if err := checkSyntax(k.DataID, existing.Type, content, s.force); err != nil {
		return none, err
	}
	if _, err := s.Client().RolloutsOf(cmd.Context(), k); err != nil { // explains a server without rollouts
		return none, err
	}
	return admin.RolloutRequest{Key: k, Content: content, Comment: s.comment, BaseMD5: s.cas, Force: s.force}, nil
}

func rolloutStartCommand() *cobra.Command {
	var s rolloutScope
	c := s.Command(&cobra.Command{
		Use:   "start DATA_ID [FILE]",
		Short: "Roll out a file, or standard input",
		Long:  "Starts a rollout, and prints its ID. Exits with 8 if the rollout cannot start safely.\n" + waitHelp,
		Example: `  nactor config rollout start orders.yaml ./orders.yaml --steps 1:1m,10%,50%:manual
  nactor config rollout start orders.yaml ./orders.yaml --health-path /actuator/health --wait`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := s.newContent(cmd, args)
			if err != nil {
				return err
			}
			return s.launch(cmd, request)
		},
	})
	s.addContentFlags(c)
	s.addPlanFlags(c)
	c.Flags().StringVar(&s.comment, "reason", "", "`text` that explains the change")
	return c
}

func configProposeCommand() *cobra.Command {
	var s rolloutScope
	c := s.Command(&cobra.Command{
		Use:   "propose DATA_ID [FILE]",
		Short: "Propose a change for somebody else to approve",
		Long: `Proposes FILE, or standard input, as the content of a config. Proposing needs only read
permission. Somebody with write permission then runs "nactor config rollout approve".
` + waitHelp,
		Example: `  nactor config propose orders.yaml ./orders.yaml --reason 'A larger pool for the sale'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := s.newContent(cmd, args)
			if err != nil {
				return err
			}
			return s.submit(cmd, s.Client().Propose, request)
		},
	})
	s.addContentFlags(c)
	s.addWaitFlags(c)
	c.Flags().StringVar(&s.comment, "reason", "", "`text` that explains the change (required)")
	_ = c.MarkFlagRequired("reason") // the flag exists
	return c
}

func rolloutApproveCommand() *cobra.Command {
	var s rolloutScope
	c := s.byID(&cobra.Command{
		Use:   "approve ID",
		Short: "Publish or roll out a proposal",
		Long: `Publishes a proposal to everyone at once. With --steps, --bake or another flag that
configures a rollout, it starts a rollout instead. Exits with 8 if the config has changed
since the proposal was made, or if the proposed content has a syntax error.
` + waitHelp,
		Example: `  nactor config rollout show 3f9a1c07
  nactor config rollout approve 3f9a1c07 --steps 1,50% --wait`,
	}, func(cmd *cobra.Command, r rollout.Status) error {
		if err := checkCAS(cmd, s.cas); err != nil {
			return err
		}
		if r.Outdated && s.cas == "" {
			return exit.Conflictf("the config has changed since the proposal: see nactor config rollout show %s", r.ID)
		}
		if err := s.checkProposal(cmd.Context(), r); err != nil {
			return err
		}
		return s.launch(cmd, admin.RolloutRequest{Key: r.Key(), Proposal: r.ID, BaseMD5: s.cas, Force: s.force})
	})
	c.Flags().BoolVar(&s.force, "force", false, "accept a syntax error")
	s.addPlanFlags(c)
	c.Flags().StringVar(&s.cas, "cas", "", "approve even if the config has changed since the proposal, provided that it now has this `MD5`")
	return c
}

func rolloutCommand(command rollout.Command, short string) *cobra.Command {
	var s rolloutScope
	c := s.byID(&cobra.Command{
		Use:     string(command) + " ID",
		Short:   short,
		Example: "  nactor config rollout " + string(command) + " 3f9a1c07",
	}, func(cmd *cobra.Command, r rollout.Status) error {
		r, err := s.Client().ControlRollout(cmd.Context(), r.Key(), r.ID, command, s.comment)
		if err != nil {
			return explainConflict(err)
		}
		return s.report(cmd, r)
	})
	if command == rollout.Continue || command == rollout.Finish {
		c.Long = short + ".\n" + waitHelp
		s.addWaitFlags(c)
	} else {
		c.Flags().StringVar(&s.comment, "reason", "", "`text` that explains your decision")
	}
	return c
}

func rolloutListCommand() *cobra.Command {
	var s rolloutScope
	var open bool
	c := s.Command(&cobra.Command{
		Use:     "list [DATA_ID]",
		Short:   "List the rollouts and proposals of a namespace, newest first",
		Example: `  nactor config rollout list --open --namespace prod`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := s.Client().SearchRollouts(cmd.Context(), s.Namespace, s.Group, strings.Join(args, ""), open)
			if err != nil {
				return err
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tDATA ID\tGROUP\tCREATED\tBY\tSTATE")
				for _, r := range list {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", cli.Cell(r.ID), cli.Cell(r.DataID), cli.Cell(r.Group),
						time.UnixMilli(r.Created).Format(time.DateTime), cli.Cell(authors(r)), describeRollout(r))
				}
			})
		},
	})
	c.Flags().BoolVar(&open, "open", false, "omit the rollouts and proposals that have ended")
	return c
}
