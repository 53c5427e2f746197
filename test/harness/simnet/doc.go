// Package simnet is an in-memory network for tests that run several nodes in one process in virtual
// time (testing/synctest). It carries TCP, UDP and the ordered messages of Proto.Actor, and injects
// faults into them. Hosts have loopback addresses, so nodes need no cluster key, which saves TLS.
package simnet
