// Package clock provides a node's clocks: a monotonic clock that excludes the time during which the
// process was paused, and a hybrid logical clock that orders events across nodes.
package clock
