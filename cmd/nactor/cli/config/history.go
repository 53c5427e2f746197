package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/aymanbagabas/go-udiff"
	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/configs"
	"nactor/internal/nacosclient/admin"
)

// change is one change to a config.
type change struct {
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
	Kind string    `json:"change"` // created, updated or deleted
	// Gray is "beta" or "tag_NAME" for a change to a gray release.
	Gray    string `json:"grayName,omitempty"`
	User    string `json:"user"`
	IP      string `json:"ip"`
	Added   int    `json:"linesAdded"`
	Removed int    `json:"linesRemoved"`
	// Rollback is known only while the timeline has the change.
	Rollback bool `json:"rollback,omitempty"`

	before, after admin.Config // Content is empty if the config did not exist
	entry         *admin.HistoryEntry
}

// description returns the kind of the change for a table.
func (c *change) description() string {
	kind := c.Kind
	switch {
	case c.Rollback && kind == "created":
		kind = "restored"
	case c.Rollback:
		kind = "rolled back"
	}
	if c.Gray == "" {
		return kind
	}
	return "gray " + cli.Cell(c.Gray) + " " + kind
}

// changes yields the changes to a config, newest first.
func (s *configScope) changes(ctx context.Context, k configs.Key) iter.Seq2[*change, error] {
	return func(yield func(*change, error) bool) {
		current, err := s.read(ctx, k)
		later := map[string]admin.Config{} // by gray name: the version that the next older entry resulted in
		later[""] = *cmp.Or(current, &admin.Config{})
		for no := 1; err == nil; no++ {
			var entries []admin.HistoryEntry
			var pages int
			entries, pages, err = s.Client().History(ctx, k, no)
			for _, e := range entries {
				var c *change
				c, err = s.readChange(ctx, k, e, later)
				if err != nil {
					break
				}
				later[c.Gray] = c.before
				if !yield(c, nil) {
					return
				}
			}
			if err == nil && no >= pages {
				return
			}
		}
		yield(nil, err)
	}
}

// readChange reads the change of a listed entry. later has the versions that newer entries replaced.
func (s *configScope) readChange(ctx context.Context, k configs.Key, e admin.HistoryEntry, later map[string]admin.Config) (*change, error) {
	if err := s.Client().CompleteHistoryEntry(ctx, k, &e); err != nil {
		return nil, err
	}
	after, known := later[e.Release()]
	if !known && configs.Op(strings.TrimSpace(e.OpType)) == configs.Updated { // to the current gray release
		content, err := s.Client().UpdatedContent(ctx, k, e.ID)
		if err != nil {
			return nil, err
		}
		after.Content = content
	}
	return changeOf(&e, after), nil
}

// changeOf returns the change that an entry records. after is the config that it resulted in.
func changeOf(e *admin.HistoryEntry, after admin.Config) *change {
	c := &change{ID: e.ID, Kind: "updated", Gray: e.Release(), User: e.SrcUser, IP: e.SrcIP, entry: e}
	c.before, c.after = e.Config, after
	c.Time, _ = time.Parse(time.RFC3339, e.LastModifiedTime) // Nacos 1.x has another format
	switch configs.Op(strings.TrimSpace(e.OpType)) {
	case configs.Inserted:
		c.Kind, c.before, c.after = "created", admin.Config{}, e.Config
	case configs.Deleted:
		c.Kind, c.after = "deleted", admin.Config{}
	}
	for line := range strings.Lines(udiff.Unified("", "", c.before.Content, c.after.Content)) {
		switch line[0] {
		case '+':
			c.Added++
		case '-':
			c.Removed++
		}
	}
	c.Added, c.Removed = max(c.Added-1, 0), max(c.Removed-1, 0) // the two header lines
	return c
}

// findChange returns the change with the ID in args, or else the latest one to the config itself.
// newer are the changes since then to the same config or gray release.
func (s *configScope) findChange(ctx context.Context, k configs.Key, args []string) (found *change, newer []*change, err error) {
	for c, err := range s.changes(ctx, k) {
		if err != nil {
			return nil, nil, err
		}
		wanted := c.Gray == ""
		if len(args) > 0 {
			wanted = c.ID == args[0]
		}
		if wanted {
			return c, slices.DeleteFunc(newer, func(n *change) bool { return n.Gray != c.Gray }), nil
		}
		newer = append(newer, c)
	}
	if len(newer) == 0 || len(args) == 0 {
		return nil, nil, errNoHistory(k)
	}
	return nil, nil, exit.NotFoundf("config %s has no change %s: see nactor config history", k, args[0])
}

