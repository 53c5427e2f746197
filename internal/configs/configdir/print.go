package configdir

import (
	"fmt"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/sys/textfile"
)

// String describes the plan for a terminal.
func (p *Plan) String() string {
	var b strings.Builder
	counts := map[Action]int{}
	for _, c := range p.Changes {
		counts[c.Action]++
		fmt.Fprintf(&b, "%s %s\n", c.Action, c.Name)
		for _, line := range c.Attributes {
			fmt.Fprintf(&b, "  %s\n", line)
		}
		if c.Problem != "" {
			fmt.Fprintf(&b, "  warning: %s\n", c.Problem)
		}
		if c.Hotfix {
			fmt.Fprintln(&b, "  warning: this undoes a hotfix: the server's version was neither applied nor pulled")
		}
		for _, release := range c.GrayReleases {
			effect := "its clients do not get this change"
			switch {
			case release == configs.Beta && c.Rollout != "" && c.Diff != "":
				effect = "this stops the rollout " + c.Rollout
			case c.Action == Delete:
				effect = "it ends too"
			}
			fmt.Fprintf(&b, "  warning: the config has a gray release (%s): %s\n", release, effect)
		}
		fmt.Fprintln(&b, c.Diff)
	}
	for _, n := range p.Kept {
		if !p.spared[n] {
			fmt.Fprintf(&b, "note: %s is only on the server; --prune deletes it\n", n)
		}
	}
	for _, note := range p.Notes {
		fmt.Fprintf(&b, "note: %s\n", note)
	}
	fmt.Fprintf(&b, "Plan %s: %d to create, %d to update, %d to delete, %d unchanged\n",
		p.ID, counts[Create], counts[Update], counts[Delete], p.Unchanged)
	return textfile.Printable(b.String())
}

// Outcome lists the status of each change, for a terminal.
func (p *Plan) Outcome() string {
	var b strings.Builder
	for _, c := range p.Changes {
		fmt.Fprintf(&b, "%s: %s %s\n", c.Status, c.Action, c.Name)
	}
	return textfile.Printable(b.String())
}

// String describes the pull for a terminal.
func (r *PullResult) String() string {
	var b strings.Builder
	for _, path := range r.Removed {
		fmt.Fprintf(&b, "removed %s\n", path)
	}
	fmt.Fprintf(&b, "Pulled %d configs: %d files written, %d removed\n", r.Configs, len(r.Written), len(r.Removed))
	return textfile.Printable(b.String())
}
