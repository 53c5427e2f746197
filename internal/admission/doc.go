// Package admission decides which work a node takes on, for HTTP and gRPC alike. Its limits follow from the
// node's resources, and none applies while those suffice.
//
// # CPU
//
// Go's scheduler has no priorities: with thousands of busy clients, raft and gossip would wait behind all of
// them at every step. So when the scheduler falls behind, requests wait in a fair queue instead, and are
// released a few at a time, each batch after everything else that was ready has run (yield_unix.go). Traffic
// between nodes never enters the queue. Writes also wait for other nodes and for disks, so their number in
// flight is limited while their latency grows with it (class.go).
//
// # Memory
//
// As the memory in use approaches the limit, the node rejects what is new, first from the addresses that hold
// most (memory.go). Large requests share what is left (budget.go).
//
// Clients that lose their node all move to the next one in their list, and stay. So nodes exchange reports, and
// one that is fuller than another sheds clients, and meanwhile admits what that one would (cluster.go).
package admission
