package data

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/internal/backup"
	"nactor/internal/migrate/compat"
	api "nactor/internal/nacosclient"
	"nactor/internal/sys/files"
	"nactor/persistence/recovery"
)

// BackupCommand returns nactor backup.
func BackupCommand() *cobra.Command {
	var server cli.Target
	var home string
	var only []string
	var asJSON bool
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up a running or stopped server to a file",
		Long: `Saves namespaces, users, permissions, switches, configs (with their limits and
history) and persistent services to FILE, as gzipped JSON lines that zcat can show.
The server can be Nactor, or Nacos 1.4 to 3 (without config history).

The file contains all password hashes, so only its owner can read it. An existing
file is replaced only when the new backup is complete.

A backup also works on a node that has no leader and, with --home, on a stopped
server. The output then says how stale the data may be.

For a scheduled backup with authentication on, set NACTOR_USER to an administrator,
and NACTOR_PASSWORD_FILE to a file with the password. docs/backup.md has a cron example.

A backup does not include:
  - ephemeral instances, which their clients register again
  - switches that apply to a single node or to the upgrade
  - configuration files such as conf/application.properties

Exits with 6 if some data could not be backed up; the output lists it.`,
		Example: `  # Back up the local server
  nactor backup nactor-$(date +%F).gz

  # Back up a stopped server
  nactor backup survivor.gz --home /srv/nacos

  # Back up a Java Nacos server
  nactor backup old-nacos.gz --server http://old-nacos:8848`,
		Args: cli.OneArg("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			kinds, err := parseKinds(only, backup.BackupKinds)
			if err != nil {
				return err
			}
			stoppedDir := ""
			if cmd.Flags().Changed("home") {
				if server.Server, stoppedDir, err = locateHome(home, server); err != nil {
					return err
				}
			}
			ctx, stop := cli.Interruptible(cmd.Context())
			defer stop()
			jsonOut := divertText(cmd, asJSON)
			b := backupRun{cmd: cmd, path: args[0], kinds: kinds}
			if stoppedDir != "" {
				err = b.fromHome(ctx, stoppedDir)
			} else {
				err = b.fromServer(ctx, server.Address())
			}
			if err != nil {
				return fmt.Errorf("backup failed: %w", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "\nWritten to %s\nSee nactor backup --help for what a backup does not include.\n", args[0])
			err = cli.EncodeJSON(jsonOut, map[string]any{
				"file":     args[0],
				"complete": !b.incomplete,
				"stale":    b.stale || stoppedDir != "",
				"kinds":    b.counts,
			})
			if b.incomplete {
				return exit.With(exit.Partial, exit.ErrSilent)
			}
			return err
		},
	}
	server.AddServerFlag(c)
	c.Flags().StringVar(&home, "home", "", "server home `directory`; a stopped server's files are only read")
	kindsFlag(c, &only, backup.BackupKinds)
	jsonReportFlag(c, &asJSON)
	return c
}

// locateHome returns the address of the server running in home or, if it is stopped, its data
// directory.
func locateHome(home string, server cli.Target) (address, stoppedDir string, err error) {
	if home == "" || server.Server != "" {
		return "", "", exit.With(exit.Usage, errors.New("specify either --home with a directory or --server"))
	}
	dir, err := homedir.FindDataDir(home)
	if err != nil {
		return "", "", err
	}
	pid, address, err := homedir.RunningServer(dir)
	switch {
	case err != nil:
		return "", "", exit.With(exit.Data, err)
	case pid == 0:
		return "", dir, nil
	case address == "":
		return "", "", exit.With(exit.Data, fmt.Errorf("process %d is starting in %s and does not respond yet: try again", pid, home))
	}
	return homedir.Dialable(address), "", nil
}

// backupRun holds the state of one nactor backup command.
type backupRun struct {
	cmd        *cobra.Command
	path       string
	kinds      []backup.Kind
	incomplete bool // data was omitted; the output says what
	stale      bool // the server may lack recent changes
	counts     map[backup.Kind]int
}

func (b *backupRun) fromServer(ctx context.Context, address string) error {
	from := cli.NewClientWith(address, api.Options{RetryTimeout: retryTimeout, Stale: true})
	defer from.Close()
	age, err := from.Age(ctx)
	if err == nil {
		err = b.write(ctx, from.Name(), from.Contents, func() error {
			later, err := from.Age(ctx) // the node may have lost its leader meanwhile
			if age.LastChange.IsZero() {
				age = later
			}
			return err
		})
	}
	if err != nil || age.LastChange.IsZero() {
		return from.WithLoginHint(err)
	}
	b.stale = true
	out := b.cmd.OutOrStdout()
	fmt.Fprintf(out, "\nWarning: the data of this node may be stale: %s.\n", cli.Sanitize(age.Stale))
	fmt.Fprintf(out, "Its last change is from %s. Later changes in its cluster may be missing.\n", ago(age.LastChange))
	if age.Unapplied > 0 {
		fmt.Fprintf(out, "Its raft log has %d more writes that are not known to be committed. "+
			"To include them, stop it and use --home.\n", age.Unapplied)
	}
	return nil
}

