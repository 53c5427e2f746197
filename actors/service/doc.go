// Package service has the grain of a service: the actor that owns it while its node does. The
// grain carries out one command after the other, judges silence, and publishes what has changed:
// to the node's readers first, then to the other nodes, then to who asked.
//
// [Host] is the way in. Read grain.go for the life of a command, commit.go for what has to be
// written down, sleep.go for how services share actors, and move.go for how a service comes to this node and
// leaves it.
package service
