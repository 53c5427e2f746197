// Package visibility lets the writer of a config wait until the other nodes serve it, so that a client
// behind a load balancer reads its own write, although reads are local.
//
// A position stands for all writes that a node has completed so far. The writer sends its position to
// the others, and each confirms it once it serves them. A confirmation covers all earlier positions, so
// concurrent writers share messages.
//
// The wait is bounded and never fails. A node that misses it is lagging: it is still asked, but not
// awaited until it has caught up, so a dead node delays only the first writes. One that misses it again
// is too far or too slow, and is not awaited until it confirms a write in time.
package visibility

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// MaxWait is how long a writer waits for the other nodes.
const MaxWait = 100 * time.Millisecond

// Config is what a [Barrier] needs.
type Config struct {
	// Peers returns the IDs of the nodes to wait for.
	Peers func() []string
	// Send sends a message to another node's [Barrier.Receive]. It must not block, and may lose it.
	Send func(to string, message proto.Message)
	// Position returns this node's position, which never decreases.
	Position func() uint64
	// CatchUp returns once this node serves the writes up to another node's position.
	CatchUp func(ctx context.Context, position uint64) error
	// MaxWait replaces [MaxWait], if set.
	MaxWait time.Duration
}

// Barrier is both ends of the exchange. It is safe for concurrent use.
type Barrier struct {
	cfg         Config
	queried     wake.Signal
	confirmed   wake.Broadcast
	unconfirmed atomic.Uint64

	mu      sync.Mutex
	peers   map[string]*peer
	queries map[string]uint64 // the highest position that each node waits for
}

// New returns a barrier. [Barrier.Run] must run for as long as it is used.
func New(cfg Config) *Barrier {
	cfg.MaxWait = cmp.Or(cfg.MaxWait, MaxWait)
	return &Barrier{cfg: cfg, queried: wake.New(), peers: map[string]*peer{}, queries: map[string]uint64{}}
}

// Await returns once the other nodes serve the writes that this one has completed, after [MaxWait], or
// when ctx ends.
func (b *Barrier) Await(ctx context.Context) {
	position, ids := b.cfg.Position(), b.cfg.Peers()
	unasked, awaited := b.begin(ids, position)
	for _, id := range unasked {
		b.cfg.Send(id, &actorpb.ConfigsVisibleQuery{Position: position})
	}
	bounded, cancel := context.WithTimeout(ctx, b.cfg.MaxWait)
	defer cancel()
	err := b.confirmed.WaitUntil(bounded, func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return !slices.ContainsFunc(awaited, func(p *peer) bool { return p.confirmed < position })
	})
	if err != nil || len(awaited) < len(ids) {
		b.unconfirmed.Add(1)
	}
	if err == nil || ctx.Err() != nil { // a caller that gives up says nothing about the peers
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range awaited {
		p.expire(position)
	}
}

// Unconfirmed returns how often [Barrier.Await] has returned without the confirmation of a peer.
func (b *Barrier) Unconfirmed() uint64 { return b.unconfirmed.Load() }

// begin returns the nodes that must be sent a position, and those to wait for.
func (b *Barrier) begin(ids []string, position uint64) (unasked []string, awaited []*peer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range ids {
		p := b.peers[id]
		if p == nil {
			p = &peer{}
			b.peers[id] = p
		}
		if p.asked < position {
			p.ask(position, time.Now())
			unasked = append(unasked, id)
		}
		if !p.lagging {
			awaited = append(awaited, p)
		}
	}
	return unasked, awaited
}

// Receive handles another node's message. It does not block.
func (b *Barrier) Receive(from string, message proto.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch m := message.(type) {
	case *actorpb.ConfigsVisibleQuery:
		b.queries[from] = max(b.queries[from], m.Position)
		b.queried.Send()
	case *actorpb.ConfigsVisibleAnswer:
		if p := b.peers[from]; p != nil {
			p.confirm(m.Position, time.Now())
			b.confirmed.Notify()
		}
	}
}

// Run answers queries, and repeats this node's unanswered ones, until ctx ends.
func (b *Barrier) Run(ctx context.Context) {
	retry := wake.NewTicker(timeouts.RetryInterval)
	defer retry.Stop()
	for {
		select {
		case <-b.queried:
			b.answer(ctx)
		case <-retry.C:
			for id, position := range b.unanswered(b.cfg.Peers()) {
				b.cfg.Send(id, &actorpb.ConfigsVisibleQuery{Position: position})
			}
		case <-ctx.Done():
			return
		}
	}
}

// answer confirms the pending queries together. If this node cannot catch up, their senders ask again.
func (b *Barrier) answer(ctx context.Context) {
	b.mu.Lock()
	queries := b.queries
	b.queries = map[string]uint64{}
	b.mu.Unlock()
	if len(queries) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeouts.RetryInterval)
	defer cancel()
	if b.cfg.CatchUp(ctx, slices.Max(slices.Collect(maps.Values(queries)))) != nil {
		return
	}
	for id, position := range queries {
		b.cfg.Send(id, &actorpb.ConfigsVisibleAnswer{Position: position})
	}
}

// unanswered returns the position that each of the given nodes has yet to confirm, and forgets all
// others: a node catches up before it is ready again.
func (b *Barrier) unanswered(ids []string) map[string]uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	positions := map[string]uint64{}
	for id, p := range b.peers {
		if !slices.Contains(ids, id) {
			delete(b.peers, id)
		} else if p.confirmed < p.asked {
			positions[id] = p.asked
		}
	}
	return positions
}
