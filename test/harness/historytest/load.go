package historytest

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// Cluster sends requests to nodes, which are numbered from 0. Both methods return within a client's
// timeout, never retry, and are called concurrently.
type Cluster interface {
	Write(node int, key Key, r Request) Outcome
	// Read returns false if the node is unavailable.
	Read(node int, key Key) (Value, bool)
}

// Load runs scripts against a cluster and records their histories.
type Load struct {
	cluster Cluster
	begun   time.Time
	order   atomic.Int64
	stop    chan struct{}
	clients sync.WaitGroup

	mu   sync.Mutex
	rand *rand.Rand
	keys []*record
}

// record is the history of one key.
type record struct {
	Key
	script string
	begun  time.Time
	values atomic.Int64
	ops    []op // guarded by the load's mutex
}

// NewLoad returns a load that has not started. The seed chooses scripts, nodes and pauses; reports
// give times relative to begun.
func NewLoad(c Cluster, seed uint64, begun time.Time) *Load {
	return &Load{cluster: c, begun: begun, rand: rand.New(rand.NewPCG(seed, 0)), stop: make(chan struct{})}
}

// Probe returns an error unless every node acknowledges writes. Call it before [Load.Start]: it
// leaves an instance in each service, so that none is removed as empty.
func (l *Load) Probe() error {
	for id := range Services {
		key, node := Key{Instance, id}, id%Nodes
		if got := l.cluster.Write(node, key, Request{Verb: Put, Value: Value{N: int(l.order.Add(1)%1000) + 1}}); got != Acknowledged {
			return fmt.Errorf("registration in %s through node %d: %s", key.Service(), node, got)
		}
	}
	return nil
}

// maxThink is the longest pause between writes. It lets a script span the start and end of a fault.
const maxThink = 8 * time.Second

// Start starts a script every interval until [Load.Stop]. Two in three scripts pause between
// writes.
func (l *Load) Start(interval time.Duration) {
	l.clients.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-tick.C:
				think := maxThink * time.Duration(i%3) / 2
				l.clients.Go(func() { l.run(scripts, think) })
			case <-l.stop:
				return
			}
		}
	})
}

// burstScripts is how many scripts a burst runs at a time.
const burstScripts = 32

// Burst runs scripts back to back for d, in the background, so that a fault injected meanwhile
// catches writes at every stage.
func (l *Load) Burst(d time.Duration) {
	end := time.Now().Add(d)
	for i := range burstScripts {
		choices := scripts
		if i%2 == 0 {
			choices = []script{registerDeregister}
		}
		l.clients.Go(func() {
			for time.Now().Before(end) {
				l.run(choices, 0)
				time.Sleep(d / 100) // avoid spinning when no node accepts writes
			}
		})
	}
}

// Stop starts no more scripts and waits for the running ones.
func (l *Load) Stop() {
	close(l.stop)
	l.clients.Wait()
}

// run runs a random script from choices on a new key.
func (l *Load) run(choices []script, think time.Duration) {
	l.mu.Lock()
	s, seed := choices[l.rand.IntN(len(choices))], l.rand.Uint64()
	key := &record{Key: Key{s.kind, Services + len(l.keys)}, script: s.name, begun: time.Now()}
	l.keys = append(l.keys, key)
	l.mu.Unlock()
	var clients sync.WaitGroup
	for i := range s.clients {
		c := &client{load: l, key: key, rand: rand.New(rand.NewPCG(seed, uint64(i))), think: think}
		c.node = c.rand.IntN(Nodes)
		clients.Go(func() { s.run(c) })
	}
	clients.Wait()
}

func (l *Load) now() moment { return moment{l.order.Add(1), time.Since(l.begun)} }

// add records an operation that has just returned.
func (l *Load) add(key *record, o op) {
	o.ret = l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	key.ops = append(key.ops, o)
}

// Settle returns an error unless all nodes accept writes and agree on every key, and records what
// they agree on. Call it after [Load.Stop], until it succeeds.
func (l *Load) Settle() error {
	if err := l.Probe(); err != nil {
		return err
	}
	finals := make([]op, len(l.keys))
	for i, key := range l.keys {
		finals[i] = op{Request: Request{Verb: finalRead}, outcome: Acknowledged, call: l.now()}
		var values [Nodes]Value
		for node := range Nodes {
			var ok bool
			if values[node], ok = l.cluster.Read(node, key.Key); !ok {
				return fmt.Errorf("node %d does not return %v", node, key.Key)
			}
			if values[node] != values[0] {
				return fmt.Errorf("node 0 returns %v, node %d returns %v for %s", values[0], node, values[node], key.describe())
			}
		}
		finals[i].Value = values[0]
	}
	for i, key := range l.keys {
		l.add(key, finals[i])
	}
	return nil
}
