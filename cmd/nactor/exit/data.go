package exit

import (
	"errors"

	"nactor/cluster/raftpeers"
	"nactor/cluster/readiness"
	"nactor/persistence"
	"nactor/persistence/quorum"
	"nactor/persistence/recovery"
)

// IsDataError reports whether err means that the data directory is unusable in its current state.
func IsDataError(err error) bool {
	for _, target := range []error{
		persistence.ErrCorrupt,
		persistence.ErrNewer,
		persistence.ErrLost,
		persistence.ErrLocked,
		persistence.ErrMode,
		readiness.ErrCopied,
		raftpeers.ErrForeign,
		persistence.ErrRemoved,
		quorum.ErrDiverged,
		recovery.ErrNoData,
	} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// DiskError reports a failed disk write. The process must exit immediately.
type DiskError struct{ Err error }

func (e *DiskError) Error() string { return e.Err.Error() }

func (e *DiskError) Unwrap() error { return e.Err }
