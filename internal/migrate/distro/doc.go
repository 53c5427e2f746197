// Package distro speaks the protocol of Java's Nacos 1.x nodes among each other, as far as a node
// needs it that takes the place of one of them.
//
// While a Java node lives, the Java nodes are the authority for the data of 1.x. Our nodes hold a
// copy of what they say, answer queries from it, and send writes on to them. To Java a node of
// ours is a member that is down: it gets all data, and is responsible for nothing
// ([Refusal]).
//
//   - [Datums] are what the nodes exchange: the ephemeral instances of services, whole lists.
//   - [Ring] says which Java node is responsible for a service.
//   - [Client] and [Node] ask a Java node for its members, its data and its raft groups, and send
//     it data.
//   - [Mirror] is the copy of everything that the Java nodes say, in the types of package naming.
//   - [Follower] keeps it up to date: it takes what Java nodes send, and asks for what is missing.
//   - [DatumsOf] answers a Java node that comes back and loads everything from us.
//
// Nodes of Nacos 2.0 speak the same protocol for as long as they serve by the logic of 1.x. Once they
// have switched to that of 2.0 they send nothing by it, and cannot be followed.
package distro
