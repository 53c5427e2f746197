package raftpeers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/sys/files"
	"nactor/internal/sys/wake"
	"nactor/persistence"
	"nactor/persistence/voters"
)

// nextRemoved returns the ID of the removed node to announce in gossip after last, or "" if there
// is none. Gossip has room for one ID, so it rotates through the removed nodes that are still
// running.
func (rp *Manager) nextRemoved(last string) string {
	var ids []string
	for _, m := range rp.dir.Members().All() {
		if m.Present() && rp.dir.Removals.Has(m.ID) && !rp.clusterState().LastTwo(m.ID) {
			ids = append(ids, m.ID)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return ids[(slices.Index(ids, last)+1)%len(ids)]
}

// checkRemoved returns an error if this node was removed permanently. The removal may not have been
// replicated to this node, so it also checks what the other members gossip.
func (rp *Manager) checkRemoved() error {
	if rp.selfRemovals.Load() > 0 {
		return nil
	}
	self, source, recovered := rp.dir.ID, "", false
	for _, m := range rp.dir.Members().All() {
		if m.Present() && m.Removed == self {
			source, recovered = m.Addr(), rp.dir.Members().Foreign(m.ID)
		}
	}
	switch r := rp.dir.Removals.All().Find(self); {
	case r != nil && !rp.clusterState().LastTwo(self): // the other needs this node to commit the removal
		source = "by an operator at " + r.At.Format(time.RFC3339)
	case source != "":
		source = "reported by " + source
	default:
		return nil
	}
	if recovered && rp.cfg.Replace != nil && time.Since(rp.started) < recoveryWindow {
		return fmt.Errorf("%w: %w", rp.abandonCluster(), removedError(source))
	}
	return removedError(source)
}

func removedError(source string) error {
	return fmt.Errorf("%w (%s): keep it stopped, "+
		"or start it with --replace-node to archive its data and join as a new node", persistence.ErrRemoved, source)
}

// removedFile holds the node's ID once it has learned of its removal. Without it, the old majority
// of a recovered cluster could serve again whenever the new cluster is unreachable.
const removedFile = "removed"

func (rp *Manager) persistRemoved() error {
	return files.WriteAtomic(filepath.Join(rp.cfg.DataDir, removedFile), []byte(rp.dir.ID), 0o600)
}

// CheckNotRemoved returns an error if the node with an ID learned of its removal in an earlier run.
func CheckNotRemoved(dataDir, id string) error {
	path := filepath.Join(dataDir, removedFile)
	if removed, err := os.ReadFile(path); err != nil || string(removed) != id {
		return nil
	}
	return removedError("recorded in " + path)
}

// Remove permanently removes dead members, given by address or ID. It records the removal in the
// store, and the raft leader executes it.
func (rp *Manager) Remove(ctx context.Context, names []string) error {
	state := rp.clusterState()
	// One of the last two voters can be removed only while it is running, because the other is not
	// a quorum by itself.
	lastTwo := len(state.Voters) == 2
	allowSelf := lastTwo || rp.dir.Java.Lead()
	if allowSelf {
		rp.selfRemovals.Add(1)
		defer rp.selfRemovals.Add(-1)
	}
	checkRemovable := func(id string) error {
		for { // this node waits, because the leader may be about to drop a voter that Java has replaced
			err := rp.raft.CheckRemovable(ctx, id)
			if err == nil || id != rp.dir.ID || wake.Sleep(ctx, 200*time.Millisecond) != nil {
				return err
			}
		}
	}
	var removing []voters.Removed
	for _, name := range names {
		found, err := state.Removable(name, rp.dir.ID, allowSelf, checkRemovable, rp.dir.Removals.All(), time.Now())
		if err != nil {
			return err
		}
		removing = append(removing, found...)
	}
	stays := func(v voters.Voter) bool { return !rp.dir.Removals.Has(v.ID) && !includes(removing, v.ID) }
	if lastTwo && !slices.ContainsFunc(state.Voters, stays) {
		return errdefs.Invalid("nothing was removed: one of the last two members has to stay")
	}
	if err := rp.storeRemoval(ctx, removing, lastTwo); err != nil {
		return err
	}
	for _, r := range removing {
		rp.cfg.Logs.Main.Warn("an operator has removed a node permanently", "node", r.Address, "id", r.ID)
	}
	return rp.awaitRemoval(ctx, removing)
}

func includes(removed []voters.Removed, id string) bool {
	return slices.ContainsFunc(removed, func(r voters.Removed) bool { return r.ID == id })
}

// storeRemoval adds nodes to the stored list, and retries after a concurrent removal.
func (rp *Manager) storeRemoval(ctx context.Context, removing []voters.Removed, lastTwo bool) error {
	if len(removing) == 0 {
		return nil
	}
	for {
		current := rp.dir.Removals.All()
		value, err := current.With(removing)
		if err != nil {
			return fmt.Errorf("encode the list of removed nodes: %w", err)
		}
		_, err = rp.raft.PutDocument(ctx, voters.RemovedDocument, current.Version, value)
		switch {
		case lastTwo && errdefs.KindOf(err) == errdefs.KindUnavailable:
			return errdefs.Unavailable("one of two members can be removed only while both run: %w", err)
		case !errors.Is(err, persistence.ErrConflict):
			return err
		case ctx.Err() != nil:
			return errdefs.Unavailable("nothing was removed: %w", ctx.Err())
		}
	}
}

// awaitRemoval waits until the nodes have left the raft configuration.
func (rp *Manager) awaitRemoval(ctx context.Context, removing []voters.Removed) error {
	for slices.ContainsFunc(rp.dir.VoterIDs(), func(id string) bool { return includes(removing, id) }) {
		if wake.Sleep(ctx, 20*time.Millisecond) != nil {
			return errdefs.Unavailable("the removal is stored, "+
				"and takes effect as soon as a majority of the other members responds: %w", ctx.Err())
		}
	}
	return nil
}
