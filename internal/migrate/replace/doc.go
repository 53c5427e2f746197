// Package replace has the procedures of nactor upgrade replace ([Replace]) and nactor upgrade
// return ([Rollback]): a Java node of Nacos and a node of Nactor take turns in one home, at one
// address, while the cluster serves.
//
// Each procedure is a list of steps in its run method. It may be interrupted at any point: the
// next run finds out from the home and the cluster how far the last one got. Package handover
// prepares the other Java nodes, and package javahome knows the files and the process of this one.
// Like javahome, this package does not build on Windows.
package replace
