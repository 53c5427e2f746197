package faults

import (
	"testing"
	"time"
)

// A standalone server passes under the same load as the clusters, which validates the load and the
// checker.
func TestStandalone(t *testing.T) {
	long(t)
	c := newCluster(t, loopback{}, 1)
	c.nodes[0].spec.Mode = "standalone"
	c.nodes[0].spec.Args = c.nodes[0].spec.Args[:len(c.nodes[0].spec.Args)-2] // without members
	c.start()
	r := c.startLoad(t, "standalone", defaultPlan)
	r.runLoad(40 * time.Second) // long enough for some instances to expire
	r.end()
}
