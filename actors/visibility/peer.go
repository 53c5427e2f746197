package visibility

import "time"

// peer is what a writer knows about another node.
type peer struct {
	asked, confirmed uint64 // the highest positions
	lagging          bool

	// Under continuous writes a node never has them all. So a lagging one catches up in rounds, each to
	// the position at its start, until one takes at most half as long as a writer would wait.
	target     uint64
	roundBegan time.Time // zero for the round that it has missed
}

// expire ends the wait for a position.
func (p *peer) expire(position uint64) {
	if p.confirmed >= position || p.lagging {
		return
	}
	p.lagging = true
	p.target = position
	p.roundBegan = time.Time{}
}

func (p *peer) confirm(position uint64, now time.Time) {
	if position > p.asked { // the query of this node's previous process
		return
	}
	p.confirmed = max(p.confirmed, position)
	if !p.lagging || p.confirmed < p.target {
		return
	}
	p.lagging = p.confirmed < p.asked && now.Sub(p.roundBegan) > MaxWait/2
	p.target = p.asked
	p.roundBegan = now
}
