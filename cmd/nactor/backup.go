package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"time"

	"github.com/spf13/cobra"

	"nactor/internal/backup"
	"nactor/internal/files"
	api "nactor/internal/nacosclient"
	"nactor/persistence/recovery"
)

func backupCommand() *cobra.Command {
	var server target
	var home string
	var only []string
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Write the data of a running server or a stopped home to a file",
		Long: "Writes namespaces, users, permissions, switches, configurations with their limits and history, and services\n" +
			"to a file: gzipped text with an object on each line, which zcat shows. The server may be Nactor, or Nacos\n" +
			"from 1.4 to 3 (without the history). The file has the hashes of all passwords, so only you may read it. An\n" +
			"older file of that name is replaced when the new one is complete.\n\n" +
			"It also works on a node without a leader and, with --home, on a stopped server. It then says how old the\n" +
			"data may be.\n\n" +
			"Left out on purpose: ephemeral instances, which their clients register; switches about single nodes and\n" +
			"about an upgrade; settings in files.",
		Example: "  nactor backup nactor-$(date +%F).gz\n" +
			"  nactor backup survivor.gz --home /srv/nacos\n" +
			"  nactor backup old-nacos.gz --server http://old-nacos:8848",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			kinds, err := kindsOf(only, backup.BackupKinds)
			if err != nil {
				return err
			}
			stopped := ""
			if cmd.Flags().Changed("home") {
				if server.server, stopped, err = locateHome(home, server); err != nil {
					return err
				}
			}
			ctx, stop := interruptible(cmd.Context())
			defer stop()
			b := backupRun{cmd: cmd, path: args[0], kinds: kinds}
			if stopped != "" {
				err = b.fromHome(ctx, stopped)
			} else {
				err = b.fromServer(ctx, server.address())
			}
			if err != nil {
				return fmt.Errorf("no backup was made: %w", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "\nWritten to %s\nnactor backup --help says what is left out on purpose.\n", args[0])
			if b.partly {
				return &coded{exitPartly, errSilent}
			}
			return nil
		},
	}
	server.flag(c)
	c.Flags().StringVar(&home, "home", "", "`directory` of the server; if that is stopped, its files are read and not changed")
	kindsFlag(c, &only, backup.BackupKinds)
	return c
}

// locateHome returns the address of the server that runs in a home, or else its data directory.
func locateHome(home string, server target) (address, stopped string, err error) {
	if home == "" || server.server != "" {
		return "", "", &coded{exitUsage, errors.New("give either --home with a directory or --server")}
	}
	dir, err := dataDir(home)
	if err != nil {
		return "", "", err
	}
	pid, address, err := servedBy(dir)
	switch {
	case err != nil:
		return "", "", &coded{exitData, err}
	case pid == 0:
		return "", dir, nil
	case address == "":
		return "", "", &coded{exitData, fmt.Errorf("process %d is starting in %s and does not respond yet: try again", pid, home)}
	}
	return dialable(address), "", nil
}

// backupRun is one run of nactor backup.
type backupRun struct {
	cmd    *cobra.Command
	path   string
	kinds  []backup.Kind
	partly bool // something is missing, and the report says what
}

func (b *backupRun) fromServer(ctx context.Context, address string) error {
	from := newClientWith(address, api.Options{Patience: patience, Stale: true})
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
		return from.explain(err)
	}
	out := b.cmd.OutOrStdout()
	fmt.Fprintf(out, "\nWarning: the data of this node may be stale: %s.\n", plain(age.Stale))
	fmt.Fprintf(out, "Its last change is from %s. Later changes in its cluster may be missing.\n", ago(age.LastChange))
	if age.Unapplied > 0 {
		fmt.Fprintf(out, "Its raft log has %d more writes that it does not know to be committed. To include them, stop it and use --home.\n", age.Unapplied)
	}
	return nil
}

func (b *backupRun) fromHome(ctx context.Context, dir string) error {
	return withStoppedHome(dir, func(from source, found *recovery.Found) error {
		if err := b.write(ctx, dir, from, func() error { return nil }); err != nil {
			return err
		}
		b.partly = b.partly || len(found.Damage) > 0
		fmt.Fprintf(b.cmd.OutOrStdout(), "\nThis is the data of a stopped server.\n")
		printFound(b.cmd.OutOrStdout(), found)
		return nil
	})
}

// write calls check after all is read, and before an older file is replaced.
func (b *backupRun) write(ctx context.Context, name string, from source, check func() error) error {
	return writeFile(b.path, func(w io.Writer) (err error) {
		if b.partly, err = runBackup(ctx, b.cmd, name, from, b.kinds, w); err != nil {
			return err
		}
		return check()
	})
}

// runBackup writes the contents of a server. It reports whether the server has not told all.
func runBackup(ctx context.Context, cmd *cobra.Command, name string, from source, kinds []backup.Kind, w io.Writer) (untold bool, err error) {
	b, err := backup.NewWriter(w, name, time.Now())
	if err != nil {
		return false, err
	}
	line := progressOn(cmd.ErrOrStderr())
	for _, kind := range kinds {
		n := 0
		for o, err := range from(ctx, kind) {
			var lack *backup.Untold
			switch {
			case errors.As(err, &lack):
				untold = true
				b.Lack(lack.What)
				fmt.Fprintf(cmd.OutOrStdout(), "not told by the server: %s\n", plain(lack.What))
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
			line.show("%s: %d", kind, n)
		}
		line.clear()
		fmt.Fprintf(cmd.OutOrStdout(), "%-16s%10d\n", kind, n)
	}
	return untold, b.Close()
}

// writeFile has a file written that only its owner may read, and gives it its name when it is
// complete and on the disk.
func writeFile(path string, write func(io.Writer) error) error {
	f, err := files.Begin(path, 0o600)
	if err != nil {
		return err
	}
	defer f.Drop()
	if err := write(f); err != nil {
		return err
	}
	return f.Commit()
}

func restoreCommand() *cobra.Command {
	m := mover{all: backup.BackupKinds}
	c := &cobra.Command{
		Use:   "restore FILE",
		Short: "Bring back what a backup has",
		Long: "Brings what a backup has to a running server, after it has checked the whole file. What is there already\n" +
			"stays as it is, unless --overwrite is given; nothing is ever removed. Run it again to continue after an\n" +
			"interruption.",
		Example: "  nactor restore nactor-2026-01-31.gz --dry-run\n" +
			"  nactor restore nactor-2026-01-31.gz --overwrite",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			for o, err := range backup.Read(f) {
				if err != nil {
					return fmt.Errorf("nothing was restored from %s: %w", args[0], err)
				}
				m.rules.WithHistory = m.rules.WithHistory || o.History != nil
			}
			return m.move(cmd, func(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
				return ofKind(f, kind)
			})
		},
	}
	m.flags(c)
	return c
}

// ofKind yields the objects of a kind that a backup has.
func ofKind(f io.ReadSeeker, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			yield(nil, err)
			return
		}
		for o, err := range backup.Read(f) {
			if err == nil && o.Kind() != kind {
				continue
			}
			if !yield(o, err) {
				return
			}
		}
	}
}
