// Package access applies the rules of package auth to requests: it authenticates callers, throttles
// password guessing, issues tokens and writes the audit log. The HTTP and gRPC servers of a node
// share one [Control].
package access
