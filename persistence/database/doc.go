// Package database stores configs, accounts and namespaces in MySQL, MariaDB or PostgreSQL, using
// Nacos's schema. Java nodes may use the same tables at the same time.
//
// A node serves reads from its local copy, so they keep working while the database is unavailable:
//
//	local writes ──► transaction ──► database
//	                                    │ rows (localcopy.go)
//	notifications, polling (poll.go) ─► │
//	                                    ▼
//	readers, listeners ◄─────────── local copy
//
// The local copy keeps configs in an [standalone.Store], and accounts, namespaces and capacities in
// memory and in lists.json.
package database
