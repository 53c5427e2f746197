package replica

import (
	"net/netip"
	"time"

	"nactor/internal/naming"
)

// subscribers is who wants to be told of one service. A client may subscribe several times, for
// different clusters. The zero value is ready to use.
type subscribers struct {
	by map[subscriptionID]*subscription
}

type subscriptionID struct {
	addr     netip.AddrPort
	clusters string
}

type subscription struct {
	naming.Subscriber
	seen naming.Instant
}

// Subscribe records or refreshes sub and reports whether it is new, so that it has to be told the
// present state.
func (s *subscribers) Subscribe(now naming.Instant, sub naming.Subscriber) bool {
	id := subscriptionID{sub.Addr, sub.Clusters}
	if old := s.by[id]; old != nil {
		old.Subscriber, old.seen = sub, now
		return false
	}
	if s.by == nil {
		s.by = map[subscriptionID]*subscription{}
	}
	s.by[id] = &subscription{Subscriber: sub, seen: now}
	return true
}

// Expire drops the subscriptions that were not repeated for longer than ttl and returns how
// many.
func (s *subscribers) Expire(now naming.Instant, ttl time.Duration) int {
	n := 0
	for id, sub := range s.by {
		if now.Since(sub.seen) > ttl {
			delete(s.by, id)
			n++
		}
	}
	return n
}

// Len returns the number of subscriptions.
func (s *subscribers) Len() int { return len(s.by) }

// All returns the subscriptions in no particular order.
func (s *subscribers) All() []naming.Subscriber {
	out := make([]naming.Subscriber, 0, len(s.by))
	for _, sub := range s.by {
		out = append(out, sub.Subscriber)
	}
	return out
}
