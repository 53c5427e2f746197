// Package distrotest simulates Java nodes of Nacos 1.4.2, so that tests of nodes among them need no
// Java. A [Node] is a server on loopback of its own; it speaks to the others, and to nodes of ours,
// over HTTP only. Persistent data is in a [Raft] group that the simulated nodes share in memory.
//
// The nodes have the habits of the real ones that matter to whoever lives with them:
//
//   - A member that answers a report with an error is suspicious, and stays responsible for its
//     services; it is down after the fourth error in a row, or at once after "connection refused".
//   - A node that becomes responsible for a service knows heartbeats only from the last change: it
//     lets instances expire whose clients beat all the time.
//   - A request that another server forwards to the wrong node gets a 400.
//   - A node that has the right list of another does not take over the health in it.
//   - A node deletes services that their owner does not name in its checksums.
//   - Without a majority the raft group answers "ok" to writes and stores nothing.
//   - A POST about a service or an instance must have its values in the address, as from 1.4.4 on.
//   - A node that started while it did not know the version of a member has no persistent services.
//
// Everything happens much faster than with real nodes; [Timing] says how fast.
package distrotest
