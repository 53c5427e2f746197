// Package javanodes moves services, raft seats and the lead to Java nodes of Nacos 1.x when the
// membership changes, so that clients do not notice it.
//
// Without help, Java nodes lose data in every such change. The new owner of a service has not seen
// its recent heartbeats and deletes live instances ([Cluster.RefreshMoving]). Persistent services
// that only some nodes know are lost with those nodes ([Cluster.RepairAll]). And a cluster whose raft
// groups have no quorum accepts persistent writes and drops them ([Cluster.LeaveRaft]).
//
//   - [Cluster] has the steps. The commands of package rolling call them, after [Preflight].
//   - [Guard] runs on each Nactor node, for changes that no command has prepared.
//   - [Failback] fills the Java nodes and gives them the lead. Every rollback ends there.
//   - [Downgrade] lets Java start in the home of a Nactor node that stops.
package javanodes
