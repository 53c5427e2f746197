// Package protocol versions the messages between nodes, so that nodes of two releases form one
// cluster during a rolling upgrade. Each node advertises the versions it supports, and all use the
// newest common one. Negotiation is a pure function of what the live nodes advertise.
//
// # Version history
//
//	1-8  no longer supported
//	9    0.9.0 and 0.10.0
//
// # Adding or changing a message
//
// A new field needs no new version if a node that ignores it still behaves correctly. Neither does
// a query that may go unanswered, since nodes drop unknown messages. For any other change:
//
//   - Use the newest version above if it is unreleased. Otherwise add one and raise the second
//     number of [spoken]. Describe the change in the history.
//   - An older node may join at any time, so check [nactor/cluster.Member.Protocols] on every send. Send
//     the new message only while each node that it concerns supports that version; otherwise send the old message.
//   - Accept both messages, whatever the negotiated version is.
//   - Retry until acknowledged, as with all messages: one sent to a node that has just been
//     downgraded is lost. Build the message again for each retry.
//
// Once no supported release needs the old message, remove it and raise the first number of
// [spoken] and [OldestRelease]. [Negotiate] must not change: nodes of all releases have to agree on
// which of them are excluded.
//
// The package imports nothing from this module.
package protocol

import (
	"fmt"
	"maps"
	"slices"
)

// spoken is the range of versions that this binary supports. Tests simulate a later release by
// overriding it: go build -ldflags '-X nactor/cluster/protocol.spoken=10-11'.
var spoken = "9-9"

// OldestRelease is the oldest release that has a version in common with this binary.
const OldestRelease = "0.9.0"

// Supported returns the versions that this binary supports.
func Supported() Range { return Parse(spoken) }

// Range is an inclusive range of protocol versions. The zero Range is empty.
type Range struct{ First, Last int }

// Parse parses the range that a node advertises. Invalid input yields the empty Range.
func Parse(text string) Range {
	if text == "" {
		return Range{1, 1} // version 1 was not advertised
	}
	var r Range
	if n, err := fmt.Sscanf(text, "%d-%d", &r.First, &r.Last); n != 2 || err != nil || r.First < 1 || r.Last < r.First {
		return Range{}
	}
	return r
}

// String is the inverse of [Parse].
func (r Range) String() string { return fmt.Sprintf("%d-%d", r.First, r.Last) }

// Has reports whether the range includes version.
func (r Range) Has(version int) bool { return r.First <= version && version <= r.Last && version > 0 }

// Obsolete reports whether the range is that of a release before [OldestRelease].
func (r Range) Obsolete() bool { return r.Last > 0 && r.Last < Supported().First }

// Overlaps reports whether two ranges have a version in common.
func (r Range) Overlaps(o Range) bool {
	return r.Has(max(r.First, o.First)) && o.Has(max(r.First, o.First))
}

// Node is what a live node advertises.
type Node struct {
	Protocols Range
	Serving   bool // false while it is joining
}

// Negotiate returns the version that the live nodes use, or 0 if there are none. It picks the
// version that the most serving nodes support. Ties go to the version that the most joining nodes
// support, and then to the newest. A joining node can therefore lower the version, but cannot
// exclude a serving node.
//
// incompatible has an entry for each node that does not support the version. Its value is a node
// that supports the version and has none in common with the key.
func Negotiate(nodes map[string]Node) (version int, incompatible map[string]string) {
	bestScore := 0
	for _, n := range nodes {
		v, score := n.Protocols.Last, 0 // the best version is the newest of some node, so only those are scored
		for _, o := range nodes {
			switch {
			case !o.Protocols.Has(v):
			case o.Serving:
				score += len(nodes) // outweighs all joining nodes
			default:
				score++
			}
		}
		if score > bestScore || score == bestScore && v > version {
			version, bestScore = v, score
		}
	}
	names := slices.Sorted(maps.Keys(nodes))
	for _, name := range names {
		n := nodes[name]
		if n.Protocols.Has(version) {
			continue
		}
		for _, other := range names {
			if o := nodes[other]; o.Protocols.Has(version) && !o.Protocols.Overlaps(n.Protocols) {
				if incompatible == nil {
					incompatible = map[string]string{}
				}
				incompatible[name] = other
				break
			}
		}
	}
	return version, incompatible
}
