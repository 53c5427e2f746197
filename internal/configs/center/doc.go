// Package center serves configs on a node: it reads from the node's own copy, executes changes,
// and notifies listeners of changes made on any node.
//
// [Service] keeps the summaries of all configs in memory and reads content from the store on
// demand. A change is visible on the local node before it is acknowledged, and on the other nodes
// as soon as their stores report it. A client's write waits for that; see [Service.AwaitPeers].
package center
