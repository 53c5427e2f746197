// Package guard authenticates and validates traffic on the ports between nodes. Anyone with access
// to them can move instances, stop actors and depose a raft leader, so only cluster members may
// connect. Their messages are validated first, because the libraries behind the ports trust their
// input.
//
// Peers authenticate with one shared secret, the cluster key. Every node derives from it the same
// certificate for mutual TLS, and the gossip encryption key. Without a key the ports use plain TCP
// and accept only loopback peers.
//
//   - [Key] is the secret; [CheckKey] checks whether the members need one.
//   - [ActorPort] provides the options of Proto.Actor's remote.
//   - [Listener], [Dial] and [Stream] carry all other traffic, mainly raft.
//
// Rejections are counted by reason and logged at most once a minute.
package guard
