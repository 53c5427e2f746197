package observer

import (
	"context"
	"slices"

	"nactor/internal/mixed"
)

// Normally all listed nodes bootstrap the store together on a cluster's first start. If the other
// members are Java nodes, the first Nactor node bootstraps it by itself and later nodes join. Two
// nodes that start at the same time must not create two stores, so each publishes its claim before
// it probes the others: at least one of them sees the other's claim.

// StoreState returns the state of this node's store, for other nodes that are about to bootstrap.
func (o *Observer) StoreState() mixed.StoreState {
	switch {
	case o.HasStore():
		return mixed.StoreCreated
	case o.claimed.Load():
		return mixed.StoreClaimed
	}
	return mixed.StoreNone
}

// ShouldBootstrap reports whether this node should bootstrap a single-node store. The caller must
// do so immediately or call ShouldBootstrap again. This node must already be listening, because
// other nodes wait until it responds.
func (o *Observer) ShouldBootstrap(ctx context.Context) bool {
	// Not o.Others, which omits the Nactor nodes that gossip has found: those may have a store or a claim.
	others := slices.DeleteFunc(slices.Clone(o.Members()), func(address string) bool { return address == o.Self })
	if !o.claimed.Load() && !canClaim(o.Self, o.probeAll(ctx, others)) {
		return false
	}
	o.claimed.Store(true)
	peers := o.probeAll(ctx, others)
	if !canClaim(o.Self, peers) {
		o.claimed.Store(false)
		return false
	}
	for _, peer := range peers {
		if peer.Store == mixed.StoreClaimed {
			return false // wait for it to withdraw its claim
		}
	}
	return true
}

// canClaim reports whether self may claim the bootstrap: there is a Java node, no Nactor node has a
// store or a claim with a lower address, and every peer responds. A peer that does not respond
// might have a store.
func canClaim(self string, peers []mixed.Peer) bool {
	java := false
	for _, peer := range peers {
		switch {
		case peer.Kind == mixed.Java:
			java = true
		case peer.Kind != mixed.Nactor, peer.Store == mixed.StoreCreated, peer.Store == mixed.StoreClaimed && peer.Address < self:
			return false
		}
	}
	return java
}
