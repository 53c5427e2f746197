// Package config has nactor config, with its history, gray releases, rollouts and directories.
package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/configs"
	"nactor/internal/configs/syntax"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/textfile"
)

// Command returns nactor config.
func Command() *cobra.Command {
	c := &cobra.Command{
		Use:   "config",
		Short: "Read, publish, compare and roll back configs",
		Example: `  # Find the last change to a config, and undo it
  nactor config history orders.yaml -g SHOP
  nactor config diff orders.yaml -g SHOP
  nactor config rollback orders.yaml -g SHOP`,
	}
	c.AddCommand(configListCommand(), configGetCommand(), configPutCommand(), configDeleteCommand())
	c.AddCommand(configHistoryCommand(), configDiffCommand(), configRollbackCommand())
	c.AddCommand(configPullCommand(), configApplyCommand())
	c.AddCommand(configRolloutCommand(), configProposeCommand(), configGrayCommand())
	return c
}

// configScope addresses the configs of a namespace.
type configScope struct{ cli.Scope }

// Command also completes the first argument with data IDs.
func (s *configScope) Command(c *cobra.Command) *cobra.Command {
	dataIDs := s.CompleteInNamespace(func(ctx context.Context, _ []string) (ids []string, err error) {
		list, err := s.list(ctx, "", s.GroupOrDefault())
		for _, c := range list {
			ids = append(ids, c.DataID)
		}
		return ids, err
	})
	c.ValidArgsFunction = func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return dataIDs(cmd, args, prefix)
	}
	return s.Scope.Command(c)
}

func (s *configScope) key(dataID string) configs.Key {
	return configs.NewKey(s.Namespace, s.GroupOrDefault(), dataID)
}

// read returns a config, or nil if it does not exist. It never returns a gray release.
func (s *configScope) read(ctx context.Context, k configs.Key) (*admin.Config, error) {
	if strings.TrimSpace(k.DataID) == "" {
		return nil, errors.New("the data ID is blank: give one that nactor config list shows, or a new one")
	}
	c, err := s.Client().Config(ctx, k)
	if _, rejected := errors.AsType[*api.StatusError](err); rejected && k.Check() != nil { // the server's rules decide
		return nil, fmt.Errorf("%q is not a valid config name (%s): use letters, digits, and the characters _-.: only",
			k, cli.Sanitize(k.Check().Error()))
	}
	return c, err
}

func (s *configScope) mustRead(ctx context.Context, k configs.Key) (*admin.Config, error) {
	c, err := s.read(ctx, k)
	if err == nil && c == nil {
		err = exit.NotFoundf("there is no config %s: check --namespace and --group", k)
	}
	return c, err
}

// list returns the configs that match the patterns, without content.
func (s *configScope) list(ctx context.Context, dataID, group string) ([]admin.Config, error) {
	return s.Client().SearchConfigs(ctx, configs.NewKey(s.Namespace, group, dataID))
}

// explainStale explains the error of a write whose compare-and-set has failed.
func explainStale(k configs.Key, err error) error {
	if api.Stale(err) {
		return exit.Conflictf("config %s has changed, so nothing was written: see nactor config history", k)
	}
	return err
}

// explainConflict gives a conflict that the server reports its exit code.
func explainConflict(err error) error {
	if status, ok := errors.AsType[*api.StatusError](err); ok && status.Status == http.StatusConflict {
		return exit.Conflictf("%s", cli.Sanitize(status.Reason))
	}
	return err
}

// publish publishes c and prints the result.
func (s *configScope) publish(cmd *cobra.Command, k configs.Key, c admin.Config, cas string) error {
	p := admin.ConfigWrite{Content: c.Content, DataKey: c.DataKey, Type: &c.Type}
	if err := s.Client().Publish(cmd.Context(), k, p, cas); err != nil {
		return explainStale(k, err)
	}
	result := admin.Config{DataID: k.DataID, Group: k.Group, Type: c.Type, MD5: s.publishedMD5(cmd.Context(), k, c.Content)}
	return s.Print(cmd, result, func(w io.Writer) { fmt.Fprintf(w, "Published %s, MD5 %s\n", k, result.MD5) })
}

// publishedMD5 returns the MD5 that a config has after content was published: that of the ciphertext,
// if the server has encrypted it.
func (s *configScope) publishedMD5(ctx context.Context, k configs.Key, content string) string {
	if configs.WantsAES(k.DataID) {
		if c, _ := s.read(ctx, k); c != nil && c.Decrypted && c.Content == content { // the other MD5 works for --cas too
			return c.MD5
		}
	}
	return configs.MD5(content)
}

// typeOf returns the type of an existing config, or else the one that its name suggests.
func typeOf(existing *admin.Config, dataID string) string {
	if existing != nil {
		return existing.Type
	}
	return configs.TypeOf(syntax.TypeByName(dataID))
}

func configListCommand() *cobra.Command {
	var s configScope
	return s.Command(&cobra.Command{
		Use:     "list [PATTERN]",
		Short:   "List the configs of a namespace",
		Example: `  nactor config list 'orders*' --namespace prod`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := s.list(cmd.Context(), strings.Join(args, ""), s.Group)
			if err != nil {
				return err
			}
			if len(list) == 0 && len(args) > 0 {
				defer fmt.Fprintf(cmd.ErrOrStderr(), "nactor: no data ID matches %q as a whole: use * as a wildcard, or nactor search for a part of a name\n", args[0])
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "DATA ID\tGROUP\tTYPE\tMD5")
				for _, c := range list {
					note := ""
					if c.Gray {
						note = "  has a gray release"
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s%s\n", cli.Cell(c.DataID), cli.Cell(c.Group), cli.Cell(c.Type), c.MD5, note)
				}
			})
		},
	})
}

