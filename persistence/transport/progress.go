package transport

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// progress records how much of this node's log each follower has confirmed. Raft does not export
// that.
type progress struct {
	mu   sync.Mutex
	acks map[raft.ServerID]ack
}

type ack struct {
	index uint64
	at    time.Time
}

func (p *progress) record(id raft.ServerID, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.acks == nil {
		p.acks = map[raft.ServerID]ack{}
	}
	p.acks[id] = ack{index, time.Now()}
}

// Followers returns the nodes that have ever accepted entries from this one. Those with the longest
// log come first, and among them the one that responded last.
func (t *Transport) Followers() []raft.ServerID {
	t.progress.mu.Lock()
	defer t.progress.mu.Unlock()
	acks := t.progress.acks
	return slices.SortedFunc(maps.Keys(acks), func(a, b raft.ServerID) int {
		return cmp.Or(cmp.Compare(acks[b].index, acks[a].index), acks[b].at.Compare(acks[a].at))
	})
}
