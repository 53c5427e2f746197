package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"nactor/internal/document"
	"nactor/internal/files"
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// readRemoved reads which nodes were removed, and follows it from now on.
func (s *storage) readRemoved() error {
	return document.Follow(s.raft, voters.RemovedDocument, func(value []byte, version uint64) error {
		next, err := voters.DecodeRemoved(value, version)
		if err == nil && s.removed.Note(next, version) {
			s.peers.wake.Send()
		}
		return err
	}, func(err error) { s.logs.Main.Error("a change in the store is not understood", "err", err) })
}

// removedNodes returns the nodes that were removed permanently.
func (s *storage) removedNodes() *voters.RemovedNodes {
	now, _ := s.removed.Newest()
	return now
}

func (s *storage) isRemoved(id string) bool { return s.removedNodes().Find(id) != nil }

// nextRemoved returns the removed node that this one names in gossip after last, "" for none. There is
// room for one id, so those that are running take turns.
func (rp *raftPeers) nextRemoved(last string) string {
	var ids []string
	for _, m := range rp.membership.gossip().Members().All() {
		if m.Present() && rp.storage.isRemoved(m.ID) && !rp.known().LastTwo(m.ID) {
			ids = append(ids, m.ID)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return ids[(slices.Index(ids, last)+1)%len(ids)]
}

// expelled tells that this node was removed permanently. Its own store need not know: it hears
// it from those that are members.
func (rp *raftPeers) expelled() error {
	if rp.parting.Load() > 0 {
		return nil
	}
	self, by := rp.storage.id(), ""
	for _, m := range rp.membership.gossip().Members().All() {
		if m.Present() && m.Removed == self {
			by = m.Addr()
		}
	}
	switch r := rp.storage.removedNodes().Find(self); {
	case r != nil && !rp.known().LastTwo(self): // the other one needs it to commit the removal
		by = "an operator did so at " + r.At.Format(time.RFC3339)
	case by != "":
		by = "reported by " + by
	default:
		return nil
	}
	return errExpelled(by)
}

func errExpelled(by string) error {
	return fmt.Errorf("%w (%s): start it with --replace-node, which puts its data aside and has it join as a new node, or not at all", persistence.ErrRemoved, by)
}

// expelledFile holds the id of a node that was told that it is removed. Without it, the old majority
// of a recovered cluster could serve again whenever the new cluster is out of reach.
const expelledFile = "removed"

func (s *storage) rememberExpelled() error {
	return files.Write(filepath.Join(s.cfg.DataDir(), expelledFile), []byte(s.id()), 0o600)
}

// expelledBefore returns an error if this node was told at an earlier start that it is removed.
func (s *storage) expelledBefore() error {
	path := filepath.Join(s.cfg.DataDir(), expelledFile)
	if id, err := os.ReadFile(path); err != nil || string(id) != s.id() {
		return nil
	}
	return errExpelled("recorded in " + path)
}

// RemoveMembers implements http.Members. What is decided is in the store, and carried out by
// its leader.
func (rp *raftPeers) RemoveMembers(ctx context.Context, names []string) error {
	if rp.storage.raft == nil {
		return naming.Invalid("a server on its own has no other members to remove")
	}
	known := rp.known()
	// Only now, while it lives, can the last two part: the other one alone is no majority.
	goes := len(known.Voters) == 2 || rp.migration.java.Lead()
	if goes {
		rp.parting.Add(1)
		defer rp.parting.Add(-1)
	}
	spare := func(id string) error { return rp.storage.raft.Spare(ctx, id) }
	var dead []voters.Removed
	for _, name := range names {
		found, err := known.Removable(name, rp.storage.id(), goes, spare, rp.storage.removedNodes(), time.Now())
		if err != nil {
			return err
		}
		dead = append(dead, found...)
	}
	stays := func(v voters.Voter) bool {
		return !rp.storage.isRemoved(v.ID) && !slices.ContainsFunc(dead, func(d voters.Removed) bool { return d.ID == v.ID })
	}
	if len(known.Voters) == 2 && !slices.ContainsFunc(known.Voters, stays) {
		return naming.Invalid("nothing was removed: one of the last two members has to stay")
	}
	for len(dead) > 0 {
		now := rp.storage.removedNodes()
		value, err := now.With(dead)
		if err != nil {
			return fmt.Errorf("remember which nodes were removed: %w", err)
		}
		_, err = rp.storage.raft.PutDocument(ctx, voters.RemovedDocument, now.Version, value)
		if err == nil {
			break
		}
		if naming.KindOf(err) == naming.KindUnavailable && len(known.Voters) == 2 {
			return naming.Unavailable("%w; one of two members can be removed only while both run: start it again, or see nactor recover --help", err)
		}
		if !errors.Is(err, persistence.ErrConflict) {
			return err
		}
		if ctx.Err() != nil { // others remove nodes too
			return naming.Unavailable("nothing was removed: %w", ctx.Err())
		}
	}
	for _, d := range dead {
		rp.logs.Main.Warn("an operator has removed a node permanently", "node", d.Address, "id", d.ID)
	}
	return rp.awaitRemoval(ctx, dead)
}

// awaitRemoval waits until the store goes on without them.
func (rp *raftPeers) awaitRemoval(ctx context.Context, dead []voters.Removed) error {
	t := time.NewTicker(readyPause / 5)
	defer t.Stop()
	for slices.ContainsFunc(rp.storage.raft.Peers(), func(v quorum.Server) bool {
		return slices.ContainsFunc(dead, func(d voters.Removed) bool { return d.ID == v.ID })
	}) {
		select {
		case <-t.C:
		case <-ctx.Done():
			return naming.Unavailable("the removal is stored, and takes effect as soon as a majority of the other members responds: %w", ctx.Err())
		}
	}
	return nil
}
