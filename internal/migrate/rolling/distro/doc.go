// Package distro implements the part of Distro, the replication protocol of Nacos 1.x, that a
// Nactor node needs to replace a Java node in a running cluster.
//
// As long as a Java node is running, the Java nodes are the source of truth for 1.x data. Nactor
// nodes mirror that data, serve queries from the mirror, and forward writes to the Java nodes. To
// Java, a Nactor node is a member that is down: it receives all data but owns no services
// ([ReportRejection]).
//
//   - [Datums] are the unit of replication: complete lists of each service's ephemeral instances.
//   - [Ring] maps a service to the Java node that owns it (is "responsible" for it, in Nacos's
//     code).
//   - [Client] and [Node] query a Java node for its members, data and raft groups, and send it
//     data.
//   - [Witness] gives a Java node the raft quorum that it lacks among Nactor nodes.
//   - [PrepareHome] writes the data with which a Java node starts again: its files, and a [Snapshot].
//   - [DatumsOf] builds the snapshot that a restarted Java node loads from a Nactor node.
//
// Nacos 2.0 nodes use the same protocol while they run the 1.x logic. After they switch to the 2.0
// logic they stop using it and cannot be mirrored.
package distro
