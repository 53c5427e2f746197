// Package mixed has the state of a mixed cluster: one that has Java nodes of Nacos 1.x, or had them.
//
// One side leads: it is the source of truth for naming data. While the Java nodes lead, they apply
// all writes, check health and expire instances. Nactor nodes mirror their data, serve queries, and
// forward writes to a Java node.
//
//   - [Lead] records which side leads. It is kept in the store, so that all Nactor nodes agree.
//   - [State] holds it, with what the probes have found at each member's address ([Peer]).
//   - [Decide] and [DecideRequest] say when the lead changes; decide.go has all the rules.
//   - [View] says what that means for the other parts of a node.
//
// This package contacts no node. The packages under internal/migrate do.
package mixed
