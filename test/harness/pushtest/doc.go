// Package pushtest checks what the subscribers and the nodes of a real cluster show of the
// instances of official clients. A [Run] records what its providers request, every push to its
// subscribers, and the lists of every ready node. [Run.Finish] has package listcheck
// judge them, and waits until every subscriber has the current list.
//
// Every rule applies until the test declares an exception: [Provider.MayLinger], [Run.Delay] or
// [Run.Partition]. Bounds are extended by machine stalls, as in package loadtest.
package pushtest
