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
// The database belongs to its DBA, who may restore it at any time. Polls look for signs of that
// (catalog.go, feed.go, sample.go) and then compare all rows (compare.go). The copy follows a restore
// only once it has settled (hold.go).
//
// A config that leaves the copy counts as deleted only if that is known (deletions.go). An ID in the
// database lets nodes find out that they use different ones (identity.go).
//
// A config of the public namespace can have two rows; public.go and leftover.go choose between them.
//
// The local copy keeps configs in an [standalone.Store], and accounts, namespaces and capacities in
// memory and in lists.json.
package database
