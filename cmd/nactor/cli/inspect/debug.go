package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/debuginfo"
	"nactor/internal/sys/files"
)

// DebugCommand returns nactor debug. version is the line that nactor version prints.
func DebugCommand(version string) *cobra.Command {
	var server, home, output string
	var cpu time.Duration
	c := &cobra.Command{
		Use:   "debug",
		Short: "Write an archive for a bug report",
		Long: `Writes a zip archive with the versions, members, findings of nactor doctor and recent
events of a cluster, and each node's settings, metrics, recent logs and profiles.
Without --server it also reads the home directory, so it works for a stopped server.
missing.txt in the archive lists what could not be collected.

Only an administrator can collect settings, logs and profiles. The archive has no
passwords, keys, tokens or config content, but it has addresses and the names of services,
configs and users. Look through it before you share it.`,
		Example: `  nactor debug
  nactor debug --server 10.0.0.1:8848 --cpu 30s -o report.zip`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case server != "" && home != "":
				return exit.With(exit.Usage, errors.New("--server and --home are mutually exclusive"))
			case cpu != 0 && (cpu < time.Second || cpu > 2*time.Minute):
				return exit.With(exit.Usage, errors.New("--cpu must be from 1s to 2m, or 0"))
			}
			name := "nactor-debug-" + time.Now().Format("20060102-150405")
			output = cmp.Or(output, name+".zip")
			f, err := files.CreatePending(output, 0o600) // first, to fail before the wait
			if err != nil {
				return err
			}
			defer f.Discard()
			d := &debugCollector{ctx: cmd.Context(), version: version, cpu: cpu, redactor: debuginfo.NewRedactor(nil)}
			fmt.Fprintf(cmd.ErrOrStderr(), "Collecting; the CPU profiles take %v.\n", cpu)
			if err := d.collect(server, home); err != nil {
				return err
			}
			if err := d.archive.WriteZip(f, name); err != nil {
				return fmt.Errorf("write %s: %w", output, err)
			}
			if err := f.Commit(); err != nil {
				return err
			}
			printDebugSummary(cmd.OutOrStdout(), output, d.archive.Missing())
			return nil
		},
	}
	f := c.Flags()
	f.StringVar(&server, "server", "", "`host:port` of a server or load balancer")
	f.StringVar(&home, "home", "", cli.HomeFlagHelp)
	f.StringVarP(&output, "output", "o", "", "`file` to write (default: nactor-debug-TIME.zip)")
	f.DurationVar(&cpu, "cpu", 10*time.Second, "`duration` of the CPU profiles; 0 for none")
	return c
}

func printDebugSummary(w io.Writer, output string, missing []string) {
	for _, line := range missing {
		fmt.Fprintln(w, "missing", cli.Sanitize(line))
	}
	fmt.Fprintf(w, "Wrote %s. Look through it before you share it.\n", output)
}
