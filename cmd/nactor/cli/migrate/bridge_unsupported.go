package migrate

import (
	"context"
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

func printUnsupported(w io.Writer, findings []compat.Finding) {
	for _, f := range findings {
		fmt.Fprintf(w, "Note: %s\n", cli.Sanitize(compat.Line(f)))
	}
}
