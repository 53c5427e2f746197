// Command nactor is a naming server that Nacos clients take for Nacos, and the tool that
// operates it.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run carries out a command line and returns the exit code.
func run(args []string, stdout, stderr io.Writer) int {
	root := rootCommand()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	// What fails before a command begins to run is wrong on the command line.
	running := false
	root.PersistentPreRun = func(*cobra.Command, []string) { running = true }
	err := root.ExecuteContext(context.Background())
	if err == nil {
		return exitOK
	}
	if !errors.Is(err, errSilent) {
		fmt.Fprintf(stderr, "nactor: %v\n", err)
	}
	if !running {
		fmt.Fprintln(stderr, "nactor: see nactor --help")
		return exitUsage
	}
	return exitCode(err)
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "nactor",
		Short: "A server that takes the place of Nacos",
		Long: "Nactor takes the place of a Nacos server. \"nactor server\" runs a node; the other commands ask a\n" +
			"running one.\n\n" +
			"Messages name pages in docs/. Find that directory in the server's home (archive, container image),\n" +
			"in /usr/share/doc/nactor (deb, rpm), in PREFIX/share/doc/nactor (make install), or in the sources.\n\n" +
			exitCodesHelp,
		Version:       versionLine(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.AddCommand(serverCommand(), versionCommand(), actorsCommand(), membersCommand(), upgradeCommand(), readyCommand(), pidCommand(), doctorCommand(), loginCommand(), userCommand(), secretCommand(),
		importCommand(), bridgeCommand(), backupCommand(), restoreCommand(), recoverCommand(), benchCommand(), manualCommand())
	return root
}
