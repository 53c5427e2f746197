package data

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"nactor/actors/replica"
	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
	"nactor/internal/rollout"
	"nactor/persistence/records"
	"nactor/persistence/recovery"
	"nactor/persistence/standalone"
)

// withStoppedHome calls use with the contents of the stopped server whose data directory is dir. It
// works on a temporary copy, to which it applies the rest of the raft log.
func withStoppedHome(dir string, use func(source, *recovery.Found) error) (err error) {
	temp, err := os.MkdirTemp("", "nactor-backup-")
	if err != nil {
		return fmt.Errorf("%w; set TMPDIR to a directory with enough space for a copy of the data", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()
	found, err := recovery.Export(dir, temp)
	if err != nil {
		return err
	}
	store, err := standalone.Open(standalone.Options{Dir: temp})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	s, err := contentsServer(store)
	if err != nil {
		return err
	}
	_, err = os.Stat(filepath.Join(dir, "database"))
	external := err == nil
	return use(func(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
		return func(yield func(*backup.Object, error) bool) {
			if external && !slices.Contains([]backup.Kind{backup.Switches, backup.Services}, kind) &&
				!yield(nil, &backup.OmittedError{What: fmt.Sprintf("%s in the external database: back it up with its own tools", kind)}) {
				return
			}
			for o, err := range s.Contents(kind) {
				if ctx.Err() != nil {
					o, err = nil, errors.New("interrupted")
				}
				if !yield(o, err) || err != nil {
					return
				}
			}
		}
	}, found)
}

// contentsServer returns a Server that lists the contents of store.
func contentsServer(store *standalone.Store) (*server.Server, error) {
	settings, err := store.Settings()
	if err != nil {
		return nil, err
	}
	accounts, err := records.OpenAccounts(store)
	if err != nil {
		return nil, err
	}
	configService, err := center.New(center.Config{Store: store.Configurations()})
	if err != nil {
		return nil, err
	}
	views := replica.New(func() naming.Instant { return 0 }, func(replica.Notice) {})
	for saved, err := range store.Services() {
		if err != nil {
			return nil, err
		}
		views.Load(saved)
	}
	rollouts := rollout.New(rollout.Config{Logger: slog.Default(), Documents: store, Configs: configService})
	return &server.Server{
		Reader:    views,
		Settings:  settings,
		Configs:   configService,
		Access:    access.New(access.Config{Store: accounts}),
		NoClients: true,
		InRollout: rollouts.OwnsBeta,
	}, nil
}

// printDataAge prints any damage found in the data of a stopped server, and how old the data is.
func printDataAge(out io.Writer, found *recovery.Found) {
	for _, damage := range found.Damage {
		fmt.Fprintf(out, "Warning: %s.\n", damage)
	}
	fmt.Fprintf(out, "Its last change is from %s.", ago(found.LastChange))
	if found.Member {
		fmt.Fprintf(out, " Later changes in its cluster are missing.\nIts last raft entry has term %d and index %d. "+
			"The survivor with the highest term, then index, has the newest data.", found.Term, found.Index)
	}
	fmt.Fprintln(out)
}

func ago(t time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return fmt.Sprintf("%s (%v ago)", t.UTC().Format(time.RFC3339), max(time.Since(t), 0).Round(time.Second))
}
