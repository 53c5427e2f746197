package data

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/backup"
	"nactor/internal/migrate/bridge"
	"nactor/internal/migrate/compat"
	api "nactor/internal/nacosclient"
)

// ImportCommand returns nactor import.
func ImportCommand() *cobra.Command {
	var from string
	var grpcTLS bool
	m := copier{all: backup.Kinds, putOptions: api.PutOptions{Import: true}}
	c := &cobra.Command{
		Use:   "import --from http://old-nacos:8848",
		Short: "Copy the data of another Nacos server to this one",
		Long: `Copies namespaces, users, permissions, switches, configs and persistent services
from a running Nacos (1.4 to 3) or Nactor server. The source is only read.

Existing objects are left unchanged unless --overwrite is given, and nothing is ever
deleted. Run it again to resume after an interruption or to pick up new objects.

If the servers require authentication, first run "nactor login --server" for each server.
Scripts can set environment variables instead. For the destination, "nactor --help" lists
them. For the source, set NACTOR_FROM_TOKEN, or NACTOR_FROM_USER and NACTOR_FROM_PASSWORD_FILE.

Exits with 6 if some objects were skipped or rejected; the output lists them.`,
		Example: `  # Show what would be imported
  nactor import --from http://old-nacos:8848 --dry-run

  # Import everything into the local server
  nactor import --from http://old-nacos:8848

  # Import only namespaces and configs into another server
  nactor import --from http://old-nacos:8848 --server 10.0.0.1:8848 \
    --only namespaces,configs`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if from == "" {
				return exit.With(exit.Usage, errors.New("--from is required: the address of the source server, such as http://old-nacos:8848"))
			}
			if err := checkNoFile(from); err != nil {
				return err
			}
			token := cli.SourceEnv.Tokens(from) // the destination's credentials never go to the source
			src := cli.NewClientWith(from, api.Options{RetryTimeout: retryTimeout, GRPCTLS: grpcTLS, Token: token})
			defer src.Close()
			_, _ = src.State(cmd.Context()) // finds the context path; a failure recurs in the next request
			imported := &bridge.Imported{From: from}
			var contents compat.Contents
			m.unsupported = func(ctx context.Context) []compat.Finding {
				findings := append(contents.Findings(false), compat.UnseenHome(ctx, src.Client)...)
				if state, err := cli.NewClient(m.server.Address()).State(ctx); err == nil && state.Open {
					findings = append(findings, compat.LostLogin(ctx, src.Client, state.LoginPage)...)
				}
				return findings
			}
			err := m.run(cmd, func(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
				return func(yield func(*backup.Object, error) bool) {
					src.Contents(ctx, kind)(func(o *backup.Object, err error) bool {
						if err == nil {
							imported.Add(o)
							contents.Add(o)
						}
						return yield(o, err)
					})
				}
			})
			if !m.putOptions.DryRun {
				recordImport(cmd.Context(), &m.server, imported)
			}
			return src.WithLoginHint(err)
		},
	}
	m.addFlags(c)
	c.Flags().StringVar(&from, "from", "", "`address` of the source server")
	c.Flags().BoolVar(&grpcTLS, "grpc-tls", false, "use TLS for the source server's gRPC port, which serves encrypted configs")
	return c
}

// checkNoFile rejects a path in the place of a server's address, and names what reads such a file.
func checkNoFile(from string) error {
	if strings.Contains(from, "://") && !strings.HasPrefix(from, "file://") {
		return nil
	}
	const notAddress = "--from takes the address of a server, and not the path %s: %s"
	info, err := os.Stat(from)
	isPath := filepath.IsAbs(from) || strings.HasPrefix(from, ".") || strings.HasPrefix(from, "~") || strings.HasPrefix(from, "file://")
	switch ext := strings.ToLower(filepath.Ext(from)); {
	case ext == ".zip":
		return fmt.Errorf(notAddress, from, "import a ZIP file in the console, under Configurations")
	case isPath && err == nil && info.IsDir():
		return fmt.Errorf(notAddress, from, "publish a directory of configs with nactor config apply")
	case isPath || ext == ".gz" || err == nil && !info.IsDir() && !strings.Contains(from, ":"): // a log may be named after its server
		return fmt.Errorf(notAddress, from, "restore a backup with nactor restore")
	}
	return nil
}

// recordImport tells the server what a later bridge must not copy back. That is only a precaution,
// so a failure is ignored.
func recordImport(ctx context.Context, server *cli.Target, imported *bridge.Imported) {
	if len(imported.Namespaces)+len(imported.Services)+len(imported.Grays) == 0 {
		return
	}
	_ = cli.NewClientWith(server.Address(), api.Options{}).RecordImport(ctx, imported)
}
