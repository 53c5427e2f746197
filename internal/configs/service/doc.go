// Package service serves configurations on a node: it answers from the node's own copy, carries
// out changes, and tells listeners of those that any node has made.
//
// [Service] knows the summary of everything that is published; texts are read from the store when
// they are asked for. A change is shown here before it is acknowledged, and within moments on the
// other nodes, whose stores tell of it.
package service
