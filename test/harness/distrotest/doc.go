// Package distrotest simulates Java nodes of Nacos 1.4.2, so that mixed clusters can be tested
// without Java. Each [Node] is a server on its own loopback address, and talks to other nodes,
// including Nactor nodes, only over HTTP. Persistent data is in a [Raft] group that the simulated
// nodes share in memory.
//
// The nodes reproduce the quirks of real ones that matter in a mixed cluster:
//
//   - A member that responds to a report with an error becomes SUSPICIOUS and still owns its
//     services. It is DOWN after the fourth consecutive error, or immediately after "connection
//     refused".
//   - The new owner of a service knows heartbeats only as of the last change, so it expires
//     instances whose clients are still sending heartbeats.
//   - A request that another server forwards to the wrong node gets a 400.
//   - A node that receives a list keeps its own health state for the instances that it already has.
//   - A node deletes services that are missing from their owner's checksums.
//   - Without a quorum, the raft group responds "ok" to writes but stores nothing.
//   - A POST for a service or an instance must have its parameters in the URL, as since Nacos
//     1.4.4.
//   - A node ignores its raft group until it knows the version of every member, and lists only the
//     entries from then on.
//   - The services that a node loads from its files are in no raft log, so others do not get them.
//   - A node deletes a service that it owns and lists as empty, whatever the other nodes list.
//   - A node that lacks a service acknowledges a deregistration without effect, and resets the
//     service's settings on a registration.
//   - A paused node accepts writes of configs, namespaces and users.
//
// Everything happens much faster than on real nodes; see [Timing]. A test can turn on more
// [Quirks].
package distrotest
