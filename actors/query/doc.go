// Package query answers what no node knows alone: which actors there are, who is subscribed, which
// services one of the structures has. It asks the other nodes, and answers them.
package query
