package config

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/configs"
	"nactor/internal/nacosclient/admin"
)

func releaseName(g admin.GrayRelease) string {
	if g.Tag == "" {
		return "beta"
	}
	return "tag " + cli.Sanitize(g.Tag)
}

func warn(cmd *cobra.Command, text string) { fmt.Fprintln(cmd.ErrOrStderr(), "nactor: warning:", text) }

// grayEffect says what a write does to a gray release of its config, or returns "" if that needs no warning.
type grayEffect func(admin.GrayRelease) string

// warnOfGrayReleases says, before a write, what it does to each gray release of the config.
func (s *configScope) warnOfGrayReleases(cmd *cobra.Command, k configs.Key, effect grayEffect) {
	list, _ := s.Client().GrayReleases(cmd.Context(), k) // Nacos has no such route
	for _, g := range list {
		if text := effect(g); text != "" {
			warn(cmd, text)
		}
	}
}

// bypasses is the effect of a publication to everyone.
func bypasses(g admin.GrayRelease) string {
	return cmp.Or(stopsRollout(g), fmt.Sprintf("the clients of the %s release do not get this: see nactor config gray list", releaseName(g)))
}

// ends is the effect of a deletion of the config.
func ends(g admin.GrayRelease) string {
	return cmp.Or(stopsRollout(g), fmt.Sprintf("this also ends the %s release", releaseName(g)))
}

// replaces returns the effect of a publication to the gray release for a tag, or to the beta release for "".
func replaces(tag string) grayEffect {
	return func(g admin.GrayRelease) string {
		switch {
		case g.Tag != tag:
			return ""
		case tag != "":
			return fmt.Sprintf("this replaces the %s release", releaseName(g))
		}
		return cmp.Or(stopsRollout(g), "this replaces the beta release for "+cli.Sanitize(g.IPs))
	}
}

func stopsRollout(g admin.GrayRelease) string {
	if g.Rollout == "" {
		return ""
	}
	return "this stops the rollout " + cli.Sanitize(g.Rollout)
}

func configGrayCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "gray",
		Short:   "Show, promote and stop beta and tag releases",
		Example: `  nactor config gray list orders.yaml -g SHOP`,
	}
	c.AddCommand(grayListCommand(), grayGetCommand(), grayPromoteCommand(), grayStopCommand())
	return c
}

func grayListCommand() *cobra.Command {
	var s configScope
	return s.Command(&cobra.Command{
		Use:     "list DATA_ID",
		Short:   "List the gray releases of a config",
		Example: `  nactor config gray list orders.yaml -g SHOP`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := s.Client().GrayReleases(cmd.Context(), s.key(args[0]))
			if err == nil && len(list) == 0 { // the name may be mistyped
				_, err = s.mustRead(cmd.Context(), s.key(args[0]))
			}
			if err != nil {
				return err
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "RELEASE\tMD5\tMODIFIED\tOUTDATED\tROLLOUT\tCLIENTS")
				for _, g := range list {
					modified := time.UnixMilli(g.Modified).Format(time.DateTime)
					fmt.Fprintf(w, "%s\t%s\t%s\t%t\t%s\t%s\n", releaseName(g), cli.Cell(g.MD5), modified, g.Outdated, cli.Cell(g.Rollout), cli.Cell(g.IPs))
				}
			})
		},
	})
}

// grayCommand returns a command for the beta release of a config, or for the one that --tag names.
func (s *configScope) grayCommand(c *cobra.Command, run func(*cobra.Command, configs.Key, admin.GrayRelease) error) *cobra.Command {
	var wanted admin.GrayRelease
	c.Flags().StringVar(&wanted.Tag, "tag", "", "use the gray release with this `tag` (default: the beta release)")
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		k := s.key(args[0])
		list, err := s.Client().GrayReleases(cmd.Context(), k)
		for _, g := range list {
			if g.Tag == wanted.Tag {
				return run(cmd, k, g)
			}
		}
		return cmp.Or(err, exit.NotFoundf("config %s has no %s release", k, releaseName(wanted)))
	}
	return s.Command(c)
}

func grayGetCommand() *cobra.Command {
	var s configScope
	return s.grayCommand(&cobra.Command{
		Use:     "get DATA_ID",
		Short:   "Print the content of a gray release",
		Example: `  nactor config gray get orders.yaml | nactor config diff orders.yaml --file -`,
	}, func(cmd *cobra.Command, _ configs.Key, g admin.GrayRelease) error {
		if s.JSON {
			return cli.EncodeJSON(cmd.OutOrStdout(), g)
		}
		return cli.PrintContent(cmd.OutOrStdout(), g.Content)
	})
}

func grayPromoteCommand() *cobra.Command {
	var s configScope
	var cas string
	var force bool
	c := s.grayCommand(&cobra.Command{
		Use:   "promote DATA_ID",
		Short: "Publish a gray release to everyone",
		Long: `Publishes the content of a gray release to everyone, and then stops the release.
Exits with 8 if the config was published after the gray release began. To overwrite that
newer content, pass its MD5 with --cas.`,
		Example: `  nactor config gray promote orders.yaml -g SHOP`,
	}, func(cmd *cobra.Command, k configs.Key, g admin.GrayRelease) error {
		if err := checkCAS(cmd, cas); err != nil {
			return err
		}
		main, err := s.read(cmd.Context(), k)
		if err != nil {
			return err
		}
		if g.Outdated && cas == "" && main != nil {
			return exit.Conflictf("config %s was published after its %s release began: to undo that publication, add --cas %s",
				k, releaseName(g), main.MD5)
		}
		ciphertext := g.DataKey != "" && configs.MD5(g.Content) == g.MD5
		if err := checkSyntax(k.DataID, typeOf(main, k.DataID), g.Content, force || ciphertext); err != nil {
			return err
		}
		s.warnOfGrayReleases(cmd, k, func(other admin.GrayRelease) string {
			switch {
			case other.Tag != g.Tag:
				return bypasses(other)
			case other.Rollout != "":
				return "this ends the rollout " + cli.Sanitize(other.Rollout) + " without its remaining steps"
			}
			return ""
		})
		result, err := s.Client().PromoteGrayRelease(cmd.Context(), k, g, cas)
		if err != nil {
			return explainConflict(err)
		}
		return s.Print(cmd, result, func(w io.Writer) { fmt.Fprintf(w, "Published %s, MD5 %s\n", k, cli.Sanitize(result.MD5)) })
	})
	c.Flags().StringVar(&cas, "cas", "", "promote only if the config has this `MD5`, even if the config is newer than the gray release")
	c.Flags().BoolVar(&force, "force", false, "accept a syntax error")
	return c
}

func grayStopCommand() *cobra.Command {
	var s configScope
	return s.grayCommand(&cobra.Command{
		Use:     "stop DATA_ID",
		Short:   "Stop a gray release; its clients get the regular content again",
		Example: `  nactor config gray stop orders.yaml -g SHOP`,
	}, func(cmd *cobra.Command, k configs.Key, g admin.GrayRelease) error {
		if g.Rollout != "" {
			warn(cmd, stopsRollout(g))
		}
		if err := s.Client().StopGrayRelease(cmd.Context(), k, g); err != nil {
			return explainStale(k, err)
		}
		g.Content, g.DataKey = "", ""
		return s.Print(cmd, g, func(w io.Writer) { fmt.Fprintf(w, "Stopped the %s release of %s\n", releaseName(g), k) })
	})
}
