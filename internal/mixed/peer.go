package mixed

import (
	"slices"
	"time"
)

const (
	// ProbeInterval is the usual time between two rounds of probes.
	ProbeInterval = 500 * time.Millisecond
	// ProbeTimeout limits one round.
	ProbeTimeout = 2 * time.Second
)

// Kind classifies what a probe found at a member's address.
type Kind uint8

// Probe results.
const (
	Unresponsive Kind = iota // timeout or unexpected response; a node may be running
	Down                     // connection refused, or a later Nacos; no member is running
	Java                     // a Java node
	Nactor                   // a Nactor node
)

func (k Kind) String() string {
	return [...]string{"no response", "no node", "a Java node", "a Nactor node"}[k]
}

// Peer is the result of probing a member's address.
type Peer struct {
	Address   string
	Kind      Kind
	LastSeen  time.Time // last response of a Java node; zero if none since startup
	UpSince   time.Time // when the Java node began responding
	Starting  bool      // unresponsive since it was down
	Restarted bool      // a Java node has responded for the first time since it was down
	Filled    bool      // it has its data; one that a rollback adds to others starts without

	// As reported by a Java node:
	Version         string               // empty if not reported
	Members         []string             // its member list; empty if it rejects this node
	Ring            []string             // the members among which it divides the services, sorted
	UnknownVersions []string             // the members whose version it does not know
	RaftGroups      map[string]RaftGroup // by name

	Store      StoreState // Nactor nodes only
	LaterNacos string     // its version, if that is why the member is Down
}

// MayRunJava reports whether a Java node may be running. One that times out may still serve clients.
func (p Peer) MayRunJava() bool { return p.Kind == Java || p.Kind == Unresponsive }

// StalledJava reports whether a Java node has stopped responding, without a sign that it has exited.
func (p Peer) StalledJava() bool {
	return p.Kind == Unresponsive && !p.Starting && !p.LastSeen.IsZero()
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

// MergeProbes completes the results of a round of probes with what was known before.
func MergeProbes(before, probed []Peer) []Peer {
	peers := slices.Clone(probed)
	for i, peer := range probed {
		for _, old := range before {
			if old.Address == peer.Address {
				peers[i] = merge(old, peer)
			}
		}
	}
	return peers
}

func merge(old, peer Peer) Peer {
	// An unresponsive node may never have stopped, but a starting one is unresponsive too.
	hadStopped := old.Kind == Down || old.Starting
	peer.Starting = hadStopped && peer.Kind == Unresponsive
	peer.Restarted = hadStopped && peer.Kind == Java
	if peer.Kind == Unresponsive || peer.Kind == Down {
		peer.LastSeen = old.LastSeen
	}
	stillUp := peer.Kind != Down && !hadStopped && !old.UpSince.IsZero()
	if stillUp {
		peer.UpSince = old.UpSince
		peer.Filled = peer.Filled || old.Filled
	}
	if peer.Version == "" { // a Java node forgets its own version when its member list changes
		peer.Version = old.Version
	}
	return peer
}

// AllGone reports whether it is certain that no Java node is running.
func AllGone(peers []Peer) bool { return !slices.ContainsFunc(peers, Peer.MayRunJava) }

// allReplaced reports whether Nactor runs at every member's address.
func allReplaced(peers []Peer) bool {
	return !slices.ContainsFunc(peers, func(p Peer) bool { return p.Kind != Nactor })
}

func javaNodes(peers []Peer) (addresses []string) {
	for _, peer := range peers {
		if peer.Kind == Java {
			addresses = append(addresses, peer.Address)
		}
	}
	return addresses
}

// javaSeenSince returns the addresses at which a Java node has responded after a time.
func javaSeenSince(peers []Peer, since time.Time) (addresses []string) {
	for _, peer := range peers {
		if peer.LastSeen.After(since) {
			addresses = append(addresses, peer.Address)
		}
	}
	return addresses
}

// lastJavaNodes returns the Java nodes that responded in the last round in which any did.
func lastJavaNodes(peers []Peer) []string {
	var last time.Time
	for _, peer := range peers {
		if peer.LastSeen.After(last) {
			last = peer.LastSeen
		}
	}
	if last.IsZero() {
		return nil
	}
	return javaSeenSince(peers, last.Add(-ProbeInterval))
}

// notReplaced returns the addresses at which no Nactor node runs.
func notReplaced(peers []Peer, addresses []string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(address string) bool {
		return !slices.ContainsFunc(peers, func(peer Peer) bool { return peer.Address == address })
	})
}
