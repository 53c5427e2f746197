// Package replica is this node's copy of the registry: all services, whoever owns them, and who of this
// node's clients is subscribed to them. Queries are answered from here, without asking another node.
//
//   - merge.go brings in what other nodes, and the grains of this one, say of ephemeral instances.
//   - durable.go brings in what the store has written.
//   - partition.go tells what is known here, for comparison with other nodes.
package replica
