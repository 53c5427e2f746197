// Package faults tests faults and upgrades of real clusters: it runs server processes under load,
// breaks or replaces them, and checks that the guarantees to clients hold.
//
// A scenario starts a [cluster], applies the load of package loadtest, injects a fault, waits for
// recovery, and checks every instance list that a node returned against the writes acknowledged
// before it. Measurements are collected in one table, printed at the end of the go test output.
//
// The tests need Linux. Network partitions need root and nft, disk faults need strace. Most tests
// spend their time waiting, so they run in parallel.
//
//	go test -tags ci -parallel 4 ./test/faults                 # a killed owner, replacements, an upgrade and back
//	go test -tags full -parallel 4 -timeout 60m ./test/faults  # everything
//
// Durations whose limit the simulator verifies are only reported. Another limit passes only by the
// measured time. An excess that machine stalls of up to three seconds may explain is inconclusive, and
// is listed among the skipped tests.
//
// TestLinearizable checks the histories of durable writes instead, with package historytest.
//
// TestClients and TestClientsReplace check the instances of official clients, and every push to
// their subscribers, with package pushtest. -clients.binary selects another server.
//
// TestSoak repeats faults under both kinds of load, and checks for leaks. Only make soak runs it.
//
// An [upgrade] is a run in which 1.X nodes (the same binary, started with --as-version) and 2.X
// nodes replace each other. It also counts the cluster's decisions, and compares the two data models
// while writes are suspended.
//
// This package has one pass of each main path, and what needs a real process. The variants, such as
// faults during the upgrade, are in test/sim.
//
// A failed test keeps the home directories of its nodes and logs their location.
package faults
