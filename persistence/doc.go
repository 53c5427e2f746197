// Package persistence defines the durable store for persistent services and instances, metadata,
// switches, namespaces, configs and a few internal documents. [Store] is the interface. Package
// standalone implements it with one bbolt file; package quorum replicates that file to all members
// of a cluster with raft. ADRs 14 and 15 in docs/adr give the reasons.
//
// # Files
//
// A store is a directory with two files; a cluster member also has a raft log and snapshots. The
// directory and the databases are locked (flock) while the store is open.
//
// identity.json identifies the store. If it exists but the database is missing or empty, the
// database was lost, which must not be mistaken for a first start:
//
//	{"storeId": "<uuid>", "created": "<RFC 3339>", "schema": 1}
//
// On a cluster member it also has "member": true, and storeId is the node's id in the cluster.
//
// nactor.db is a bbolt database (format version 2) with exactly these buckets and keys:
//
//	meta        schema, store, created, count, sum
//	services    identity                                   → service metadata
//	instances   identity \x00 cluster \x00 ip \x00 port    → persistent instance
//	overlays    identity \x00 cluster \x00 ip \x00 port    → operator's override of an instance
//	settings    "switches"                                 → switches
//	settings    "document/" name                           → document
//	settings    "config/" config variant                   → config or gray release
//	settings    "history/" config id                       → history entry
//	settings    "capacity/" group \x00 namespace           → config capacity limits
//	settings    "d/", "e/", "pad/" 0 to 2                  → nothing, file/spacers.go
//	settings    "revision/service/" slot                   → revision of services, records/revisions.go
//	settings    "revision/config/" slot, "revision/settings" → a random token, records/update.go
//	settings    "raft/applied", "raft/configuration",
//	            "raft/origin/" node                        → a member's raft state, package machine
//	namespaces  id                                         → namespace
//
// identity is namespace@@group@@service, port is decimal, and config is data id \x00 group \x00
// namespace \x00. Configs are in the settings bucket because a release ignores unknown keys
// there, so that new kinds of data need no new version. Every value is framed as
//
//	byte 0      record version: 1
//	byte 1..4   CRC-32C, big endian, of bucket \x00 key \x00 payload
//	byte 5..    payload
//
// The payloads in meta are
//
//	schema      8 bytes big endian: 1
//	store       the store's id, a string
//	created     an RFC 3339 string
//	count       8 bytes big endian: the number of records in the other buckets
//	sum         8 bytes big endian: the wrapping sum of their hashes
//
// where a record's hash is the 64-bit FNV-1a of bucket \x00 key \x00 value. Count and sum are
// updated in the transaction that changes the records. The other payloads are JSON (package
// records), except for revisions and raft's state. A config or history entry is a line of JSON
// followed by the content (records/configs.go).
//
// raft.db holds raft's log, term and vote in the same format. Besides meta it has the buckets
//
//	log         index, 8 bytes big endian                  → entry, raftlog/entry.go
//	stable      name                                       → raft's stable store
//
// raft/snapshots holds snapshots in raft's directory layout; machine/snapshot.go describes their
// content. Corrupt snapshots are moved to raft/damaged. nactor.db.restore is a database that is
// being built from a snapshot, and nactor.db.spool a snapshot that is being taken on Windows; both
// are deleted at startup. recovery-in-progress and before-recovery-TIME belong to package recovery.
//
// # Protocol between members
//
// One port carries both raft's messages and forwarded requests; the first byte of a connection
// selects which. transport/frames.go, quorum/requests.go and entries/command.go describe the
// encodings. Requests and log entries begin with a version. A request with a newer version is
// rejected. A log entry with a newer version stops the process, because it must not be skipped.
//
// # Versions
//
// Data with a higher version than this release supports is rejected before anything is written.
//
// A release writes only what the previous release can open, because the nodes of a cluster are
// upgraded one by one and may be rolled back. New data therefore goes where the older release
// ignores it: into a new field of a JSON object, which it preserves when it rewrites the record
// (records/unknown.go), or under a new key prefix in the settings bucket. A change that the older
// release could not read, or would destroy, gets the next version number and a paragraph here. One
// release then reads the new format without writing it, and the next one writes it.
// CONTRIBUTING.md lists all formats.
//
// Schema 1 is described above.
package persistence
