package config

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/configs"
	"nactor/internal/events"
	"nactor/internal/nacosclient/admin"
)

func configRollbackCommand() *cobra.Command {
	var s configScope
	var force bool
	c := s.Command(&cobra.Command{
		Use:   "rollback DATA_ID [ID]",
		Short: "Undo a change to a config, or its deletion",
		Long: `Restores the content, type, description and tags that a config had before the change
with the given ID, or else before its latest change. "nactor config history" lists the IDs.

Give the ID, so that you do not undo a colleague's newer fix. If there are newer changes,
the command then exits with 8, unless --force is given.

To undo a change to a gray release, you must give its ID. That rollback affects only the
clients of the gray release.`,
		Example: `  nactor config rollback orders.yaml 1798303166477 -g SHOP`,
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			k := s.key(args[0])
			undone, newer, err := s.findChange(cmd.Context(), k, args[1:])
			if err != nil {
				return err
			}
			if undone.Kind == "created" {
				return errNothingBefore(k, undone, newer)
			}
			latest := append(newer, undone)[0]
			if latest != undone && !force {
				return exit.Conflictf("config %s was changed again at %s by %s: see nactor config history, or add --force to undo that too",
					k, latest.Time.Local().Format(time.DateTime), cli.Cell(cmp.Or(latest.User, latest.IP)))
			}
			cmd.SetContext(events.WithCause(cmd.Context(), events.Rollback))
			return s.rollBack(cmd, k, undone, latest)
		},
	})
	c.Flags().BoolVar(&force, "force", false, "also undo newer changes")
	return c
}

// errNothingBefore rejects the rollback of a creation. Most users want the first version back, which the
// next change has replaced. newer is sorted newest first.
func errNothingBefore(k configs.Key, creation *change, newer []*change) error {
	what, undo := "created config "+k.String(), "to undo the creation, use nactor config delete"
	if creation.Gray != "" {
		what, undo = "started the gray release "+cli.Cell(creation.Gray), "to end the release, use nactor config gray stop"
	}
	if len(newer) == 0 {
		return fmt.Errorf("change %s %s, which still has that version: %s", creation.ID, what, undo)
	}
	next := cli.Cell(newer[len(newer)-1].ID)
	if len(newer) > 1 {
		next += ", and add --force to undo the later changes too"
	}
	return fmt.Errorf("change %s %s, so there is no version before it: to restore its version, roll back change %s; %s",
		creation.ID, what, next, undo)
}

// rollBack publishes the version from before undone, if latest is still the latest change.
func (s *configScope) rollBack(cmd *cobra.Command, k configs.Key, undone, latest *change) error {
	old := undone.entry
	info, _ := configs.ParseExtInfo(old.ExtInfo) // empty for a Nacos before 2.5
	p := admin.ConfigWrite{Content: old.Content, DataKey: old.DataKey, AppName: &old.AppName}
	result := admin.Config{DataID: k.DataID, Group: k.Group, MD5: configs.MD5(old.Content)}
	target := k.String()
	if undone.Gray == "" {
		s.warnOfGrayReleases(cmd, k, bypasses)
		result.Type = cmp.Or(info.Type, latest.after.Type, typeOf(nil, k.DataID))
		p.Type = &result.Type
		setAttributes(&p, info, old.ExtInfoComplete)
	} else {
		if !setGrayTarget(&p, undone.Gray, info) {
			return fmt.Errorf("change %s does not say which clients got the gray release, so nothing was published", undone.ID)
		}
		s.warnOfGrayReleases(cmd, k, replaces(p.Tag))
		target = "the gray release " + cli.Cell(undone.Gray) + " of " + target
	}
	cas := configs.MD5(latest.after.Content)
	if latest.Kind == "deleted" {
		cas = configs.AbsentMD5
	}
	if err := s.Client().Publish(cmd.Context(), k, p, cas); err != nil {
		return explainStale(k, err)
	}
	if undone.Gray == "" {
		result.MD5 = s.publishedMD5(cmd.Context(), k, old.Content)
	}
	return s.Print(cmd, result, func(w io.Writer) { fmt.Fprintf(w, "Published %s, MD5 %s\n", target, result.MD5) })
}

// setAttributes adds the attributes of a history entry to a write. An empty one is cleared only
// if the entry is complete; otherwise it may not have been recorded.
func setAttributes(p *admin.ConfigWrite, info configs.ExtInfo, complete bool) {
	recorded := func(value string) *string {
		if value == "" && !complete {
			return nil
		}
		return &value
	}
	p.Desc, p.Tags, p.Use = recorded(info.Desc), recorded(info.Tags), recorded(info.Use)
	p.Effect, p.Schema = recorded(info.Effect), recorded(info.Schema)
}

// setGrayTarget limits a write to the clients of a gray release, and reports whether they are
// known.
func setGrayTarget(p *admin.ConfigWrite, grayName string, info configs.ExtInfo) bool {
	variant, known := configs.ParseGrayName(grayName)
	if variant != configs.Beta {
		p.Tag = variant.Tag()
		return known && strings.TrimSpace(variant.Tag()) != ""
	}
	p.BetaIPs = configs.SplitAddresses(info.GrayExpr())
	return known && len(p.BetaIPs) > 0
}
