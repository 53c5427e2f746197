package node

import (
	"errors"

	"nactor/cluster/raftpeers"
	"nactor/cmd/nactor/exit"
	"nactor/persistence"
	"nactor/persistence/quorum"
)

// Replaceable reports whether a node with [Options.Replace] that failed with err should continue as
// a new node. wasReady is true if [Start] had succeeded.
func Replaceable(err error, wasReady bool) bool {
	switch {
	case errors.As(err, new(*exit.DiskError)): // a new store would be on the same disk
		return false
	case errors.Is(err, raftpeers.ErrForeign):
		return true
	case wasReady: // an operator who removes a running node does not want it back
		return false
	}
	return errors.Is(err, persistence.ErrRemoved) || errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrLost) ||
		errors.Is(err, quorum.ErrDiverged)
}
