// Package cluster tracks which nodes are alive and which of them owns each service. Serf's gossip
// provides the [Members], and a [Ring] assigns each partition of the services to one of them.
//
// It plugs both into Proto.Actor's cluster: a ClusterProvider announces only the local node to the
// framework, and an IdentityLookup activates the grains that this node owns. It has no service
// discovery logic and replicates no data.
//
// A standalone node is a single-node cluster: it runs the same code, but exposes no port to other
// nodes.
//
// # Why Proto.Actor sees only one member
//
// Its member list permanently blocks the id of every member that disappears, and gossips that block
// list, so a node could never rejoin after a network partition. Our ClusterProvider therefore
// announces only the local node. Serf provides membership, and the ring decides ownership.
//
// # Why partitions
//
// Services are hashed into 1024 partitions, and rendezvous hashing assigns each partition an owner.
// Finding a service's owner is then one array lookup, anti-entropy compares 1024 digests instead of
// all services, and handoff moves one whole partition at a time.
//
// # Why each process has its own serf name
//
// A killed node that restarts under the same name is often not seen until the next push/pull, up to
// 45 s later. With a name that is unique to the process, it is seen at once. The stable node id is
// a tag; if several processes have the same id and address, the latest one wins. At different
// addresses the earliest wins while it is up, because the later one may run on a copy of its home.
// The later one asks for no raft votes, and exits if the conflict lasts 8 s. A copy that cannot
// reach any node by gossip does not notice the original, and can still win an election.
//
// # Why a bootstrap needs promises
//
// Two groups of nodes must not each create a store, and gossip may be late or wrong about who is
// up. So a node gossips a digest of its initial voters, and bootstraps once all of them gossip the
// same. It saves each set first, and with --bootstrap-expect a later set contains the earlier ones
// and a node that it was told to join. The rule and its proof are in
// persistence/voters/bootstrap.go. The price is that a node that dies in the middle must come back,
// or be replaced at its address. Nodes that cannot be reached cannot object: an empty seed and
// enough other empty nodes form a new store if no old member finds them within 3 s.
//
// # Why gossip can share the raft port
//
// Nacos has no gossip port, so its layouts leave no room for one: 8848 + 1002 is the gRPC port of
// 8850. Only TCP collides, so the node keeps its gossip address and its UDP socket, and a tag sends
// streams to its raft port (package gossipport). It still takes the TCP port when that is free,
// because a node that joins tries it first, and releases it when a neighbor asks.
//
// # Failure detectors
//
// Each watches another port, or another failure:
//
//	Detector      Port    Fires when                         Effect                     Code
//	gossip        gossip  probes fail for 2.2 to 4 s         the member is Failed       serf.go
//	refusal       actor   a connection breaks, and the next  the member is Suspect      suspicion.go
//	                      is refused
//	unresponsive  actor   nothing is acknowledged for 2.5 s  the member is Suspect      actors/replication
//	actor link    actor   no data arrives for 1 s            messages take a relay;     actors/mesh
//	                                                         without one, see Cutoff
//	raft link     raft    a request takes 0.5 s, and a       connections take a relay   persistence/transport
//	                      relay connects twice as fast
//
// Only an Alive member is in the ring. Gossip needs more than 10 s on a node that is partitioned
// from all others, because that node first suspects itself. So the next two detectors supplement
// it. They are local to the node, and end once gossip has decided. Two nodes may briefly disagree
// about an owner; the grains on both sides are then merged (package actors/replica). Neither fires
// for a node that another can relay to: with only one link cut, that disagreement would last as long
// as the cut.
//
// Received data is evidence that a link works, however late a probe is: nodes may be short of CPU, and
// a large message takes seconds on a thin link.
//
// # Terms
//
//	remote      a node that is marked as far from the others
//	actor port  where the actors of other nodes connect; Proto.Actor's package remote serves it
//	paused      the process did not run for a while
//	stall       the raft store makes no progress
//	isolated    a node may lack configs and accounts that others have
//	duplicate   another process with this node's id
//
// # Why a shared key instead of certificates
//
// Operators have to distribute only one secret. Every node derives from it the same key pair for
// mutual TLS, and the gossip encryption key; see package guard. Without a secret, nodes communicate
// only over loopback.
package cluster
