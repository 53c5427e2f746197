// Package grpc serves Nacos 2.x clients: gRPC on server.port+1000, with JSON bodies in protobuf
// payloads and one bidirectional stream per client for pushes. It is only a protocol layer:
// registrations and subscriptions go to a [naming.Connection], and queries are served from a
// [naming.Reader].
//
//	server.go     the gRPC server, adding and removing clients, shutdown
//	monitor.go    liveness checks and reconnect requests
//	limits.go     connection limits
//	rebalance.go  shedding clients, and making them repeat rejected requests
//	clients.go    listing and rebalancing clients, for operators
//	transport.go  a TCP connection and the client registered on it
//	inbound.go    memory accounting for partially received messages
//	acceptor.go   request dispatch and rejection
//	access.go     authentication and authorization
//	request.go    JSON requests; response.go has the responses
//	gzip.go       compressed lists
//	lenient.go    JSON scalars of the wrong type
//	naming.go     naming request handlers
//	configs.go    config request handlers
//	mcp.go        MCP registry request handlers
//	watch.go      fuzzy watch: requests and pushes
//	watchable.go  fuzzy watch: patterns, and what differs between configs and services
//	push.go       per-client push loop
//	pushqueue.go  push scheduling
//
// # Connections and requests
//
// One connection is one client. The client ID belongs to the TCP connection, which carries both the
// stream and the unary requests. gRPC does not expose the connection, so its remote address carries
// a pointer to it (transport.go). An unresponsive client is ejected by closing it.
//
// Requests are checked in Nacos's order (acceptor.go), because SDKs act on the error codes: on 300
// they wait, on 301 they reconnect, and on any gRPC-level error they reconnect immediately. A
// request may overtake the setup request on the stream, and then waits for it.
//
// # Encoding
//
// Responses are appended by hand (response.go). The instances of a service are encoded once per
// view and filter, and gRPC sends those bytes to every client without a copy per message. So it does
// with the compressed form of a large list (gzip.go).
//
// Registrations are not stored here. A [naming.Connection] holds them and keeps them registered;
// this package only passes on what to register and when the client is gone. A client is removed
// when its stream ends.
//
// # Pushes
//
// Each client has its own sender, a goroutine that runs only while messages are due, so a client
// that does not read blocks no other. A subscription has a dirty flag and at most one
// unacknowledged push. Memory therefore does not grow with the number of changes, and the state is
// read at send time, so it is always the latest. A push that is not acknowledged within 5 s is
// retried 1 s later, for as long as the client is connected.
//
// The first change is pushed immediately and later ones are coalesced: waiting before the first
// push would delay every isolated change just to save work in bursts. The delay grows with the size
// of the last push and the number of subscribers, between 10 ms and the configured push window
// (pushqueue.go). That is the size before compression, because clients still parse every list.
// So a small service hardly lags, and one whose thousands of instances register at
// once is not sent a thousand times. Pending pushes are kept in a heap, because a client may have
// ten thousand subscriptions and all of them may change when a node fails.
//
// Config notifications work the same way: one subscription per config, at most one unacknowledged
// push. Only the config's name is pushed; the client then fetches the content and reports its new
// MD5. Configs have their own queue, because the pushEnabled switch applies only to services.
// Around a reconnect, unchanged configs can be reported too, so that the Java client keeps listening
// to them (confirmations.go).
//
// # Memory
//
// docs/performance.md has the cost of a client. Half of what an idle one keeps in use is the stacks
// of four goroutines: gRPC's reader, writer and keepalive, and the stream handler.
//
// # Overload
//
// A request waits for its turn before it is decoded (admission.go). It is rejected with a response,
// because SDKs reconnect after a gRPC-level error, and the response's type depends on the SDK.
// One that would not retry is asked to reconnect once there is room (rebalance.go). A connection for
// which there is no memory is closed before the handshake.
//
// # Incomplete messages
//
// gRPC grants flow control credit for a whole message as soon as its length is known, and has no
// hook before the message is complete, so one connection could use gigabytes. Each connection
// therefore parses the frames as they are read (inbound.go). If a message does not fit the request
// budget, its length is overwritten with one that is never allowed, and gRPC responds with
// RESOURCE_EXHAUSTED. The connection stays open, because closing it would deregister the client's
// instances.
//
// # Freshness
//
// SDKs ignore a service whose lastRefTime is not newer than that of their cached copy, so for each
// subscription it increases with every response and push.
package grpc
