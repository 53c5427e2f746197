package observer

import "context"

// Usually the first start of a cluster needs every listed node: together they make the store. Where
// Java nodes are at the other addresses, the first node of ours makes it alone, and the next ones
// join it. Two that start at once must not make two: each says that it is about to do so before it
// looks at the others, so that at least one of them sees the other's word.

// StoreState returns how far this node is with the store, for other nodes that are about to make one.
func (o *Observer) StoreState() StoreState {
	switch {
	case o.HasStore():
		return Made
	case o.claimed.Load():
		return Claimed
	}
	return None
}

// First reports whether this node is to make a store of itself alone. The caller does so at once, or
// calls First again. This node's port must be open by then: nodes that it does not answer wait.
func (o *Observer) First(ctx context.Context) bool {
	others := o.Others()
	if !o.claimed.Load() && !free(o.Self, o.look(ctx, others)) {
		return false
	}
	o.claimed.Store(true)
	seats := o.look(ctx, others)
	if !free(o.Self, seats) {
		o.claimed.Store(false)
		return false
	}
	for _, s := range seats {
		if s.store == Claimed {
			return false // it gives way to this node
		}
	}
	return true
}

// free reports whether a node may claim the store: there are Java nodes, no node of ours has a store
// or a better claim, and everybody answers. Somebody who does not may have a store.
func free(self string, seats []Seat) bool {
	java := false
	for _, s := range seats {
		switch {
		case s.Kind == Java:
			java = true
		case s.Kind != Ours, s.store == Made, s.store == Claimed && s.Address < self:
			return false
		}
	}
	return java
}
