// Package simnet is an in-memory network for tests that run several nodes in one process in virtual
// time (testing/synctest). It carries gossip packets and streams and ordered actor messages, and
// injects faults into them. Killing a host ends all of its goroutines.
package simnet
