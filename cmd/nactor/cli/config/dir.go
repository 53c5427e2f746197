package config

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/configs"
	"nactor/internal/configs/configdir"
	api "nactor/internal/nacosclient"
)

// dirScope addresses the configs that a directory stands for.
type dirScope struct{ cli.Scope }

// dirAction is the part of a command that works on a directory.
type dirAction func(ctx context.Context, server *api.ConfigAPI, scope configdir.Scope, dir string) error

// Command makes c run an action on the directory in its argument.
func (s *dirScope) Command(c *cobra.Command, action dirAction) *cobra.Command {
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		err := s.run(cmd, args[0], action)
		if err == nil || errors.Is(err, exit.ErrSilent) {
			return err
		}
		code := exit.Code(err)
		if _, isConflict := errors.AsType[*configdir.ConflictError](err); isConflict && code == exit.Failure {
			code = exit.Conflict
		}
		return exit.With(code, err)
	}
	s.Scope.Command(c)
	ResolveNamespace := c.PreRunE
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		if s.Namespace == "" { // an unset variable must not select public
			return exit.With(exit.Usage, errors.New("--namespace is empty: give an ID or a name, such as public"))
		}
		return ResolveNamespace(cmd, args)
	}
	c.Flag("group").Usage = "only the configs of this `group` (default: all)"
	return c
}

func (s *dirScope) run(cmd *cobra.Command, dir string, action dirAction) error {
	if dir == "" {
		return exit.With(exit.Usage, errors.New("DIR is empty: give a directory, such as ./configs"))
	}
	last, err := configdir.PulledFrom(dir)
	if err != nil {
		return err
	}
	// With a forgotten flag, --prune would delete the configs of another namespace or group.
	for _, pulled := range []struct{ flag, value string }{{"namespace", last.Namespace}, {"group", last.Group}} {
		if pulled.value != "" && !cmd.Flags().Changed(pulled.flag) {
			const format = "%s was pulled from the %s %q: give --%[2]s, with that or another one"
			return exit.With(exit.Usage, fmt.Errorf(format, dir, pulled.flag, pulled.value))
		}
	}
	ctx, stop := cli.Interruptible(cmd.Context())
	defer stop()
	defer s.Client().Close()
	server, err := s.Client().ConfigAPI(ctx)
	if err != nil {
		return err
	}
	return action(ctx, server, configdir.Scope{Namespace: configs.Namespace(s.Namespace), Group: s.Group}, dir)
}

func configPullCommand() *cobra.Command {
	var s dirScope
	var force bool
	c := &cobra.Command{
		Use:   "pull DIR",
		Short: "Write the configs of a namespace to a directory",
		Long: `Writes each config to DIR/GROUP/DATA_ID, and its type, description, tags and
application name to DIR/.metadata.yml. That is the layout of an export.

A later pull also removes the files of configs that were deleted. If the command would
replace or remove a file that you have edited, or that no earlier pull has written, it
writes nothing and exits with 8.`,
		Example: `  nactor config pull ./configs -n prod`,
	}
	c.Flags().BoolVar(&force, "force", false, "also replace and remove edited files")
	return s.Command(c, func(ctx context.Context, server *api.ConfigAPI, scope configdir.Scope, dir string) error {
		result, err := configdir.Pull(ctx, server, scope, dir, force)
		if err != nil {
			return s.Client().WithLoginHint(err)
		}
		return s.Print(c, result, func(w io.Writer) { fmt.Fprint(w, result) })
	})
}

func configApplyCommand() *cobra.Command {
	var s dirScope
	var options configdir.Options
	var dryRun, failOnChanges bool
	var planID string
	c := &cobra.Command{
		Use:   "apply DIR",
		Short: "Publish the configs in a directory",
		Long: `Compares DIR with a namespace, checks the syntax of the files that differ, prints a plan
with diffs, and applies the plan. DIR can be the output of "nactor config pull", an
unpacked export, or any directory of GROUP/DATA_ID files. --prune does not delete the
configs that MCP servers and Dubbo publish, unless --group names their group.

A hotfix is a version of a config that was published in another way, such as in the
console, and has not been pulled into DIR. The command overwrites or deletes a hotfix only
with --plan or --force.

Exit codes:
  0  the plan was applied, or there was nothing to do
  1  nothing was written: a file is invalid, or a request failed
  2  invalid flag
  6  only a part of the plan was applied, which the output lists;
     with --exit-code: the plan has changes
  7  the namespace does not exist
  8  nothing was written: there is a hotfix, a config has changed since the plan,
     or --prune would delete all configs`,
		Example: `  # Review a change, and later apply exactly that
  nactor config apply ./configs -n prod --prune --dry-run
  nactor config apply ./configs -n prod --prune --plan 3f2a9c1e5b7d0a46`,
	}
	f := c.Flags()
	f.BoolVar(&dryRun, "dry-run", false, "only print the plan")
	f.BoolVar(&failOnChanges, "exit-code", false, "like --dry-run, but exit with 6 if the plan has changes")
	f.BoolVar(&options.Prune, "prune", false, "delete the configs that have no file")
	f.BoolVar(&options.Force, "force", false, "publish despite a syntax error, and replace hotfixes and encrypted content")
	f.StringVar(&planID, "plan", "", "apply only if the plan still has this `ID`, which --dry-run prints")
	return s.Command(c, func(ctx context.Context, server *api.ConfigAPI, scope configdir.Scope, dir string) error {
		if f.Changed("plan") && planID == "" {
			return exit.With(exit.Usage, errors.New("--plan is empty: give the ID that --dry-run prints"))
		}
		if options.Prune && f.Changed("group") && scope.Group == "" {
			return exit.With(exit.Usage, errors.New("--group is empty, so --prune would delete the configs of all other groups: name one"))
		}
		plan, err := configdir.NewPlan(ctx, server, scope, dir, options)
		if err != nil {
			return s.Client().WithLoginHint(err)
		}
		text := c.OutOrStdout()
		if s.JSON {
			text = io.Discard
		}
		fmt.Fprint(text, plan)
		hasChanges, hotfixes := len(plan.Changes) > 0, plan.CheckHotfixes()
		switch {
		case !hasChanges: // also if a pipeline runs again
		case planID != "" && planID != plan.ID:
			err = exit.Conflictf("nothing was applied: the server or the files have changed since plan %s; review the new plan", planID)
		case failOnChanges:
			err = exit.With(exit.Partial, exit.ErrSilent)
		case dryRun:
		case planID == "" && !options.Force && hotfixes != nil:
			err = hotfixes
		default:
			err = s.Client().WithLoginHint(plan.Apply(ctx))
			fmt.Fprint(text, plan.Outcome())
			if err != nil && plan.Touched() {
				err = exit.With(exit.Partial, fmt.Errorf("stopped halfway; run it again to apply the rest: %w", err))
			}
		}
		if err == nil && !dryRun && !failOnChanges {
			if err := plan.Adopt(ctx); err != nil { // the server equals the directory all the same
				warn(c, cli.Sanitize(err.Error()))
			}
		}
		if s.JSON {
			err = errors.Join(err, cli.EncodeJSON(c.OutOrStdout(), plan))
		}
		return err
	})
}
