// Package copies has the life of a copy: an instance that a migration keeps listed on a server until its
// client has moved there. The cutover and the bridge both use it.
//
// When clients move to Nactor, the node ends the copies:
//
//   - [Adopter] replaces a copy with its client's first registration, and keeps the operator's edits (guess.go).
//   - [Of] makes a cutover's copies. An ephemeral one is the publication of a lost connection, as after a
//     restart of all nodes: it ends when its address registers, or after [naming.ConnectionGrace].
//   - [FollowLog] ends a bridge's copies whose clients deregister at a frozen Nacos.
//
// When clients move to Java, a command ends them: [Release], in a rollback and in a hand-over.
//
// Both directions learn of a client that never arrives in the same ways: [Ports] finds a provider that has
// stopped, and [ParseDeregistration] reads Java's log.
package copies
