// Package reconcile makes one side of a migration equal to the other, deletions included. Both
// directions use it: Nactor nodes that follow the Java nodes, and a Java node that is filled in a
// rollback.
//
//   - [Diff] compares two copies of a service. Each caller names the fields that it ignores.
//   - [Plan] and [Services] reconcile services, through a [naming.Registry].
//   - [Configs] reconciles namespaces and configs, through a [Target].
//
// The bridge does not use this package: both of its sides accept writes, so it merges.
package reconcile
