package mirror

import (
	"slices"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming"
)

// NodesFor returns the addresses of the responding Java nodes, with the owner of key first, which saves
// a hop. For the zero key they are ordered by uptime, longest first.
func (r *Reconciler) NodesFor(key naming.Key) []string {
	if key == (naming.Key{}) {
		return r.JavaNodesByUptime()
	}
	nodes := r.JavaNodes()
	for _, peer := range r.Peers() {
		if peer.Kind == mixed.Java && len(peer.Members) > 0 {
			if i := slices.Index(nodes, distro.Ring(peer.Ring).Owner(key)); i > 0 {
				nodes[0], nodes[i] = nodes[i], nodes[0]
			}
			break
		}
	}
	return nodes
}

// sources returns the Java nodes to sync a service from. If none passes the probe, a node that is too
// busy for that is better than none.
func (r *Reconciler) sources(key naming.Key) []string {
	nodes := r.NodesFor(key)
	if len(nodes) > 0 {
		return nodes
	}
	for _, peer := range r.Peers() {
		if peer.StalledJava() {
			nodes = append(nodes, peer.Address)
		}
	}
	return nodes
}

// joinTime is how long a Java node that has joined others may list persistent services as empty.
const joinTime = time.Minute

// settledNode returns address or, if that node has just joined, the longest-running one with data, or "".
func (r *Reconciler) settledNode(address string) string {
	var node, oldest mixed.Peer
	for _, peer := range r.Peers() {
		if peer.Address == address {
			node = peer
		}
		if peer.Kind == mixed.Java && peer.Filled && (oldest.Address == "" || peer.UpSince.Before(oldest.UpSince)) {
			oldest = peer
		}
	}
	if !node.Filled || oldest.Address != "" && time.Since(node.UpSince) < joinTime && node.UpSince.Sub(oldest.UpSince) > mixed.ProbeTimeout {
		return oldest.Address
	}
	return address
}
