package migrate

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/demo"
)

// DemoCommand returns nactor demo.
func DemoCommand() *cobra.Command {
	var step bool
	c := &cobra.Command{
		Use:   "demo",
		Short: "Watch a local cluster upgrade from 1.x to 2.0, and back",
		Long: `Starts three nodes that act as Nacos 1.4.2, and replaces them one by one while
clients send heartbeats and queries. The cluster switches to 2.0, downgrades,
switches again and turns off double write. This takes about a minute.

The demo uses free loopback ports and a temporary directory, and leaves nothing
behind. It checks every response, and exits with 1 if any was wrong.`,
		Example: `  # Watch the upgrade
  nactor demo

  # Go at your own pace, with time to look at the console
  nactor demo --step`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			self, err := os.Executable()
			if err != nil {
				return fmt.Errorf("locate this executable: %w", err)
			}
			// Dying from one of these would leave the temporary directory behind.
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
			defer stop()
			// Make a write to a closed pipe an error. Unlike Ignore, the nodes do not inherit this.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
			return demo.Run(ctx, demo.Options{Binary: self, Step: step, In: cmd.InOrStdin(), Out: cmd.OutOrStdout()})
		},
	}
	c.Flags().BoolVar(&step, "step", false, "wait for Enter between the steps, and keep the cluster running at the end")
	return c
}
