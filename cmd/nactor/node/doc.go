// Package node assembles a server from its components, for the server command and for tests.
// node.go defines the order in which they start and stop. Each component is in the file of the same
// name.
package node
