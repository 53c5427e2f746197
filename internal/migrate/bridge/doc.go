// Package bridge keeps this cluster (local) and another Nacos or Nactor (remote) in sync while
// applications migrate from one to the other. An operator starts it. Its settings are a document in
// the store, so it survives the failure of any node.
//
//	services     sync rules for services
//	merge        sync rules for durable objects
//	nacos        client of the remote
//	fence        the command that stops the remote's writes at the end of a takeover
//	handover     the command that moves all clients to the remote
//
// A local instance that the bridge registers on the remote is a copy. A remote instance that it
// registers locally is a mirrored instance. Two nodes at a time register the copies, so that none
// disappears when one node dies. One of the two, the leader, also mirrors the remote's instances
// and syncs the durable objects: namespaces, configs and persistent instances. For those,
// compare.go reads both sides, syncer.go schedules, and reconcile.go writes. offline.go syncs the
// offline state of ephemeral instances, and drains.go keeps it when they move. takeover.go,
// registrations.go and stopped.go serve a takeover.
//
// Imports: the first three subpackages, copies, configs, backup/server, naming.
package bridge
