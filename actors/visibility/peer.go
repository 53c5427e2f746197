package visibility

import "time"

// timely is how soon a confirmation must come to show that a node is worth waiting for.
const timely = MaxWait / 2

// peer is what a writer knows about another node.
type peer struct {
	asked, confirmed uint64 // the highest positions
	lagging          bool
	misses           int // waits that it has missed in a row

	// One query at a time is timed.
	timed   uint64
	askedAt time.Time
}

func (p *peer) ask(position uint64, now time.Time) {
	p.asked = position
	if p.confirmed >= p.timed {
		p.timed = position
		p.askedAt = now
	}
}

// expire ends the wait for a position.
func (p *peer) expire(position uint64) {
	if p.confirmed < position && !p.lagging {
		p.lagging = true
		p.misses++
	}
}

func (p *peer) confirm(position uint64, now time.Time) {
	if position > p.asked { // the query of this node's previous process
		return
	}
	p.confirmed = max(p.confirmed, position)
	inTime := p.confirmed >= p.timed && now.Sub(p.askedAt) <= timely
	if inTime || !p.lagging {
		p.misses = 0
	}
	// One miss is taken for a hiccup, or the next write would skip a healthy node, however much later.
	recovered := p.misses == 1 && p.confirmed == p.asked
	if inTime || recovered {
		p.lagging = false
	}
}
