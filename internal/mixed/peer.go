package mixed

import "time"

// Kind classifies what a probe found at a member's address.
type Kind uint8

// Probe results.
const (
	Unresponsive Kind = iota // timeout or unexpected response; a node may be running
	Down                     // connection refused; no node is running
	Java                     // a Java node
	Nactor                   // a Nactor node
)

func (k Kind) String() string {
	return [...]string{"no response", "no node", "a Java node", "a Nactor node"}[k]
}

// Peer is the result of probing a member's address.
type Peer struct {
	Address  string
	Kind     Kind
	LastSeen time.Time // last response of a Java node; zero if none since startup
	UpSince  time.Time // when the Java node began responding
	Starting bool      // unresponsive since it was down
	Filled   bool      // it has its data; one that a rollback adds to others starts without

	// As reported by a Java node:
	Version         string               // empty if not reported
	Members         []string             // its member list; empty if it rejects this node
	Ring            []string             // the members among which it divides the services, sorted
	UnknownVersions []string             // the members whose version it does not know
	RaftGroups      map[string]RaftGroup // by name

	Store StoreState // Nactor nodes only
}

// RaftGroup is a raft group of the Java nodes. Its addresses have the raft port.
type RaftGroup struct {
	Leader  string
	Members []string
	Term    int64
}

// StoreState says whether a node has a store.
type StoreState string

// Store states.
const (
	StoreNone    StoreState = "none"
	StoreClaimed StoreState = "claimed" // about to bootstrap one
	StoreCreated StoreState = "made"    // member of one
)

// AllGone reports whether it is certain that no Java node is running. A node that times out may
// still be serving clients.
func AllGone(peers []Peer) bool {
	for _, peer := range peers {
		if peer.Kind == Java || peer.Kind == Unresponsive {
			return false
		}
	}
	return true
}
