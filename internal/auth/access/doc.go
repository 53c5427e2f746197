// Package access puts the rules of package auth to work: it finds out who sends a request,
// slows down who guesses passwords, issues tokens, and writes the audit log. Both fronts, HTTP
// and gRPC, ask the one [Control] of their node.
package access
