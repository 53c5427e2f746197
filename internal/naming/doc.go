// Package naming defines the domain model of service discovery: namespaces, services, instances,
// the views that readers get, and the commands that change them. It uses only the standard library
// and has no goroutines, clock or I/O, so every rule can be tested as a pure function.
//
// A service uses the [DataModel] of Nacos 1.x or of 2.0, as the cluster decides. Package
// naming/service implements both. They take the same [Command], return the same [Effects] and
// produce the same [View].
//
// Any value passed to or returned by this package is immutable. Copy it before changing it.
package naming
