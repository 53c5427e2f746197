// Package replica is this node's copy of the registry, the type [Views]. It has all services,
// whichever node owns them, and the local subscribers to them. It serves queries without contacting
// another node.
//
//   - merge.go merges ephemeral instances from other nodes and from local grains, by
//     last-writer-wins. exceptions.go has the three exceptions.
//   - publications.go does that for the publications of connections, and leases.go ends those of
//     lost nodes.
//   - reset.go discards what is too stale to merge.
//   - durable.go applies what the store has committed.
//   - health.go combines the stored and the replicated health of persistent instances.
//   - names.go and hosts.go index the services by name and by client.
//   - partition.go exports checksums and contents for anti-entropy.
package replica
