// Package bridge makes this registry and another one show the same while applications move from one to the other. An operator
// starts it; what it has to do stands in a document of the store, so that it goes on whichever node lives.
//
//	services  the rules for services
//	texts     the rules for configurations
//	nacos     how the other side is spoken to
//
// Two nodes at a time register there what applications have registered here, so that nothing is missing there when one of them
// dies. One of the two, the leader, also follows what is listed there, registers it here, and compares the configurations.
//
// Imports: its rooms, configs, contents/server, naming.
package bridge
