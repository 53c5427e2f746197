// Package pushtest checks what the subscribers and the nodes of a real cluster show of the
// instances of official clients. A [Run] records what its providers request, every push to its
// subscribers, and the lists of every ready node. [Run.Finish] checks them against three rules:
//
//   - R1: an instance whose client is connected or sends heartbeats is never missing or unhealthy.
//     During a partition that holds within each side. Once it has healed, a node does not lose an
//     instance that it lists.
//   - R2: the instances of a client that has died or deregistered are gone within a bound, and never
//     return.
//   - R3: a push or list shows exactly one state that the client requested, and no outdated one.
//     Every subscriber ends with the current list.
//
// Every rule applies until the test declares an exception: [Provider.MayLinger], [Run.Delay] or
// [Run.Partition]. Bounds are extended by machine stalls, as in package loadtest.
package pushtest
