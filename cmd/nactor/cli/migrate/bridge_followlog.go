package migrate

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

const (
	followLogTime = 5 * time.Minute
	// readClientsTime is short, because the switch waits for it.
	readClientsTime = 10 * time.Second
)

func bridgeFollowLogCommand() *cobra.Command {
	var server cli.Target
	c := &cobra.Command{
		Use:   "follow-log [NODE...]",
		Short: "Apply the deregistrations in the remote Nacos's log",
		Long: `Run this command at the end of a bridge with --take-over, before you turn off the pushes
of the remote Nacos 2.x. It listens on a free port, and prints :PORT/PATH. Upload each Nacos
node's naming-server.log to that port and path, as in the example. The command ends five
minutes after the latest upload began.

When the log shows that a 2.x client has deregistered from Nacos, the command deregisters
that client's instances from Nactor. It asks the Nacos nodes in NODE... which instances
belong to the client, and falls back to matching the client's IP address.`,
		Example: `  nactor bridge follow-log 10.0.0.1:8848 10.0.0.2:8848 10.0.0.3:8848

  # On each Nacos node
  tail -n 0 -F logs/naming-server.log | curl -T - http://10.0.0.9:PORT/PATH`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, nodes []string) error {
			local := cli.NewClient(server.Address())
			defer local.Close()
			listed, err := local.Publishers(cmd.Context())
			if err != nil {
				return local.WithLoginHint(err)
			}
			registered, unread := registeredAt(cmd.Context(), nodes)
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			end := time.AfterFunc(followLogTime, cancel)
			defer end.Stop()
			log, err := copies.ListenForLogs("", func() { end.Reset(followLogTime) })
			if err != nil {
				return err
			}
			defer log.Close()
			outlastCaller()
			warn := warner(cmd)
			warn(unread) // first, because a script stops reading at the next line
			fmt.Fprintln(cmd.OutOrStdout(), log.Target)
			here := local.SyncAPI(nacosclient.V1API)
			copies.FollowLog(ctx, log.Lines, registered, listed, func(ctx context.Context, key naming.Key, in *naming.Instance) error {
				return here.WriteInstance(ctx, http.MethodDelete, key, in)
			}, warn)
			return nil
		},
	}
	server.AddFlag(c)
	return c
}

func registeredAt(ctx context.Context, addresses []string) (all nacosclient.Registered, err error) {
	if len(addresses) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readClientsTime)
	defer cancel()
	nodes, closeNodes := clientsOf(addresses)
	defer closeNodes()
	nacos, err := admin.DialNacosNodes(ctx, nodes)
	if err == nil {
		defer nacos.Close()
		all, err = nacos.Registered(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("read Nacos's clients: %w", err)
	}
	return all, nil
}

// outlastCaller keeps the process running once nobody reads its output.
func outlastCaller() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// warner returns a function that prints an error, if there is one, from any goroutine.
func warner(cmd *cobra.Command) func(error) {
	var mu sync.Mutex
	return func(err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "Warning: cannot %s\n", cli.Sanitize(err.Error()))
		}
	}
}
