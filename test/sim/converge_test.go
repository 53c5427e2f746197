package sim

import (
	"fmt"
	"slices"
	"time"

	"nactor/actors/service"
	"nactor/internal/naming"
)

// divergence describes how the serving nodes' replicas differ, or which service has no owner or
// several. It returns "" if the cluster has converged.
func (w *world) divergence(keys []naming.Key) string {
	nodes := w.serving()
	if len(nodes) == 0 {
		return "no node is serving"
	}
	for p := range naming.Partitions {
		want := nodes[0].Views.Checksum(p)
		for _, n := range nodes[1:] {
			if n.Views.Checksum(p) != want {
				return fmt.Sprintf("partition %d: %s", p, w.describePartition(nodes[0], n, p))
			}
		}
	}
	for _, key := range keys {
		if text := w.checkActivations(key); text != "" {
			return text
		}
	}
	return ""
}

// describePartition describes two nodes' replicas of a partition.
func (w *world) describePartition(a, b *node, p int) string {
	keys := map[naming.Key]bool{}
	text := ""
	for _, n := range []*node{a, b} {
		for _, v := range n.Views.Partition(p) {
			keys[v.Key] = true
		}
	}
	for key := range keys {
		text += a.describe(key) + "; " + b.describe(key) + "; "
	}
	return text
}

// hosts reports whether a service is active on a node.
func (n *node) hosts(key naming.Key) bool {
	matches := n.Services.Host.List(key.String(), nil)
	return slices.ContainsFunc(matches, func(a service.Activation) bool { return a.Identity == key.String() })
}

// describe describes a node's view of a service.
func (n *node) describe(key naming.Key) string {
	text := fmt.Sprintf("%s with ring %x: owner of %s is %s, ", n.name, n.members().Ring().ID()>>48, key.Name, n.Services.Owner(key))
	if n.hosts(key) {
		text += "active locally, "
	}
	v := n.Views.View(key)
	if v == nil {
		return text + "no view"
	}
	text += "shows"
	for _, in := range v.Instances {
		text += fmt.Sprintf(" %s/%v*%v@%v.%d", in.IP, in.Healthy, in.Weight, in.Version, in.HealthTime)
	}
	return text
}

// checkActivations returns "" if a service is active only on its owner, or is empty and inactive.
// Otherwise it describes the problem.
func (w *world) checkActivations(key naming.Key) string {
	var activeOn []string
	for _, n := range w.serving() {
		if n.hosts(key) {
			activeOn = append(activeOn, n.Directory.ID)
		}
	}
	var owner, instances = "", 0
	for _, n := range w.serving() {
		owner = n.Services.Owner(key)
		if v := n.Views.View(key); v != nil {
			instances = len(v.Instances)
		}
	}
	switch {
	case len(activeOn) > 1, len(activeOn) == 1 && activeOn[0] != owner:
		return fmt.Sprintf("%s is owned by %s but active on %v", key.Name, owner, activeOn)
	case len(activeOn) == 0 && instances > 0:
		return fmt.Sprintf("%s has %d instances but no activation", key.Name, instances)
	}
	return ""
}

// awaitConvergence waits until all replicas are equal and each service is active only on its owner.
func (w *world) awaitConvergence(limit time.Duration, keys []naming.Key) time.Duration {
	w.t.Helper()
	begun, text := time.Now(), ""
	for {
		if text = w.divergence(keys); text == "" {
			return time.Since(begun)
		}
		if time.Since(begun) > limit {
			w.violation("the nodes have not converged after %v without faults: %s", limit, text)
			return limit
		}
		time.Sleep(100 * time.Millisecond)
	}
}
