// Package rolling replaces a cluster of Nacos 1.4, or of 2.0 in 1.x mode, node by node. Package cutover
// replaces later versions.
//
// It implements nactor upgrade replace ([Replace]) and nactor upgrade return ([Rollback]), which swap a
// Java node for a Nactor node, or back, in the same home and at the same address, while the cluster keeps
// serving. nactor upgrade stop ([Stop]) is the first half of a replacement.
//
//	observer   runs on each Nactor node, finds the Java nodes, and stores which side leads
//	mirror     keeps a Nactor node equal to the Java nodes while those lead
//	javanodes  moves services, raft seats and the lead to Java nodes
//	distro     Java's protocols and data files
//
// Each procedure is a list of steps in its run method. It may be interrupted at any point: the next
// run determines from the home and the cluster where to resume. Package machine manages the local server
// and its installation. The commands are not available on Windows.
package rolling
