package nodestate

// Stall says why a node's replica of the raft store makes no progress.
type Stall uint8

// The values of Stall.
const (
	NoStall       Stall = iota
	Full                // it has all changes, but its disk is full or its data was deleted
	SlowDisk            // its disk hangs, or takes a second for each write
	FullAndBehind       // it has rejected changes because it is Full
	Behind              // it does not apply the changes that other nodes have
	NoLeader            // it has no contact with the raft leader, or has not caught up since
)

// QuorumAdvice ends the messages of a node that lacks a quorum. It cannot tell lost nodes from a
// partition, in which a recovery would split the cluster.
const QuorumAdvice = "To regain a quorum, start the stopped nodes or repair the network to them. " +
	"Only if they are lost permanently, see nactor recover --help"

// MayLackChanges reports whether the replica may lack changes that other nodes have.
func (s Stall) MayLackChanges() bool { return s > Full }

// BetterThan reports whether s is the lesser problem: rejecting writes is better than being
// slow, and that is better than missing changes.
func (s Stall) BetterThan(o Stall) bool { return min(s, FullAndBehind) < min(o, FullAndBehind) }
