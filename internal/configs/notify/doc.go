// Package notify notifies the Java nodes that share the database of configs changed on this node.
// They serve configs from their own caches and do not watch the database.
package notify
