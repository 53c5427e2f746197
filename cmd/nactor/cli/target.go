package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

// DefaultServer is used if there is no --server flag and no server is running in the home.
const DefaultServer = "127.0.0.1:8848"

// Target selects the server that a command talks to: the first reachable one in --server, else the
// one running in the home directory, else DefaultServer.
type Target struct{ Server string }

// AddFlag adds --server, and --home as another way to give it.
func (t *Target) AddFlag(c *cobra.Command) {
	t.AddServerFlag(c)
	c.Flags().String("home", "", "home `directory` of a running server, instead of --server")
	c.Flag("home").Annotations = map[string][]string{namesServer: {}}
}

// namesServer marks the --home flag of a [Target].
const namesServer = "nactor-names-server"

// resolveHome sets --server from --home. It fails if no server runs there: the default server
// could be another one.
func resolveHome(c *cobra.Command) error {
	home := c.Flag("home")
	if home == nil || !home.Changed || home.Annotations[namesServer] == nil {
		return nil
	}
	if home.Value.String() == "" || c.Flag("server").Changed {
		return exit.With(exit.Usage, errors.New("specify either --home with a directory or --server"))
	}
	dir, err := homedir.FindDataDir(home.Value.String())
	if err != nil {
		return err
	}
	addr, err := homedir.ServerAddress(dir)
	return cmp.Or(err, c.Flags().Set("server", addr))
}

// AddServerFlag adds --server, for a command with a --home of its own.
func (t *Target) AddServerFlag(c *cobra.Command) {
	c.Flags().StringVar(&t.Server, "server", "", "server `host:port`, or a comma-separated list to try in order\n"+
		"(default: the server running in the home directory, else "+DefaultServer+")")
}

// Address returns the server's address. Of several, it picks the first that accepts connections.
func (t *Target) Address() string { return t.AddressIn("") }

// AddressIn is like [Target.Address], for a command with --home.
func (t *Target) AddressIn(home string) string {
	if t.Server != "" {
		servers := strings.Split(t.Server, ",")
		for _, server := range servers {
			if len(servers) == 1 || acceptsConnections(server) {
				return server
			}
		}
		return servers[0]
	}
	if dir, err := homedir.Find(home); err == nil {
		if addr, err := homedir.ServerAddress(homedir.DataDir(dir)); err == nil {
			return addr
		}
	}
	return DefaultServer
}

func acceptsConnections(server string) bool {
	if !strings.Contains(server, "://") {
		server = "http://" + server
	}
	u, err := url.Parse(server)
	if err != nil {
		return false
	}
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)), 2*time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// Ask sends a read-only request to the first of t's servers that responds.
func Ask[T any](t *Target, request func(*admin.Client) (T, error)) (none T, _ error) {
	var transportErr *api.TransportError
	if t.Server == "" {
		response, err := request(NewClient(t.Address()))
		if errors.As(err, &transportErr) {
			home, _ := homedir.Find("")
			return none, fmt.Errorf("%w; specify a server with --server host:port (the home directory is %s)", err, home)
		}
		return response, err
	}
	var errs []error
	for server := range strings.SplitSeq(t.Server, ",") {
		response, err := request(NewClient(server))
		if !errors.As(err, &transportErr) {
			return response, err
		}
		errs = append(errs, err)
	}
	return none, errors.Join(errs...)
}

// HomeFlagHelp describes --home.
const HomeFlagHelp = "server home `directory` (default: see nactor --help)"
