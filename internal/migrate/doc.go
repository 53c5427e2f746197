// Package migrate has no code. Its folders are the ways to migrate that docs/migration.md describes:
//
//   - rolling replaces the nodes of a Nacos 1.4 cluster one at a time.
//   - cutover replaces a Nacos 2.x or 3.x on all machines at once.
//   - bridge syncs with another server while applications move, also behind a load balancer.
//
// They share copies, reconcile, machine and compat. An import is a backup of the other server that is
// restored here, so its code is in internal/backup. A standalone Nacos without an external database
// is replaced by an import and a bridge, and has no folder of its own.
package migrate
