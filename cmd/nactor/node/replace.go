package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/internal/files"
	"nactor/persistence"
	"nactor/persistence/quorum"
)

// Replacement is the state of --replace-node across the starts of one process. The flag may stay in
// a unit file, so it only permits a replacement: the node starts on its data as usual, and the
// caller of [Start] archives the data if the cluster cannot use it.
type Replacement struct {
	abandoned atomic.Pointer[[]string] // the voters of the cluster that this node has left
}

// abandons reports whether id is a member of the cluster that this node has left.
func (r *Replacement) abandons(id string) bool {
	if r == nil {
		return false
	}
	ids := r.abandoned.Load()
	return ids != nil && slices.Contains(*ids, id)
}

// abandonCluster ends all raft traffic with the current voters, and returns [ErrForeign]. Their
// leader keeps sending to this address, and would fill the new, empty store with the old data.
func (rp *raftPeers) abandonCluster() error {
	rp.replace.abandoned.Store(new(rp.storage.voterIDs()))
	return ErrForeign
}

// Replaceable reports whether a node that failed with err should continue as a new node. wasReady
// is true if [Start] had succeeded.
func Replaceable(err error, wasReady bool) bool {
	if _, disk := errors.AsType[*DiskError](err); disk { // a new store would be on the same disk
		return false
	}
	if wasReady { // an operator who removes a running node does not want it back
		return errors.Is(err, ErrForeign)
	}
	return errors.Is(err, ErrForeign) || errors.Is(err, persistence.ErrRemoved) ||
		errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrLost)
}

// recoveryWindow is how long after its start a ready node is still replaced when it learns of a
// recovery. Old members that start together with the survivor may form their quorum first. Later,
// the recovery may be a mistake, and the node exits with its data.
const recoveryWindow = time.Minute

// replacedFile exists if the node has become ready with --replace-node, and has not been started
// without the flag since.
const replacedFile = "replace-node.used"

func (e *env) replacedPath() string { return filepath.Join(e.cfg.DataDir(), replacedFile) }

// markReplaceUsed creates [replacedFile]. A failure is not fatal: a node with a full disk must start.
func (e *env) markReplaceUsed() {
	if err := files.WriteAtomic(e.replacedPath(), nil, 0o600); err != nil {
		e.logs.Main.Warn("cannot record that --replace-node was used; remove the flag", "err", err)
	}
}

// mayBootstrap reports whether this node may start a new cluster. A replaced node may not: if it had
// the last copy of the data, the cluster would serve an empty store.
func (e *env) mayBootstrap() bool { return e.replace == nil || !quorum.HasArchive(e.cfg.DataDir()) }

// checkForeign returns [ErrForeign] if --replace-node was passed to give up this node's data for
// that of a serving cluster. Only the operator knows which of two clusters is wanted, so a flag left
// over from an earlier start does not count.
func (rp *raftPeers) checkForeign() error {
	ms := rp.membership.gossip().Members()
	if rp.replace == nil || ms.Incompatibility(rp.storage.id()) == "" {
		return nil
	}
	for _, m := range ms.All() {
		if !m.Present() || m.State != cluster.Ready || !rp.foreign(m) {
			continue
		}
		if _, err := os.Stat(rp.replacedPath()); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w than %s", rp.abandonCluster(), m.Addr())
		}
		rp.warnFlagUsed.Do(func() {
			rp.logs.Main.Warn("--replace-node is ignored, because this node has already served with it; to discard its data, delete this file", "file", rp.replacedPath())
		})
	}
	return nil
}

// foreign reports whether m is known to hold the data of another cluster than this node.
func (rp *raftPeers) foreign(m *cluster.Member) bool {
	own := rp.membership.gossip().Self().Cluster
	return own != "" && m.Cluster != "" && m.Cluster != own
}
