package quorum

import (
	"fmt"
	"sync/atomic"

	"nactor/persistence/machine"
)

// Installing a snapshot takes room for its file, and for the database that is built from it. That is one
// to two times as large, depending on how the records fit into pages. So a follower tries with the least,
// gives up before the disk is full, and then waits for more.
const (
	bestFactor  = 2
	worstFactor = 3
)

// shortage is the state of a follower that is short of space for a snapshot.
type shortage struct {
	failures atomic.Int64 // restores that have run out of space since the last one that did not
	need     atomic.Int64 // the free bytes that operators are asked for, or 0
}

// makeRoomToInstall fails unless the disk has room to install a snapshot of a size.
func (r *Store) makeRoomToInstall(size int64) error {
	need := bestFactor*size + r.shortage.failures.Load()*size/4
	required, err := r.makeRoom(need)
	if err != nil { // ask for the worst case, so that a volume is enlarged only once
		required += max(worstFactor*size-need, 0)
	}
	r.shortage.need.Store(required)
	return err
}

// makeRoom deletes the spare snapshots if need bytes fit only without them. If it fails, it returns
// how many bytes must be free.
func (r *Store) makeRoom(need int64) (required int64, err error) {
	if r.checkSpace(need) == nil {
		return 0, nil
	}
	spare, size := spareSnapshots(machine.StoredSnapshots(r.opt.Dir))
	if err := r.checkSpace(need - size); err != nil {
		return max(need-size, 0) + r.opt.MinFree, err
	}
	for _, s := range spare {
		r.removeSnapshot(s)
	}
	if err := r.checkSpace(need); err != nil {
		return need + r.opt.MinFree, err
	}
	return 0, nil
}

// spareSnapshots returns all but the newest, and their size. The database can replace a damaged one too.
func spareSnapshots(all []machine.StoredSnapshot) (spare []machine.StoredSnapshot, size int64) {
	spare = all[min(1, len(all)):]
	for _, s := range spare {
		size += s.Size
	}
	return spare, size
}

func (r *Store) removeSnapshot(s machine.StoredSnapshot) {
	r.opt.Logger.Warn("deleting a snapshot for lack of disk space", "snapshot", s.ID)
	if err := s.Remove(); err != nil {
		r.opt.Logger.Warn("cannot delete the snapshot", "snapshot", s.ID, "err", err)
	}
}

// abandonInstall deletes the snapshot that there was no room to restore. The leader sends it again.
func (r *Store) abandonInstall(applied uint64) {
	r.shortage.failures.Add(1)
	for _, s := range machine.StoredSnapshots(r.opt.Dir) {
		if s.Index > applied {
			r.removeSnapshot(s)
		}
	}
}

// SpaceProblem says how much disk space this node needs to catch up, or is "" if it lacks none.
func (r *Store) SpaceProblem() string {
	need := r.shortage.need.Load()
	if need == 0 || r.hasApplied(r.latestIndex()) { // another leader may have sent entries instead
		return ""
	}
	return fmt.Sprintf("the store needs up to %d MiB of free disk space to catch up with its leader: free up space, or enlarge the volume", need>>20+1)
}

// CatchUpSpace estimates the most free space that the member in a data directory would need to catch up
// after an outage. It is 0 before its first snapshot.
func CatchUpSpace(dir string) int64 {
	all := machine.StoredSnapshots(dir)
	if len(all) == 0 {
		return 0
	}
	_, spare := spareSnapshots(all)
	return max(worstFactor*all[0].Size-spare, 0)
}
