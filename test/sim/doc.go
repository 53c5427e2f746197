// Package sim runs whole clusters in one process in virtual time, injects faults, and checks the
// guarantees to clients. Its nodes are those of nactor server, with raft, gossip and their files;
// node_test.go has the machine that they run on. Most clients enter just below HTTP and gRPC.
//
// Short scripted scenarios always run; make sim adds the others, and runs with random faults.
// check_test.go has the rules for ephemeral instances, and TestSimHistories checks that durable writes
// are linearizable. -sim.faults, -sim.rules, -sim.plain and -sim.trace narrow a failure down.
package sim
