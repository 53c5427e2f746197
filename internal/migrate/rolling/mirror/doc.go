// Package mirror keeps a Nactor node's data equal to that of the Java nodes while those lead.
//
//   - [Mirror] is the local copy of the Java nodes' data, in the types of package naming.
//   - [Syncer] keeps it up to date: it applies what the Java nodes push, fetches what differs from
//     their listings, and knows when the mirror is stale.
//   - [Listings] tell a service that was deleted from one that the Java nodes have lost.
//   - [Reconciler] applies the mirror to the registry, and copies configs, users and switches.
//     [Reconciler.FresherNodes] says when this node's copy is too stale to serve.
package mirror
