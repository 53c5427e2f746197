// Package switchover decides when a cluster switches from the 1.X data model to that of 2.0, when
// it downgrades, and when double write is closed. It is a pure state machine: the caller passes in
// time and events, and gets back the actions to take.
package switchover
