// Package system contains end-to-end tests. They run real server processes on loopback, under load
// and with injected faults, and check them from outside.
package system
