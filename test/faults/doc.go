// Package faults tests faults and upgrades of real clusters: it runs server processes
// under load, breaks or replaces them, and checks that every promise made to a client was
// kept.
//
// A scenario starts a [cluster], puts the load of package loadtest on it, causes a fault,
// waits for the recovery, and checks each list that any node showed against what was
// acknowledged before. What was measured is gathered in one table, which ends the output of
// go test.
//
// Network partitions need root and nft, disk faults need strace. Most tests wait, and run in
// parallel.
//
//	go test -short -parallel 4 ./test/faults        # a killed owner, an upgrade and back
//	go test -parallel 4 -timeout 60m ./test/faults  # everything
//
// A busy machine does not fail a time limit. Times whose limit the simulator proves are only
// reported. Other limits are checked after the stalls of the machine, at most three seconds,
// are subtracted.
//
// TestLinearizable checks the histories of durable writes instead, with package historytest.
//
// An [upgrade] is a run in which nodes of 1.X (the same program, started as one) and of 2.X
// replace each other. It also watches each node's mode continuously, counts
// the decisions of the cluster, and compares the two data models when all is quiet. Where a
// node has to fail at one point of the way, its process is built with the tag faultpoints
// and told by NACTOR_FAULT.
//
//	go test -parallel 4 -timeout 60m -run '^TestUpgrade' ./test/faults
//
// A test that fails keeps the homes of its nodes and says where they are.
package faults
