package nodestate

// Stall says why a node's replica of the raft store makes no progress.
type Stall uint8

// The values of Stall.
const (
	NoStall       Stall = iota
	Full                // it has all changes, but its disk is full or its data was deleted
	FullAndBehind       // it has rejected changes for that reason
	SlowDisk            // its disk hangs, or takes a second for each write
	Behind              // it does not apply the changes that other nodes have
	NoLeader            // it has no contact with the raft leader, or has not caught up since
)

// MayLackChanges reports whether the replica may lack changes that other nodes have.
func (s Stall) MayLackChanges() bool { return s > Full }

// BetterThan reports whether s is the lesser problem: missing changes is worse than rejecting writes.
func (s Stall) BetterThan(o Stall) bool { return min(s, FullAndBehind) < min(o, FullAndBehind) }
