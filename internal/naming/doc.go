// Package naming is the rulebook of the registry: what a namespace, a service, an
// instance and a view of them are, which commands change them, and what a reader is
// shown. It uses the standard library only and holds no goroutine, no clock and no I/O,
// so every rule can be tested as a function from input to output.
//
// A service is kept by the rules of Nacos 1.x or of 2.0; the cluster decides which. Package
// naming/service has both. They take the same [Command], return the same [Effects] and are
// shown to readers as the same [View].
//
// Ownership, once for all: a value that has been handed to or received from this package
// is immutable. Whoever wants another value makes a copy first.
package naming
