// Package cluster provides membership and grain placement. It connects serf's gossip to
// Proto.Actor: a ClusterProvider announces only the local node to the framework, and an
// IdentityLookup activates the grains that this node owns. It has no service discovery logic.
//
// A standalone node is a single-node cluster: it runs the same code, but exposes no port to other
// nodes.
package cluster
