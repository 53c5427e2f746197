// Command nactor is a drop-in replacement for the Nacos server, and the CLI that operates it.
package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/cli/cluster"
	"nactor/cmd/nactor/cli/config"
	"nactor/cmd/nactor/cli/data"
	"nactor/cmd/nactor/cli/inspect"
	"nactor/cmd/nactor/cli/migrate"
	"nactor/cmd/nactor/cli/namespace"
	"nactor/cmd/nactor/cli/service"
	"nactor/cmd/nactor/cli/timeline"
	"nactor/cmd/nactor/cli/tool"
	"nactor/cmd/nactor/cli/user"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/server"
)

func main() { os.Exit(cli.Run(rootCommand(), os.Args[1:], os.Stdout, os.Stderr)) }

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "nactor",
		Short: "A drop-in replacement for the Nacos server",
		Long: `Nactor is a drop-in replacement for the Nacos server: service discovery and
configuration management for Nacos 1.x, 2.x and 3.x clients.

"nactor server" runs a node. The other commands operate a server, which they find
by its address (--server) or by its home directory (--home), the directory that
contains conf, data and logs. Without either, they use the default home of
"nactor server". If that directory is not a home, they use the home of the deb or
rpm package.

With --json, the commands members, actors and bridge wrap their result in "data", as
the API does.

Some messages refer to pages in docs/. That directory is in the home directory
(archive, container image), /usr/share/doc/nactor (deb, rpm),
PREFIX/share/doc/nactor (make install) or the source tree.

Environment variables:
  NACTOR_TOKEN          access token to use instead of the one saved by nactor login
  NACTOR_USER           user that each command logs in as automatically, for scripts
  NACTOR_PASSWORD       password for NACTOR_USER, for nactor login, or for a new user
  NACTOR_PASSWORD_FILE  file with the password for NACTOR_USER or for nactor login

` + exit.Help,
		Example: `  nactor server -m standalone   # start a standalone server on port 8848
  nactor doctor                 # check it for common misconfigurations
  nactor demo                   # watch a local cluster upgrade from 1.x to 2.0`,
	}
	listCommandsFirst(root)
	addVersionFlag(root) // wraps that help
	root.CompletionOptions.HiddenDefaultCmd = true
	addGroup(root, "Server", server.Command(server.Program{Version: version, Commit: commit, BeforeStart: migrate.SucceedJava}),
		inspect.ReadyCommand(), inspect.PIDCommand(), inspect.DoctorCommand(), inspect.DebugCommand(versionLine()), timeline.WebhookCommand())
	addGroup(root, "Config and Service", config.Command(), service.Command(), service.InstanceCommand(), timeline.EventsCommand(),
		namespace.Command(), namespace.SearchCommand())
	addGroup(root, "Cluster", cluster.MembersCommand(), cluster.ActorsCommand())
	addGroup(root, "Authentication", user.LoginCommand(), user.TokenCommand(), user.Command(), user.SecretCommand())
	addGroup(root, "Backup and Recovery", data.BackupCommand(), data.RestoreCommand(), data.RecoverCommand())
	addGroup(root, "Migration", data.ImportCommand(), migrate.BridgeCommand(), migrate.UpgradeCommand(), migrate.DemoCommand())
	root.AddCommand(versionCommand(), tool.ManualCommand())
	completeFlagValues(root)
	return root
}

// listCommandsFirst moves all but the first paragraph of root's description to the end of its help.
func listCommandsFirst(root *cobra.Command) {
	standard := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c != root {
			standard(c, args)
			return
		}
		intro, details, _ := strings.Cut(c.Long, "\n\n")
		usage := c.UsageString()
		fmt.Fprintf(c.OutOrStdout(), "%s\n\n%s\n%s\n", intro, usage, details)
	})
}

// addGroup adds commands to root, under a heading of their own in its help.
func addGroup(root *cobra.Command, name string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: name, Title: name + " Commands:"})
	for _, c := range commands {
		c.GroupID = name
		root.AddCommand(c)
	}
}
