package migrate

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"nactor/cmd/nactor/cli"
	"nactor/internal/naming/switchover"
)

// printProgress prints the steps of an unfinished upgrade, and what to do next.
func printProgress(w io.Writer, p *switchover.Progress) {
	fmt.Fprintf(w, "%s  %d of %d nodes replaced\n\n", progressBar(p.Replaced, len(p.Nodes)), p.Replaced, len(p.Nodes))
	mark := "x"
	for _, s := range []struct {
		step switchover.Step
		text string
	}{
		{switchover.StepReplace, "replace the nodes, one at a time"},
		{switchover.StepVote, "all nodes vote for 2.0"},
		{switchover.StepSwitch, "the cluster switches to 2.0"},
		{switchover.StepClose, "turn off double write: the point of no return"},
	} {
		if s.step == p.Step {
			fmt.Fprintf(w, "  [>] %s\n", s.text)
			mark = " "
		} else {
			fmt.Fprintf(w, "  [%s] %s\n", mark, s.text)
		}
	}
	if warning := p.Warning(); warning != "" {
		fmt.Fprintf(w, "\nWarning: %s\n", cli.Sanitize(warning))
	}
	switch {
	case p.Next == nil:
	case p.Next.Allowed:
		fmt.Fprintf(w, "\nThe next node may be replaced: %s. All nodes are up and in sync.\n", cli.Sanitize(p.Next.Address))
	default:
		printList(w, "Do not replace the next node yet:", p.Next.WaitsFor)
	}
	fmt.Fprintln(w)
}

// printNoUpgrade is printProgress for a cluster that never had a 1.x node.
func printNoUpgrade(w io.Writer, p *switchover.Progress) {
	fmt.Fprintln(w, "There is nothing to upgrade: all nodes have run as 2.x from the start.")
	if warning := p.Warning(); warning != "" {
		fmt.Fprintf(w, "\nWarning: %s\n", cli.Sanitize(warning))
	}
	fmt.Fprintln(w)
}

func printList(w io.Writer, heading string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s\n", heading)
	}
	for _, line := range lines {
		fmt.Fprintf(w, "  %s\n", cli.Sanitize(line))
	}
}

// blockers returns what the switch waits for. It leaves out the nodes that wait for an old one.
func blockers(e *switchover.Explanation) []string {
	return slices.DeleteFunc(slices.Clone(e.WaitsFor), func(blocker string) bool {
		return e.Progress.Next != nil && slices.ContainsFunc(e.Progress.Nodes, func(n switchover.NodeProgress) bool {
			return n.Vote == switchover.VoteWaiting && strings.HasPrefix(blocker, n.Address+" is not ready")
		})
	})
}

// printNodes prints a row for each member.
func printNodes(w io.Writer, e *switchover.Explanation) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, "ADDRESS\tVERSION\tSTATUS\tREPLACED\tREGISTRY\tVOTE\tMODE\tEPOCH\tOWNS\tPENDING\tHEARD")
	cell := func(text string) string { return cli.Sanitize(cmp.Or(text, "-")) }
	for i, m := range e.Members {
		n, replaced := e.Progress.Nodes[i], "no"
		if e.Progress.Never1X {
			replaced = "-"
		} else if n.Replaced {
			replaced = "yes"
		}
		report := "-\t-\t-\t-\t-"
		if m.Mode != "" {
			report = fmt.Sprintf("%s\t%d\t%d\t%d\t%s", cell(m.Mode), m.Epoch, m.Services, m.Pending, cell(m.ReportAge))
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
			cell(m.Address), cell(m.Version), cell(m.Status), replaced, cell(string(n.Registry)), cell(string(n.Vote)), report)
	}
	return tw.Flush()
}
