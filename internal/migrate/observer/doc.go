// Package observer runs a Nactor node in a mixed cluster with Java nodes of Nacos 1.x.
//
// One side leads: it is the source of truth for naming data. While the Java nodes lead, they apply
// all writes, check health and expire instances. Nactor nodes mirror their data, serve queries, and
// forward writes to a Java node. When the last Java node stops, all Nactor nodes take the lead
// immediately and together.
//
//   - [mixed.Lead] records which side leads. It is kept in the store, so that all Nactor nodes agree.
//   - [Observer.ShouldBootstrap] picks the one Nactor node that bootstraps the store while the
//     other members are Java nodes.
//   - [Observer.FresherNodes] says when this node's copy is too stale to serve.
//   - [Observer.Reconcile] makes the registry equal to the Java nodes while those lead, and
//     [Observer.SetLead] makes them equal to the registry before they lead again.
package observer
