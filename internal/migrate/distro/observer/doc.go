// Package observer is the part of a node of ours among Java nodes of Nacos 1.x.
//
// While Java nodes lead they decide about naming data: they take all writes, judge health and let
// instances expire. Our nodes hold everything, answer queries, and send writes on to a Java node.
// When the last Java node has gone ours lead, at once and all of them together.
//
//   - [Lead] is that decision. The store holds it, so that all our nodes go by the same.
//   - [Observer.First] lets one node of ours make the store, while Java nodes are at the other addresses.
//   - [Plan] says how a service of the registry becomes what the Java nodes hold of it. The owner of
//     the service has that carried out, by the commands that clients use too.
package observer
