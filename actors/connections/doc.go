// Package connections manages clients with a long-lived connection, such as those of Nacos 2.x. An
// actor for each knows what its client publishes, and keeps that registered despite a dead owner, a
// network partition or a lost request.
package connections
