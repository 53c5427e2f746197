//go:build !faultpoints

package node

// faultPoint injects faults in test builds and is nil otherwise; see faultpoint_on.go.
var faultPoint func(string)
