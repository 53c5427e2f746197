// Package node assembles a server from its parts, for the server command and for tests. node.go has
// the order in which they start and stop; each part has a file of its name.
package node
