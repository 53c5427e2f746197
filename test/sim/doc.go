// Package sim runs whole clusters in one process in virtual time, breaks them, and
// checks what clients were promised. Its tests of hand-written scenarios run always;
// make sim runs random faults, a seed each. Most tests replace the store with a ledger;
// TestSimHistories runs the real one, and checks that durable writes are linearizable.
package sim
