// Package loadtest provides the load generator and checker for tests that run real clusters: fault
// injection, data model upgrades, rolling upgrades, and the replacement of Java nodes.
//
// A [Load] registers, edits and deregisters instances, sends heartbeats, publishes configs, and
// reads all of it from every node; its [Plan] may add official clients. A [History] records each
// write, read and push, and the test adds the faults that it injects. [Load.Check] derives the
// limits of each write from those, and has package listcheck judge every read. A [Bulk] adds the
// size and the past of a company's registry, and [Load.Audit] compares all of it with every node.
//
// The checker tolerates a busy machine. The deadline for replicating a write is extended by the
// stall time that [Stalled] measures, up to three seconds. The deadline for expiry is extended by
// the full stall time.
package loadtest
