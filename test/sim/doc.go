// Package sim runs whole clusters in one process in virtual time, injects faults, and checks the
// guarantees to clients. The hand-written scenarios always run; make sim adds runs with random
// faults, one per seed. Most tests replace the raft store with a fake, the ledger. TestSimHistories
// uses the real store, and checks that durable writes are linearizable. check_test.go has the
// rules for ephemeral instances; -sim.faults, -sim.rules and -sim.plain narrow a failure down.
package sim
