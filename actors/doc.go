// Package actors wires the actors of a node, and what they need, into [Services].
//
// The actors:
//
//	service      ServiceGrain, one for each service, with its v1 and v2 state
//	upgrade      UpgradeCoordinator, the singleton that collects votes and broadcasts the switch
//	connections  one actor for each client of 2.x
//	push         UDP pushes to clients of 1.x
//
// Around them:
//
//	replica      this node's copy of the registry, which serves queries
//	replication  changes and anti-entropy between the nodes
//	partitions   which services this node owns
//	forward      commands and heartbeats on their way to the owner
//	query        queries that need all nodes
//	actorpb      the messages between nodes
//	clock        the time of a node and of the cluster
//
// docs/architecture.md follows a registration and the switch through them.
package actors
