// Package node builds the parts of a server, starts them and stops them. It has no rules of its own.
// wire.go lists the parts and the steps that start them; the steps are in wire_*.go.
package node
