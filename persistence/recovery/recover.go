package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"

	"nactor/internal/document"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/files"
	"nactor/persistence/file"
	"nactor/persistence/raftlog"
	"nactor/persistence/standalone"
)

// The new cluster's index and term start this far ahead of the survivor's, because the old cluster
// may have continued without it. Entries of the two clusters then cannot be confused, and a node
// that has part of the old log gets a snapshot. termGap is small enough that the transport still
// accepts the term after many recoveries.
const (
	indexGap = 1_000_000_000
	termGap  = 1000
)

// Options configure [Recover].
type Options struct {
	// Standalone produces a standalone server instead of a single-node cluster.
	Standalone bool
	// Prepare may write documents to the new store before it replaces the old one. An error aborts
	// the recovery with nothing changed.
	Prepare func(*Found, document.Store) error
}

// Recover replaces the store in dir with one that has the same data under a new node id, and
// returns the directory to which it moved the old files. If it is interrupted, dir is either
// unchanged or cannot be opened until [Finish] has run. It returns the same errors as [Export].
func Recover(dir string, o Options) (archiveDir string, err error) {
	lock, err := lockDir(dir)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if _, err := finish(dir); err != nil {
		return "", err
	}
	if err := stage(dir, o); err != nil {
		if errno.Is(err, syscall.ENOSPC) {
			err = fmt.Errorf("%w; nothing was changed: free up space for two copies of %s, and try again", err, file.DatabaseFile)
		}
		return "", errors.Join(err, os.RemoveAll(filepath.Join(dir, workDir)))
	}
	if err := commit(dir); err != nil {
		return "", err
	}
	return finish(dir)
}

// stage builds the new store in a subdirectory of dir.
func stage(dir string, o Options) error {
	work := filepath.Join(dir, workDir)
	next := filepath.Join(work, newDir)
	owner, err := os.Stat(filepath.Join(dir, file.DatabaseFile))
	if err != nil {
		owner, err = os.Stat(dir)
	}
	if err != nil {
		return err
	}
	if err := os.RemoveAll(work); err != nil {
		return err
	}
	// Under sudo, the server's user must be able to clean up after an interruption at any point.
	if err := errors.Join(os.MkdirAll(next, 0o700), files.ChownLike(work, owner)); err != nil {
		return err
	}
	id := file.NewIdentity()
	found, err := salvage(dir, next, id)
	if err != nil {
		return err
	}
	store, err := standalone.Open(standalone.Options{Dir: next})
	if err != nil {
		return err
	}
	if err := errors.Join(o.Prepare(found, store), store.Close()); err != nil {
		return err
	}
	if !o.Standalone {
		if err := seed(next, id, found); err != nil {
			return fmt.Errorf("create the new cluster: %w", err)
		}
	}
	if ok, err := exists(dir, file.IdentityFile); err != nil {
		return err
	} else if ok { // copied, not moved: without it a server would start empty
		if err := copyFile(filepath.Join(dir, file.IdentityFile), filepath.Join(work, file.IdentityFile)); err != nil {
			return err
		}
	}
	return errors.Join(files.ChownLike(work, owner), files.SyncDir(next), files.SyncDir(work), files.SyncDir(dir))
}

// seed makes the standalone store in dir the only member of a new cluster.
func seed(dir string, id *file.Identity, old *Found) error {
	// The node corrects its address before it adds a second member.
	self := raft.Server{ID: raft.ServerID(id.Store), Address: raft.ServerAddress(cmp.Or(old.Members[old.ID], "unknown"))}
	index := old.Index + indexGap + rand.Uint64N(indexGap) // random, so that two recoveries' logs differ too
	return seedCluster(dir, id, index, max(old.Term, old.currentTerm)+termGap, []raft.Server{self})
}

// seedCluster makes the standalone store in dir a member of a cluster whose log starts at an index.
func seedCluster(dir string, id *file.Identity, index, term uint64, voters []raft.Server) (err error) {
	log, err := raftlog.Open(dir, id, nil, func(error) {})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if err := log.SetTerm(term); err != nil {
		return err
	}
	m, err := openMachine(dir, id, false)
	if err != nil {
		return err
	}
	return errors.Join(m.Seed(index, term, raft.Configuration{Servers: voters}), m.Close())
}
