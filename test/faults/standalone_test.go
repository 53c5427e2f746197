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
	r := c.loaded(t, "standalone", defaultPlan)
	r.traffic(40 * time.Second) // some expire
	r.end()
}
