// Package http serves the HTTP API to Nacos 1.x SDKs, the console, operators and scripts. It
// translates requests into commands of package naming and renders responses as Nacos does. It never
// decides what a command does.
//
// Anything that outlives a request is copied out of it first, because fasthttp reuses its buffers.
// No *fasthttp.RequestCtx leaves this package, not even as a context.
//
// The path prefixes /v1, /v2 and /v3 are API versions. They are unrelated to V1 and V2 of package
// naming, the data models in which a service may be stored.
package http
