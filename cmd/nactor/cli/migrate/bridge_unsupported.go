package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/bridge"
	"nactor/internal/migrate/compat"
	"nactor/internal/nacosclient/admin"
)

// reportUnsupported has the server check the remote side of its bridge, which runs whatever the result.
func reportUnsupported(ctx context.Context, w io.Writer, c *admin.Client, opts bridge.Settings) {
	ctx, cancel := context.WithTimeout(ctx, 2*compat.QuickTimeout)
	defer cancel()
	findings, err := c.UnsupportedRemotely(ctx, opts)
	if err != nil {
		fmt.Fprintf(w, "The remote server was not checked for unsupported features: %s\n", cli.Sanitize(err.Error()))
		return
	}
	printUnsupported(w, findings)
}

// checkMode returns an error if the server has ignored the flags for applications that move without a restart, as 0.7.0 does.
func checkMode(ctx context.Context, c *admin.Client, opts bridge.Settings) error {
	body, err := c.BridgeStatus(ctx)
	if err != nil {
		return err
	}
	status, err := body.Decode()
	if err == nil && (status.MergePersistent != opts.MergePersistent || status.TakeOver != opts.TakeOver || status.HandOver != opts.HandOver) {
		err = errors.New("the bridge runs, but this server's release ignores --merge-persistent, --take-over and --hand-over: stop it, upgrade all nodes, and start it again")
	}
	return err
}

func printUnsupported(w io.Writer, findings []compat.Finding) {
	if findings == nil {
		fmt.Fprintln(w, "Note: this server's release does not check for unsupported features: run nactor upgrade preflight")
	}
	for _, f := range findings {
		fmt.Fprintf(w, "Note: %s\n", cli.Sanitize(compat.Line(f)))
	}
}
