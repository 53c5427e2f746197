// Package webhook sends the events that need attention to HTTP endpoints and chat services.
//
// Once a second, each node passes its events to all live nodes, in the order of their IDs. The first
// that accepts them is the sender: it drops the copies of an event, and merges the rest into one
// message per target and interval. So a provider's rate limit holds for the cluster as a whole, without
// an election, and a node that is lost or has no targets is skipped.
//
// The other nodes use the events too. They remember what was sent, and watch the services that have
// lost their last instance in their own replica, so that any of them can take over.
package webhook
