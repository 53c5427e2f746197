// Package rolling implements nactor upgrade replace ([Replace]) and nactor upgrade return
// ([Rollback]), and nactor upgrade stop ([Stop]), which is the first half of a replacement.
// The first two swap a Java node of Nacos for a Nactor node, or back, in the same home and at
// the same address, while the cluster keeps serving.
//
// Each procedure is a list of steps in its run method. It may be interrupted at any point: the next
// run determines from the home and the cluster where to resume. Package javanodes prepares the other
// Java nodes. Package machine manages the local server and its installation, and package javahome
// Java's data files. The commands are not available on Windows.
package rolling
