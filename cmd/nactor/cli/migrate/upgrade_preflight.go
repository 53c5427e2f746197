package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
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
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
)

func upgradePreflightCommand() *cobra.Command {
	var server, home string
	var asJSON bool
	var identity identityFlag
	c := &cobra.Command{
		Use:   "preflight",
		Short: "Check whether a Java Nacos can be replaced in place",
		Long: `Checks whether Nactor can replace the nodes of a running Java Nacos cluster, and
how. It reports what would not be migrated and what to do about it, and changes
nothing. For Nacos 1.4 to 3, it also names the features that will stop working: selectors,
the AI registry, and regular expressions in permissions.

With --home, it also checks plugins, limit rules and the rows of the database, and runs the
checks of "nactor upgrade replace". Those checks cover Nacos's settings and the unit or
script that starts Nacos, so run the command on each machine. For Nacos 2.x and 3.x, a
feature that will stop working then adds a "stop", because "replace" would need --force.

Exits with 1 if any finding has the level "stop", and with 0 otherwise.`,
		Example: `  nactor upgrade preflight --server 10.0.0.1:8848 --home /opt/nacos`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := identity.client()
			if err != nil {
				return err
			}
			local, err := inspectHome(home, machine.FindJava)
			if err != nil {
				return err
			}
			if local.cfg != nil && server == "" {
				server = local.cfg.Self().String()
			}
			server = cmp.Or(server, cli.DefaultServer)
			if u, err := url.Parse("http://" + strings.TrimPrefix(server, "http://")); err == nil && !strings.HasPrefix(server, "https:") {
				server = u.Host
				client.ContextPath = u.Path
			}
			if client.ContextPath == "" {
				client.ContextPath = local.contextPath(cmd.Context(), server)
			}
			if local.isAt(server) && client.IdentityKey == "" { // no other server may learn it
				id := local.cfg.Access.Identity
				client.IdentityKey, client.IdentityValue = id.Header, id.Value
			}
			client.Token = local.token(server, client.ContextPath)
			members, err := javanodes.Survey(cmd.Context(), client, server)
			if err != nil {
				_ = cli.PrintFindings(cmd.ErrOrStderr(), local.findings) // they may explain it
				if api.NoSuchAPI(err) {
					err = fmt.Errorf("%w; add its context path to --server, or give --home", err)
				} else if api.Denied(err) {
					err = fmt.Errorf("%w\nLog in as an administrator with nactor login --server %s, or give --identity",
						err, api.ServerName(server+client.ContextPath))
				}
				return fmt.Errorf("cannot get the member list from a Java node: %w", err)
			}
			ctx := progress.Sample(cmd.Context(), 3*time.Second, func(s progress.Status) { fmt.Fprintln(cmd.ErrOrStderr(), s) })
			unsupported := checkUnsupported(ctx, client.Catalog(server), local.properties)
			findings := slices.Concat(javanodes.Preflight(ctx, client, members), javanodes.CheckSource(ctx, client, members, local.cfg != nil),
				local.findings, unsupported, checkMachine(ctx, client, local, unsupported))
			findings = cli.NameServer(findings, api.ServerName(server+client.ContextPath))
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
	f.StringVar(&server, "server", "", "`host:port` of any Java node, followed by its context path unless that is /nacos\n"+
		"(default: the node running in --home, else "+cli.DefaultServer+")")
	f.StringVar(&home, "home", "", "home `directory` of the Nacos on this machine, to check its settings, plugins, limit rules and database")
	f.BoolVar(&asJSON, "json", false, "print the findings as JSON")
	identity.addFlag(c)
	return c
}

// inspectedHome is what preflight knows of the Nacos on this machine. Without --home it is zero.
type inspectedHome struct {
	dir        string
	java       *machine.Process // nil if none runs
	properties *settings.Properties
	cfg        *settings.Config // nil unless Java runs there, with valid settings
	findings   []finding.Finding
}

func inspectHome(home string, findJava func(home string) (*machine.Process, error)) (h inspectedHome, err error) {
	if home == "" {
		return h, nil
	}
	home, err = homedir.Find(home)
	if err != nil {
		return h, err
	}
	java, err := findJava(home)
	unreadable := java != nil && errors.Is(err, fs.ErrPermission) // a finding says so
	if err != nil && !unreadable {
		return h, err
	}
	h.dir = home
	h.java = java
	resolved, err := machine.ResolveSettings(home, java, quorum.IsMember(homedir.DataDir(home)))
	if err != nil {
		return h, err
	}
	o := settings.Options{Home: home}
	if resolved != nil {
		o = resolved.Options()
		h.findings = resolved.Findings()
	}
	h.properties, err = settings.LoadProperties(o)
	if java != nil {
		o.Set = append(o.Set, "nacos.core.auth.enabled=false") // the new token key is added after this check
		h.cfg, _ = settings.Load(o)
	}
	return h, err
}

// isAt reports whether an address is that of the home's node, or of a member of its cluster.
func (h inspectedHome) isAt(server string) bool {
	if h.cfg == nil {
		return false
	}
	nodes := append([]settings.Peer{h.cfg.Self()}, h.cfg.Peers...)
	for _, host := range []string{"localhost", "127.0.0.1", "::1"} {
		nodes = append(nodes, settings.Peer{Host: host, Port: h.cfg.Port})
	}
	return slices.ContainsFunc(nodes, func(p settings.Peer) bool { return p.String() == server })
}

// token returns the token for a server. That of the home's node may have been saved for the loopback address.
func (h inspectedHome) token(server, contextPath string) string {
	if cli.ServerEnv.User() != "" {
		return cli.ServerEnv.Tokens(server + contextPath)()
	}
	savedFor := func(address string) string {
		return cmp.Or(cli.TokenFor(api.ServerName(address+contextPath)), cli.TokenFor(api.ServerName(address)))
	}
	if h.cfg == nil || server != h.cfg.Self().String() {
		return savedFor(server)
	}
	return cmp.Or(savedFor(server), savedFor(settings.Peer{Host: "127.0.0.1", Port: h.cfg.Port}.String()))
}

// contextPath returns that of the home, or else the one at which a server responds.
func (h inspectedHome) contextPath(ctx context.Context, server string) string {
	if h.cfg != nil {
		return h.cfg.ContextPath
	}
	c := cli.NewClient(server)
	defer c.Close()
	state, _ := c.State(ctx) // the survey reports an error
	return cmp.Or(state.ContextPath, c.ContextPath())
}

// checkUnsupported checks a server, and its home unless that is nil. It closes the client.
func checkUnsupported(ctx context.Context, c *api.Client, home *settings.Properties) []compat.Finding {
	defer c.Close()
	if home == nil {
		return slices.Concat(compat.Remote(ctx, c, false), compat.UnseenHome(ctx, c), reportedRows(ctx, c))
	}
	findings := slices.Concat(compat.Remote(ctx, c, compat.Decrypts(home)), compat.Home(home), node.InspectDatabase(ctx, home))
	if !home.AuthEnabled() {
		findings = append(findings, compat.LostLogin(ctx, c, home.ProtectsManagement())...)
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
