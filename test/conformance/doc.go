// Package conformance runs official Nacos clients against the real server. The scenarios are here,
// written once for all clients; package clienttest has the clients.
//
//	make conformance                          all clients that this machine can run
//	NACTOR_ADDR=host:port[,…] go test -tags full ./...   against a server or cluster that is already running
package conformance
