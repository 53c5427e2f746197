package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/cmd/nactor/node"
	"nactor/internal/finding"
	"nactor/internal/migrate/compat"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

func upgradePreflightCommand() *cobra.Command {
	var server, home string
	var asJSON bool
	var identity identityFlag
	c := &cobra.Command{
		Use:   "preflight",
		Short: "Check whether a Java Nacos 1.x cluster can be replaced in place",
		Long: `Checks whether Nactor can replace the nodes of a running Java Nacos cluster one by
one. It reports what would not be migrated and what to do about it, and changes
nothing. For Nacos 1.4 to 3 it also names what will stop working: selectors, the AI
registry and, with --home, plugins, limit rules and rows of the database.

Exits with 1 if any finding has the level "stop", and with 0 otherwise.`,
		Example: `  nactor upgrade preflight --server 10.0.0.1:8848 --home /opt/nacos`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := identity.client()
			if err != nil {
				return err
			}
			if u, err := url.Parse("http://" + strings.TrimPrefix(server, "http://")); err == nil && !strings.HasPrefix(server, "https:") {
				server, client.ContextPath = u.Host, u.Path
			}
			properties, err := propertiesOf(home)
			if err != nil {
				return err
			}
			client.Token = cli.TokenFor(cli.NewClient(server).Name())
			members, err := handover.Survey(cmd.Context(), client, server)
			if err != nil {
				return fmt.Errorf("cannot get the member list from a Java node: %w", err)
			}
			ctx := progress.Sample(cmd.Context(), 3*time.Second, func(s progress.Status) { fmt.Fprintln(cmd.ErrOrStderr(), s) })
			findings := append(handover.Preflight(ctx, client, members), checkUnsupported(ctx, client.Catalog(server), properties)...)
			if asJSON {
				body, err := json.Marshal(findings)
				if err == nil {
					err = cli.PrintJSON(cmd.OutOrStdout(), body)
				}
				return cmp.Or(err, blockerError(findings))
			}
			return cmp.Or(cli.PrintFindings(cmd.OutOrStdout(), findings), blockerError(findings))
		},
	}
	f := c.Flags()
	f.StringVar(&server, "server", cli.DefaultServer, "`host:port` of any Java node, followed by its context path unless that is /nacos")
	f.StringVar(&home, "home", "", "home `directory` of the Nacos on this machine, to check its plugins, limit rules and database")
	f.BoolVar(&asJSON, "json", false, "print the findings as JSON")
	identity.addFlag(c)
	return c
}

// propertiesOf returns the settings of a home, or nil if none is given.
func propertiesOf(home string) (*settings.Properties, error) {
	if home == "" {
		return nil, nil
	}
	dir, err := homedir.Find(home)
	if err != nil {
		return nil, err
	}
	return settings.LoadProperties(settings.Options{Home: dir})
}

// checkUnsupported checks a server, and its home unless that is nil. It closes the client.
func checkUnsupported(ctx context.Context, c *api.Client, home *settings.Properties) []compat.Finding {
	defer c.Close()
	if home == nil {
		return slices.Concat(compat.Remote(ctx, c, false), compat.UnseenHome(ctx, c), reportedRows(ctx, c))
	}
	findings := slices.Concat(compat.Remote(ctx, c, compat.Decrypts(home)), compat.Home(home), node.InspectDatabase(ctx, home))
	if !home.AuthEnabled() {
		findings = append(findings, compat.LostLogin(ctx, c)...)
	}
	return findings
}

// reportedRows returns what a Nactor server has found in its database.
func reportedRows(ctx context.Context, c *api.Client) []compat.Finding {
	var state struct{ Unsupported []compat.Finding }
	if body, err := (&admin.Client{Client: c}).ChecksJSON(ctx); err == nil {
		_ = json.Unmarshal(body, &state) // Nacos has no such field
	}
	return slices.DeleteFunc(state.Unsupported, func(f compat.Finding) bool { return f.Check != compat.DatabaseCheck })
}

// identityFlag is the server identity with which Java nodes authenticate to each other when
// authentication is enabled.
type identityFlag struct{ text string }

func (i *identityFlag) addFlag(c *cobra.Command) {
	c.Flags().StringVar(&i.text, "identity", "", "server identity of the Java nodes as `key=value`\n"+
		"(nacos.core.auth.server.identity.key and .value)")
}

func (i *identityFlag) client() (*distro.Client, error) {
	if i.text == "" {
		return &distro.Client{}, nil
	}
	key, value, ok := strings.Cut(i.text, "=")
	if !ok || key == "" {
		return nil, exit.With(exit.Usage, errors.New("--identity must have the form key=value"))
	}
	return &distro.Client{IdentityKey: key, IdentityValue: value}, nil
}

// blockerError returns exit.ErrSilent if any finding blocks the replacement of a node.
func blockerError(findings []finding.Finding) error {
	for _, f := range findings {
		if f.Level == finding.Blocker {
			return exit.ErrSilent
		}
	}
	return nil
}