func (b *backupRun) fromHome(ctx context.Context, dir string) error {
	return withStoppedHome(dir, func(from source, found *recovery.Found) error {
		if err := b.write(ctx, dir, from, func() error { return nil }); err != nil {
			return err
		}
		b.incomplete = b.incomplete || len(found.Damage) > 0
		fmt.Fprintf(b.cmd.OutOrStdout(), "\nThis is the data of a stopped server.\n")
		printDataAge(b.cmd.OutOrStdout(), found)
		return nil
	})
}

// write writes the backup file. It calls check after everything has been read and before an
// existing file is replaced.
func (b *backupRun) write(ctx context.Context, name string, from source, check func() error) error {
	b.counts = map[backup.Kind]int{}
	return writePrivateFile(b.path, func(w io.Writer) (err error) {
		if b.incomplete, err = runBackup(ctx, b.cmd, name, from, b.kinds, b.counts, w); err != nil {
			return err
		}
		return check()
	})
}

// runBackup writes the objects of the source to w, and counts them. It reports whether the source
// omitted any.
func runBackup(
	ctx context.Context,
	cmd *cobra.Command,
	name string,
	from source,
	kinds []backup.Kind,
	counts map[backup.Kind]int,
	w io.Writer,
) (incomplete bool, err error) {
	b, err := backup.NewWriter(w, name, time.Now())
	if err != nil {
		return false, err
	}
	progress := newStatusLine(cmd.ErrOrStderr())
	for _, kind := range kinds {
		n := 0
		for o, err := range from(ctx, kind) {
			var omitted *backup.OmittedError
			switch {
			case errors.As(err, &omitted):
				if !omitted.Unlikely {
					incomplete = true
					b.NoteOmitted(omitted.What)
				}
				fmt.Fprintf(cmd.OutOrStdout(), "not provided by the server: %s\n", cli.Sanitize(omitted.What))
				continue
			case err != nil:
				return false, err
			case o.Service != nil && !o.Service.Persistent():
				continue
			}
			if err := b.Add(o); err != nil {
				return false, err
			}
			n++
			progress.show("%s: %d", kind, n)
		}
		progress.clear()
		counts[kind] = n
		fmt.Fprintf(cmd.OutOrStdout(), "%-16s%10d\n", kind, n)
	}
	return incomplete, b.Close()
}

// writePrivateFile atomically writes a file with mode 0600. The file gets its name only once it is
// complete and synced.
func writePrivateFile(path string, write func(io.Writer) error) error {
	f, err := files.CreatePending(path, 0o600)
	if err != nil {
		return err
	}
	defer f.Discard()
	if err := write(f); err != nil {
		return err
	}
	return f.Commit()
}

// RestoreCommand returns nactor restore.
func RestoreCommand() *cobra.Command {
	m := copier{all: backup.BackupKinds}
	c := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup to a running server",
		Long: `Verifies FILE, then restores its contents to a running server. Existing objects are
left unchanged unless --overwrite is given, and nothing is ever deleted. If the
restore is interrupted, run it again to resume.

With authentication on, log in as an administrator; on an empty server, create one
first. The restore does not change that administrator's password.

Exits with 6 if some objects were skipped or rejected; the output lists them.`,
		Example: `  # Show what would be restored
  nactor restore nactor-2026-01-31.gz --dry-run

  # Restore, overwriting objects that have changed since the backup
  nactor restore nactor-2026-01-31.gz --overwrite`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			var dates backup.GrayDates
			counts := map[backup.Kind]int{}
			var permissions compat.Permissions
			m.unsupported = func(context.Context) []compat.Finding { return permissions.Findings() }
			for o, err := range backup.Read(f) {
				if err != nil {
					return fmt.Errorf("nothing was restored from %s: %w", args[0], err)
				}
				counts[o.Kind()]++
				dates.Add(o)
				if o.Permission != nil {
					permissions.Add(*o.Permission)
				}
			}
			m.putOptions.WithHistory = counts[backup.Histories] > 0
			return m.run(cmd, func(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
				return readKind(f, kind, counts[kind], &dates)
			})
		},
	}
	m.addFlags(c)
	return c
}

// readKind yields the count objects of one kind from a verified backup file. It stops at the last one,
// because most of a file is the history at its end.
func readKind(f io.ReadSeeker, kind backup.Kind, count int, dates *backup.GrayDates) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		left := count
		if left == 0 {
			return
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			yield(nil, err)
			return
		}
		for o, err := range backup.Read(f) {
			if err == nil && o.Kind() != kind {
				continue
			}
			if err == nil && o.Config != nil {
				dates.Complete(o.Config)
			}
			left--
			if !yield(o, err) || left == 0 {
				return
			}
		}
	}
}
