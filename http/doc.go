// Package http is a node's HTTP server, built on fasthttp. It serves Nacos's v1, v2 and v3 APIs for
// service discovery, configs, accounts and cluster operations, and also the web console, the
// metrics and the routes that Java nodes call in a mixed cluster.
//
// It is a transport layer: a handler parses a request, checks permissions, calls a dependency in
// [Config], and renders the response as Nacos does. The rules are in those dependencies.
// testdata/routes.txt lists all routes with their permissions.
//
// Anything that outlives a request is copied out of it first, because fasthttp reuses its buffers.
// No *fasthttp.RequestCtx leaves this package, not even as a context.
//
// The path prefixes /v1, /v2 and /v3 are API versions. They are unrelated to V1 and V2 of package
// naming, the data models in which a service may be stored.
//
// The prefix of a file is its subject. A request passes through the first four in this order:
//
//	server    settings, ports and the context path
//	conn      connections, and reading requests from them
//	routes    what routes and operations are; the routes that are rejected
//	request   the pipeline around a handler: admission, parameters, responses, errors, audit
//	auth      authentication, authorization and accounts
//	naming    services and instances
//	configs   configs and their rollouts
//	mcp       the MCP registry
//	cluster   members, and the connections of 2.x clients
//	upgrade   the upgrade from 1.X, and both data models
//	actors    the inspection of actors
//	health    liveness and readiness
//	migrate   the bridge, and Java nodes in a mixed cluster
//	console   the web console and its endpoints
//	monitor   metrics, profiles, log levels, events and webhooks
//	v1        the list of the route tables
//	v2, v3    what differs in those API versions
//
// # Operations
//
// A file with handlers starts with their operations and v1 routes. An operation is declared once,
// with its area, access level and traits, such as a higher body limit. An API version is a table
// that binds operations to paths, plus its parameter names and envelope. The pipeline in
// request_serve.go decides by the operation and never by the path, so a new route cannot miss a
// check that its siblings get.
//
// Config routes have several operations (variant). Nacos serves up to six under one method and
// path, selected by a parameter: a list, an archive, a beta release. Each declares the configs that
// need a permission. Results are checked again, since an ID or a history entry may refer to any
// config.
//
// The v3 API reuses the v1 operations (v3.go), with by where its response differs. It is hidden as
// a whole from a 1.X node and while Java nodes lead, because programs probe one route and then rely
// on all others.
//
// # Parsing and errors
//
// Parameter errors are deferred. A handler reads all its parameters and checks r.err once, before
// it acts. The first error wins and parameters are read in Nacos's order, so a request with two
// errors gets Nacos's message. An error result on each of some hundred reads would obscure that
// order, and one forgotten check would let a bad request through.
//
// A string that aliases a buffer of fasthttp or fastjson passes every test and is corrupted under
// load. Tests overwrite the buffers after the handler and check what the registry received.
//
// A heartbeat rarely takes two commands. Clients send the whole instance with each heartbeat,
// nearly always for a registered one. The handler validates all of the JSON, sends a light command,
// and builds the instance only if the result is "unknown". It first checks its replica for the
// service, so the burst of heartbeats after a restart costs one command each.
//
// JSON is parsed, then validated. fastjson's parser limits the depth but accepts NaN, 080 and raw
// control characters; its validator is strict but recurses without limit. In this order each covers
// for the other. BenchmarkBeatJSON shows the cost.
//
// Errors are mapped in one place. Nacos picks the status by exception class, differently in its
// tests and its packaged server. request_errors.go is the only such table.
//
// Rejected: fasthttp's FormValue, which searches each source on every call and skips forms that
// Nacos reads; and an interface per endpoint with generated binding, which would still need both
// ways of reading each parameter (Nacos's helpers and Spring's).
//
// # Access
//
// Paths are matched verbatim, before decoding or resolving .., so there is no second interpretation
// of a path that a permission check could miss. As in Nacos, one trailing slash is accepted.
//
// Authorization runs late (auth_access.go): after routing and parsing, with the same functions that
// the handler uses. Nacos's filter has its own route table and parameter parsing, and each mismatch
// has been a bypass. The default access level is administrators only.
//
// Lists are filtered too. The permission on a list decides whether it may be requested; the
// permissions on its services decide what it contains.
//
// UDP push addresses are checked. Nacos pushes to any clientIP, so a hundred bytes can direct up to
// 64 KiB per change at anyone. Here the address must be plausible for the connection
// (DefaultPushAllowed). Other clients poll, as all clients do anyway.
//
// # Emulation
//
// This package knows which Nacos it emulates. The registry decides which data model serves, but
// Nacos's messages and formats differ while v1 does, and again in 1.4.2. naming_compat_1x.go picks
// one of the three formats and naming/wire renders it. Differences in behavior (a heartbeat is for
// a cluster, a write replaces the record) are in internal/naming/fsm.
//
// Golden values are scenario files, not Go tables. A response depends on earlier requests, and is
// easiest to compare with Nacos in wire form. One flag regenerates the files in testdata; tests
// check that no route, required parameter or source citation is missing.
//
// # Load
//
// Large bodies are admitted before they are read, as if every client sent Expect: 100-continue. The
// server adds that header, so fasthttp calls back before it allocates a buffer, and the connection
// drops fasthttp's interim response. A request that is too large, exceeds the request budget or has
// an invalid token therefore costs nothing. The rest of the body is drained after the response, or
// a client that is still sending would see only a broken connection.
//
// A small request can read or write much. A handler that collects such items reserves each of them
// (request_memory.go), and decodes lists with package jsonlimit.
//
// Overload is rejected with 503 (request_admission.go). On 429, the Java client would repeat a long
// poll without a pause. A request waits for its turn once its user is known. One that fails before
// that waits before its response instead, so that a loop of bad requests is paced too.
//
// A long poll blocks its goroutine. fasthttp has one per connection anyway, so a long poll costs no
// more than an open connection, and the limits on connections bound their number. It waits in a
// read, so a client that hangs up stops being a listener at once (conn_hangup.go).
//
// # Console
//
// The console has no build step: make run needs only Go, and console/ui is what runs in the
// browser. Preact preserves focus, selection and input while pages re-render every few seconds;
// make bundles rebuilds the vendored CodeMirror and uPlot.
package http
