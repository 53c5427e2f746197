// Package loadtest is the load and the checker of the tests that run real clusters: faults and
// upgrades, rolling upgrades, and the replacement of Java nodes.
//
// A [Load] registers, edits and deregisters instances, sends heartbeats, publishes configs, and
// reads all of it from every node; its [Plan] may add official clients. A [History] records each
// write, read and push, and the test adds what it does to the nodes. [Load.Check] derives from the
// acknowledged writes what each read had to show, and returns the violations.
//
// The checker does not judge the speed of a busy machine: the time that a write has to reach other
// nodes grows with what [Stalled] measures, by at most three seconds. Expiry may be late by the
// stalls.
package loadtest
