package inspect

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
)

// ReadyCommand returns nactor ready.
func ReadyCommand() *cobra.Command {
	var server, home string
	var printAddress bool
	var wait time.Duration
	c := &cobra.Command{
		Use:   "ready",
		Short: "Check whether a server is ready, or wait until it is",
		Long: `Checks whether a server is ready to serve requests. Without --server, it checks the
server of the home directory or, if no server has ever run there, ` + cli.DefaultServer + `.

Exits with 0 if the server is ready. Otherwise it prints the reason and exits with 1.`,
		Example: `  # Wait up to a minute for the local server
  nactor ready --timeout 60s

  # Wait for a server with server.port=0, and get its address
  nactor ready --home /tmp/test-server --timeout 60s --print-address

  # Check another server once
  nactor ready --server 10.0.0.1:8848`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if server != "" && home != "" {
				return exit.With(exit.Usage, errors.New("--server and --home are mutually exclusive"))
			}
			dir, err := homedir.Find(home)
			if err != nil && server == "" {
				return err
			}
			address := server
			find := func() (_ string, err error) {
				if server == "" {
					address, err = localServer(dir, home != "")
				}
				return address, err
			}
			if err := cli.WaitReady(cmd.Context(), find, wait); err != nil || !printAddress {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), address)
			return err
		},
	}
	f := c.Flags()
	f.StringVar(&server, "server", "", "`host:port` of the server")
	f.StringVar(&home, "home", "", cli.HomeFlagHelp)
	f.DurationVar(&wait, "timeout", 0, "how long to wait, such as 60s (default: check once)")
	f.BoolVar(&printAddress, "print-address", false, "print the server's host:port once it is ready")
	return c
}

// localServer returns the address of the server in a home, or the default address outside any home.
// A home whose server is down has no address, because the default address could be another server's.
func localServer(dir string, named bool) (string, error) {
	address, err := homedir.ServerAddress(homedir.DataDir(dir))
	outsideHome := !homedir.IsUsed(dir) || homedir.DeniedPackageHome(dir, err)
	if outsideHome && !named {
		return cli.DefaultServer, nil
	}
	return address, err
}