func configGetCommand() *cobra.Command {
	var s configScope
	return s.Command(&cobra.Command{
		Use:   "get DATA_ID",
		Short: "Print the content of a config",
		Long: `Prints the content of a config unchanged. Control characters are escaped only on a terminal.
With --json, it also prints the type, and the MD5 that --cas takes in other commands.
Exits with 7 if the config does not exist.`,
		Example: `  nactor config get orders.yaml -g SHOP > orders.yaml`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := s.mustRead(cmd.Context(), s.key(args[0]))
			if err != nil {
				return err
			}
			if s.JSON {
				return cli.EncodeJSON(cmd.OutOrStdout(), c)
			}
			return cli.PrintContent(cmd.OutOrStdout(), c.Content)
		},
	})
}

func configPutCommand() *cobra.Command {
	var s configScope
	var cas, configType string
	var force bool
	c := s.Command(&cobra.Command{
		Use:        "put DATA_ID [FILE]",
		SuggestFor: []string{"set", "publish"},
		Short:      "Publish a config from a file or standard input",
		Long: `Publishes FILE, or standard input if FILE is missing or "-". Without --force, the
command rejects content with a syntax error, and a change to an encrypted config that only
clients can decrypt. Exits with 8 if --cas does not match.`,
		Example: `  nactor config put orders.yaml ./orders.yaml -g SHOP

  # Publish only if nobody has changed it meanwhile
  md5=$(nactor config get app.properties --json | jq -r .md5)
  echo pool=20 | nactor config put app.properties --cas "$md5"`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkCAS(cmd, cas); err != nil {
				return err
			}
			content, err := readContent(cmd, strings.Join(args[1:], ""))
			if err != nil {
				return err
			}
			if strings.TrimSpace(content) == "" {
				return errors.New("the content is blank, so nothing was published: to remove a config, use nactor config delete")
			}
			k := s.key(args[0])
			existing, err := s.read(cmd.Context(), k)
			if err != nil {
				return err
			}
			if existing == nil && cas != "" && cas != configs.AbsentMD5 {
				return exit.Conflictf("config %s does not exist, so --cas does not match", k)
			}
			encrypted := existing != nil && existing.DataKey != "" && !existing.Decrypted
			if encrypted && content != existing.Content && !force {
				return fmt.Errorf("config %s is encrypted: publish it with a client that has the encryption plugin, "+
					"or add --force to store plain text", k)
			}
			next := admin.Config{Content: content, Type: cmp.Or(configType, typeOf(existing, k.DataID))}
			if configs.TypeOf(next.Type) != next.Type && configType != "" {
				return exit.With(exit.Usage, fmt.Errorf("--type: %q is not one of text, json, yaml, properties, xml, html and toml", configType))
			}
			if err := checkSyntax(k.DataID, next.Type, content, force || encrypted); err != nil {
				return err
			}
			s.warnOfGrayReleases(cmd, k, bypasses)
			return s.publish(cmd, k, next, cas)
		},
	})
	f := c.Flags()
	f.StringVar(&cas, "cas", "", "publish only if the current content has this `MD5`;\nwith --cas "+configs.AbsentMD5+", only if the config does not exist")
	f.StringVar(&configType, "type", "", "content `type`, such as yaml (default: unchanged, or from the data ID's extension)")
	f.BoolVar(&force, "force", false, "publish despite a syntax error, or replace encrypted content")
	return c
}

// checkCAS rejects an empty --cas, which a script passes when it has failed to read the MD5.
func checkCAS(cmd *cobra.Command, cas string) error {
	if cmd.Flags().Changed("cas") && cas == "" {
		return exit.With(exit.Usage, errors.New("--cas is empty: give the MD5 that nactor config get --json prints"))
	}
	return nil
}

// readContent reads a file, or standard input for "" and "-". It removes a byte order mark and
// converts UTF-16, which Windows editors and shells write.
func readContent(cmd *cobra.Command, file string) (string, error) {
	var data []byte
	var err error
	if file == "" || file == "-" {
		file = "standard input"
		data, err = io.ReadAll(cmd.InOrStdin())
	} else {
		data, err = os.ReadFile(file)
	}
	if err != nil {
		return "", err
	}
	content, err := textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s %w", file, err)
	}
	return content, nil
}

func configDeleteCommand() *cobra.Command {
	var s configScope
	var cas string
	c := s.Command(&cobra.Command{
		Use:   "delete DATA_ID",
		Short: "Delete a config",
		Long: `Deletes a config and its gray releases. "nactor config rollback" restores the config.
Exits with 7 if the config does not exist, and with 8 if --cas does not match.`,
		Example: `  nactor config delete orders.yaml -g SHOP`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkCAS(cmd, cas); err != nil {
				return err
			}
			k := s.key(args[0])
			old, err := s.mustRead(cmd.Context(), k)
			if err != nil {
				return err
			}
			if cas != "" && cas != old.MD5 && cas != configs.MD5(old.Content) { // other servers ignore the header
				return exit.Conflictf("config %s has changed, so it was not deleted: see nactor config history", k)
			}
			s.warnOfGrayReleases(cmd, k, ends)
			if err := s.Client().DeleteConfig(cmd.Context(), k, cas); err != nil {
				return explainStale(k, err)
			}
			old.Content, old.DataKey, old.Decrypted = "", "", false
			return s.Print(cmd, old, func(w io.Writer) { fmt.Fprintf(w, "Deleted %s\n", k) })
		},
	})
	c.Flags().StringVar(&cas, "cas", "", "delete only if the current content has this `MD5`")
	return c
}
