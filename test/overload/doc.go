// Package overload gives clusters with CPU and memory limits more work than they can do, and checks that a
// well-behaved application notices nothing. It judges no speed beyond the SDKs' timeouts, but needs a machine
// that can give the nodes their share. The limits are cgroups, so the tests need root.
package overload
