// Package service has [ServiceGrain], the actor of one service, and the [Host] through which a node
// reaches its grains.
//
//	grain.go       the actor: its state, its messages, when it passivates. Start here.
//	execute.go     one command against the state machine
//	commit.go      durable writes, which the store decides
//	publish.go     changes go to readers, to other nodes, then to callers
//	activation.go  the cluster kind, the identity lookup, spawning
//	directory.go   one entry for each service on this node, active or passivated
//	reminders.go   timers that outlast passivation
//	supervisor.go  restart after a panic
//	mailbox.go     a mailbox that runs the actor on the sender's goroutine
//	beat.go        heartbeats, which need no activation
//	move.go        a partition comes to this node, or leaves it
//	layout.go      the switch between the data models, and reads of either
//	repair.go      an operator's writes to the data model that does not serve
//	inspect.go     the list of actors and their details; rate.go finds the busy ones
//
// # Design
//
// A grain publishes before it responds. It merges a change into the replica first, so clients read
// their own writes, and queries never wait for a grain.
//
// Pending commands are published as one batch. A view is a list of pointers that is copied on each
// change. The grain knows how many callers are waiting, and under load builds one view for all of
// them. A single caller is never delayed.
//
// Durable commands wait for the commit in flight. Pipelining them would mean rolling back a chain
// of commands when the store rejects a write. Commands that arrive meanwhile form the next commit.
// Heartbeats and ephemeral instances do not wait.
//
// Idle grains passivate (ADR 13). A passivated service keeps only a directory entry with a
// checkpoint and a reminder. The reminders of a shard share one timer.
//
// Replicas end the publications of a lost node, not the grain (ADR 7). That is a lease running out,
// which each node sees for itself. The grain reloads, as after any merge.
//
// The directory entry counts pending messages. A grain may passivate or stop only when no message
// is in its mailbox or about to be sent. One atomic counter decides that, and whether the service
// is overloaded.
//
// The supervisor always restarts. Proto.Actor's built-in strategies stop an actor that fails often,
// and its instances would then never expire.
//
// Local calls bypass cluster.Request. It costs twice as much, and retries commands by itself. The
// partition table says which services this node owns. Commands find a grain in the directory by
// key; the cluster's IdentityLookup uses the same directory.
//
// Service grains have a custom mailbox. Proto.Actor's starts a goroutine for each burst of
// messages, which costs a command two goroutine switches. Ours runs the actor on the sender's
// goroutine, unless it is running already. That is safe because Receive never blocks, and a sender
// processes at most 64 queued messages before another goroutine takes over.
package service
