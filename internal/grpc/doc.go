// Package grpc serves Nacos 2.x clients: gRPC on server.port+1000, with JSON bodies in protobuf
// payloads and one bidirectional stream per client for pushes. It is only a protocol layer:
// registrations and subscriptions go to a [naming.Connection], and queries are served from a
// [naming.Reader].
//
//	server.go     the gRPC server, adding and removing clients, shutdown
//	monitor.go    liveness checks and reconnect requests
//	limits.go     connection limits
//	clients.go    listing and rebalancing clients, for operators
//	transport.go  a TCP connection and the client registered on it
//	inbound.go    memory accounting for partially received messages
//	acceptor.go   request dispatch and rejection
//	access.go     authentication and authorization
//	message.go    JSON requests and responses
//	lenient.go    JSON scalars of the wrong type
//	naming.go     naming request handlers
//	configs.go    config request handlers
//	watch.go      fuzzy watch: requests and pushes
//	watchable.go  fuzzy watch: patterns, and what differs between configs and services
//	push.go       per-client push loop
//	pushqueue.go  push scheduling
package grpc