func errNoHistory(k configs.Key) error {
	return exit.NotFoundf("config %s has no history: check --namespace and --group", k)
}

func configHistoryCommand() *cobra.Command {
	var s configScope
	var limit int
	c := s.Command(&cobra.Command{
		Use:     "history DATA_ID",
		Short:   "List the changes to a config and its gray releases, newest first",
		Example: `  nactor config history orders.yaml -g SHOP`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var list []*change
			for c, err := range s.changes(cmd.Context(), s.key(args[0])) {
				if err != nil {
					return err
				}
				list = append(list, c)
				if len(list) == limit {
					break
				}
			}
			if len(list) == 0 {
				return errNoHistory(s.key(args[0]))
			}
			s.markRollbacks(cmd.Context(), s.key(args[0]), list)
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tTIME\tCHANGE\tLINES\tUSER\tIP")
				for _, c := range list {
					at := c.Time.Local().Format(time.DateTime)
					fmt.Fprintf(w, "%s\t%s\t%s\t+%d -%d\t%s\t%s\n", cli.Cell(c.ID), at, c.description(), c.Added, c.Removed,
						cli.Cell(c.User), cli.Cell(c.IP))
				}
			})
		},
	})
	c.Flags().IntVar(&limit, "limit", 20, "maximum `number` of changes; 0 for all")
	return c
}

func configDiffCommand() *cobra.Command {
	var s configScope
	var file, other string
	c := s.Command(&cobra.Command{
		Use:   "diff DATA_ID [ID [ID]]",
		Short: "Show what a change did, or compare a config",
		Long: `Prints a unified diff of the change with the given ID, or else of the latest change.
With two IDs, it compares the content after the first change with the content after the
second change. "nactor config history" lists the IDs.`,
		Example: `  nactor config diff orders.yaml

  # What would publishing a file change?
  nactor config diff orders.yaml --file ./orders.yaml

  # How does staging differ from production?
  nactor config diff orders.yaml -n prod --to-namespace staging`,
		Args: cobra.RangeArgs(1, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 && file+other != "" {
				return exit.With(exit.Usage, errors.New("give either IDs, --file or --to-namespace"))
			}
			sides, err := s.diffSides(cmd, s.key(args[0]), args[1:], file, other)
			if err != nil {
				return err
			}
			diff := udiff.Unified(sides[0].label, sides[1].label, sides[0].content, sides[1].content)
			if s.JSON {
				return cli.EncodeJSON(cmd.OutOrStdout(), map[string]string{"from": sides[0].label, "to": sides[1].label, "diff": diff})
			}
			return cli.PrintText(cmd.OutOrStdout(), diff)
		},
	})
	c.Flags().StringVar(&file, "file", "", "compare the config with this `file`; - for standard input")
	c.Flags().StringVar(&other, "to-namespace", "", "compare the config with the config of the same name in this `namespace`")
	c.MarkFlagsMutuallyExclusive("file", "to-namespace")
	return c
}

type diffSide struct{ label, content string }

func (s *configScope) diffSides(cmd *cobra.Command, k configs.Key, ids []string, file, namespace string) (sides [2]diffSide, err error) {
	ctx := cmd.Context()
	switch {
	case len(ids) == 2:
		for i := range sides {
			c, _, err := s.findChange(ctx, k, ids[i:])
			if err != nil {
				return sides, err
			}
			sides[i] = diffSide{"after " + c.ID, c.after.Content}
		}
		return sides, nil
	case file == "" && namespace == "":
		c, _, err := s.findChange(ctx, k, ids)
		if err != nil {
			return sides, err
		}
		return [2]diffSide{{"before " + c.ID, c.before.Content}, {"after " + c.ID, c.after.Content}}, nil
	}
	current, err := s.mustRead(ctx, k)
	if err != nil {
		return sides, err
	}
	sides[0] = diffSide{k.String(), current.Content}
	if file != "" {
		content, err := readContent(cmd, file)
		return [2]diffSide{sides[0], {file, content}}, err
	}
	namespace, err = s.ResolveNamespace(cmd, namespace)
	if err != nil {
		return sides, err
	}
	k = configs.NewKey(namespace, k.Group, k.DataID)
	current, err = s.mustRead(ctx, k)
	if err == nil {
		sides[1] = diffSide{k.String(), current.Content}
	}
	return sides, err
}
