// Package observer probes the members of a cluster for Java nodes, and applies the rules of package
// mixed to what it finds.
//
//   - [Observer.Run] is the loop: it probes, calls [mixed.Decide], and stores the lead. It also runs
//     the parts that act on the result, which are in the packages mirror and javanodes.
//   - [Observer.SetLead] applies an operator's request.
//   - [Observer.ShouldBootstrap] picks the one Nactor node that bootstraps the store while the
//     other members are Java nodes.
//   - [Node] connects an observer to a server's settings and data.
package observer
