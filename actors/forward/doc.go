// Package forward routes commands and heartbeats from the node that received them to the owner of
// their service.
//
// The heartbeat of a listed instance gets an immediate response, and reaches the owner in a batch.
// A command gets its response once the owner has executed it and this node has the resulting
// changes.
package forward
