// Package upgrade switches a cluster from the data model of 1.X to that of 2.0, and back. Every node
// checks whether it is ready and votes (voter.go). The singleton [UpgradeCoordinator] collects the
// votes and broadcasts the switch (coordinator.go), which every node applies to its services
// (upgrade.go). The voting rules are in package switchover.
package upgrade
