//go:build (ci || full) && linux

package faults

import (
	"testing"
	"time"
)

// newStandalone creates a standalone server. It does not start it.
func newStandalone(t *testing.T, g testNetwork) *cluster {
	t.Helper()
	c := newCluster(t, g, 1)
	c.nodes[0].spec.Mode = "standalone"
	c.nodes[0].spec.Args = c.nodes[0].spec.Args[:len(c.nodes[0].spec.Args)-2] // without members
	return c
}

// A standalone server passes under the same load as the clusters, which validates the load and the
// checker.
func TestStandalone(t *testing.T) {
	long(t)
	c := newStandalone(t, loopback{})
	c.start()
	r := c.startLoad(t, "standalone", defaultPlan)
	r.runLoad(40 * time.Second) // long enough for some instances to expire
	r.end()
}
