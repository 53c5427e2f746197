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
//	beat.go        heartbeats and queries, which need no activation
//	move.go        a partition comes to this node, or leaves it
//	layout.go      the switch between the data models
//	repair.go      an operator's writes to the data model that does not serve
package service
