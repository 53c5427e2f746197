// Package api tests the HTTP API of real servers: the examples in the upgrade specification, a
// table of all endpoints, and the replication of each kind of write. Official clients are tested in
// package conformance.
package api
