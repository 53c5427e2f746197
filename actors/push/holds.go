package push

import (
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/pushhold"
)

// list is a service as the subscribers to some of its clusters see it.
type list struct {
	key      naming.Key
	clusters string
}

// postpone reports whether a list must wait, and if so schedules another push.
func (p *pusher) postpone(view *naming.View, clusters string, now time.Time) bool {
	l := list{view.Key, clusters}
	hold := p.holds[l]
	delay := hold.Delay(pushhold.Available(view, clusters), p.coalescer.ChangedAt(view.Key, now), now, p.cfg.Delay)
	p.holds[l] = hold
	if delay > 0 {
		p.coalescer.Repeat(view.Key, now.Add(delay))
	}
	return delay > 0
}

// pruneHolds forgets the lists without subscribers, which expire without a notice. It does so
// whenever the number of lists has doubled.
func (p *pusher) pruneHolds() {
	if len(p.holds) <= 2*p.holdsKept {
		return
	}
	visited := map[naming.Key]bool{}
	subscribed := map[list]bool{}
	for l := range p.holds {
		if !visited[l.key] {
			visited[l.key] = true
			for _, sub := range p.cfg.Subscribers.Subscribers(l.key) {
				subscribed[list{l.key, sub.Clusters}] = true
			}
		}
		if !subscribed[l] {
			delete(p.holds, l)
		}
	}
	p.holdsKept = len(p.holds)
}
