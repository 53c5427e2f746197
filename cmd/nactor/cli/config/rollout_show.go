package config

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aymanbagabas/go-udiff"
	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/rollout"
	"nactor/internal/sys/wake"
)

func rolloutShowCommand() *cobra.Command {
	var s rolloutScope
	c := s.byID(&cobra.Command{
		Use:     "show ID",
		Short:   "Show a rollout or a proposal, with its diff",
		Long:    "Shows a rollout or a proposal, and its diff against the content that it replaces.\n" + waitHelp,
		Example: `  nactor config rollout show 3f9a1c07 --wait`,
	}, s.show)
	s.addWaitFlags(c)
	return c
}

func (s *rolloutScope) show(cmd *cobra.Command, r rollout.Status) error {
	if s.wait {
		return s.report(cmd, r)
	}
	detail, err := s.Client().Rollout(cmd.Context(), r.Key(), r.ID)
	if err != nil {
		return err
	}
	current, err := s.read(cmd.Context(), r.Key())
	if err != nil {
		return err
	}
	detail.Warnings = reviewSyntax(detail.Status, current, detail.Content)
	r = detail.Status
	err = s.Print(cmd, detail, func(w io.Writer) {
		fmt.Fprintf(w, "Config\t%s\nState\t%s\n", cli.Sanitize(r.Key().String()), describeRollout(r))
		for _, line := range [][2]string{
			{"By", authors(r)}, {"Reason", r.Comment}, {"Canaries", strings.Join(r.IPs, " ")}, {"Suspended", strings.Join(r.Suspended, " ")},
		} {
			if line[1] != "" {
				fmt.Fprintf(w, "%s\t%s\n", line[0], cli.Sanitize(line[1]))
			}
		}
		for _, warning := range r.Warnings {
			fmt.Fprintf(w, "Warning\t%s\n", cli.Sanitize(warning.Message))
		}
		if r.Outdated && current != nil {
			fmt.Fprintf(w, "Warning\tthe diff may undo a later change; to approve it anyway, add --cas %s\n", cli.Sanitize(current.MD5))
		}
	})
	label, before := "before", detail.BaseContent
	baseIsGone := r.State.Active() && before == "" // the history no longer has it
	if current != nil && (r.State == rollout.Proposed || baseIsGone) {
		label, before = "current", current.Content
	}
	if err != nil || s.JSON || before == "" || detail.Content == "" {
		return err
	}
	return cli.PrintText(cmd.OutOrStdout(), "\n"+udiff.Unified(label, "new", before, detail.Content))
}

func authors(r rollout.Status) string {
	if r.Proposer != "" && r.User != "" {
		return r.Proposer + ", approved by " + r.User
	}
	return r.Proposer + r.User
}

// describeRollout returns the state of a rollout as one line.
func describeRollout(r rollout.Status) string {
	text := string(r.State)
	inStep := r.Plan != nil && r.Step >= 1 && r.Step <= len(r.Plan.Steps)
	switch p := r.Progress; {
	case r.Outdated:
		text += ", but the config has changed since"
	case r.State == rollout.Running && inStep:
		text = fmt.Sprintf("step %d of %d: %d of %d clients", r.Step, len(r.Plan.Steps), p.Canaries, r.Listeners)
		if bake := r.Plan.Steps[r.Step-1].Bake(); bake > 0 {
			text += fmt.Sprintf(", baked %v of %v", (time.Duration(p.BakedMs) * time.Millisecond).Round(time.Second), bake)
		}
		if p.Concern != nil {
			text += "; " + p.Concern.Message
		}
	case r.Reason != nil && inStep:
		text += fmt.Sprintf(" in step %d: %s", r.Step, r.Reason.Message)
	case r.Reason != nil:
		text += ": " + r.Reason.Message
	}
	return cli.Sanitize(text)
}

func printWarnings(cmd *cobra.Command, warnings []rollout.Reason) {
	for _, w := range warnings {
		fmt.Fprintf(cmd.ErrOrStderr(), "nactor: warning: %s\n", cli.Sanitize(w.Message))
	}
}

func (s *rolloutScope) preview(cmd *cobra.Command, request admin.RolloutRequest) error {
	p, err := s.Client().PreviewRollout(cmd.Context(), request)
	if err != nil {
		return explainConflict(err)
	}
	printWarnings(cmd, p.Warnings)
	err = s.Print(cmd, p, func(w io.Writer) {
		if p.Refusal != nil {
			return
		}
		fmt.Fprintln(w, "STEP\tCLIENTS\tLASTS\tPROCESSES")
		for i, step := range p.Steps {
			lasts, processes := step.Bake().String(), "-"
			if p.Processes > 0 {
				processes = fmt.Sprintf("%d of %d", step.Processes, p.Processes)
			}
			if step.Manual {
				lasts = "until somebody continues"
			}
			fmt.Fprintf(w, "%d\t%d of %d\t%s\t%s\n", i+1, step.Clients, p.Listeners, lasts, processes)
		}
		fmt.Fprintln(w, "last\tall\t-\tall")
	})
	if err == nil && p.Refusal != nil {
		return exit.Conflictf("%s", cli.Sanitize(p.Refusal.Message))
	}
	return err
}

// report prints a rollout. With --wait it goes on to print each change, until the rollout ends.
func (s *rolloutScope) report(cmd *cobra.Command, r rollout.Status) error {
	ctx := cmd.Context()
	if s.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.timeout)
		defer cancel()
	}
	for printed := ""; ; {
		coarse := r
		coarse.Progress.BakedMs -= coarse.Progress.BakedMs % (10 * time.Second).Milliseconds()
		if line := describeRollout(coarse); line != printed {
			printed = line
			err := s.Print(cmd, r, func(w io.Writer) { fmt.Fprintf(w, "%s %s\n", cli.Sanitize(r.ID), describeRollout(r)) })
			if err != nil {
				return err
			}
		}
		switch {
		case !s.wait || r.State == rollout.Finished:
			return nil
		case r.State.Ended():
			return exit.With(exit.NotRolledOut, fmt.Errorf("the change to %s was not published to everyone", cli.Sanitize(r.Key().String())))
		}
		next, err := s.poll(ctx, r)
		if ctx.Err() != nil {
			return exit.With(exit.StillOpen, fmt.Errorf("stopped waiting, but %[1]s goes on: see nactor config rollout show %[1]s", r.ID))
		}
		if err != nil {
			return err
		}
		r = next
	}
}

const rolloutPollInterval = 500 * time.Millisecond

// poll returns the next state of a rollout. It outlasts the failure of a server.
func (s *rolloutScope) poll(ctx context.Context, r rollout.Status) (rollout.Status, error) {
	for {
		if err := wake.Sleep(ctx, rolloutPollInterval); err != nil {
			return r, err
		}
		list, err := s.Client().RolloutsOf(ctx, r.Key())
		status, _ := errors.AsType[*api.StatusError](err)
		if errors.As(err, new(*api.TransportError)) || status != nil && status.Status >= http.StatusBadGateway {
			if strings.Contains(s.Server, ",") {
				s.Reconnect() // try the others
			}
			continue
		}
		if err != nil {
			return r, err
		}
		for _, next := range list {
			if next.ID == r.ID {
				return next, nil
			}
		}
		return r, exit.NotFoundf("the server no longer lists %s: log in again, and see nactor config rollout list", r.ID)
	}
}
