package replication

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

const largeService = 2000 // instances of 1 kB

// put merges instances into the replicas of some nodes, without replication. Every other one is published by a connection.
func put(key naming.Key, from, to int, removed bool, nodes ...*node) {
	var all []naming.Registration
	for i := from; i < to; i++ {
		in := instance(i)
		in.Metadata, in.Version = naming.NewMetadata(naming.Pair{Key: "k", Value: fmt.Sprint(i, strings.Repeat("x", 1000))}), nodes[0].time.Next()
		in.HealthTime = in.Version.Time
		r, listed := in.Registration(), []*naming.Instance{in}
		if removed {
			r.Health, r.Instance, listed = naming.Expired, nil, nil
		}
		if i%2 == 0 {
			r = naming.NewPublication(&naming.Client{ID: fmt.Sprint(i), Node: "a1"}, in.Version, listed).Registration()
		}
		r.RemovedAt = nodes[0].cfg.Clock.Now()
		all = append(all, r)
	}
	for _, d := range nodes {
		d.views.Merge(key, append([]naming.Registration(nil), all...), replica.FromOwner, d.time.Timestamp)
	}
}

// withLargeService runs a test on two nodes that have the same large service, which a owns.
func withLargeService(t *testing.T, test func(t *testing.T, n *network, a, b *node, key naming.Key)) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		put(a.owned(), 0, largeService, false, a, b)
		test(t, n, a, b, a.owned())
		if err := n.converged(); err != nil {
			t.Error("the nodes have not converged")
		}
	})
}

// onResponse calls f with each part of a response from a.
func (n *network) onResponse(f func(*actorpb.Known)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.onSend = func(from, _ string, m proto.Message) {
		if k, ok := m.(*actorpb.Known); ok && from == "a" {
			f(k)
		}
	}
}

func TestOnlyTheDifferenceIsSent(t *testing.T) {
	withLargeService(t, func(t *testing.T, n *network, a, b *node, key naming.Key) {
		put(key, 0, 2, false, a)
		put(key, 2, 4, true, a)
		put(key, largeService, largeService+2, false, b)
		size := 0
		n.onResponse(func(k *actorpb.Known) { size += proto.Size(k) })
		b.Exchange()
		time.Sleep(100 * time.Millisecond)
		n.onResponse(func(*actorpb.Known) {})
		if size > largeService*1000/10 {
			t.Errorf("%d bytes were sent for 6 changes", size)
		}
	})
}

// Subscribers must not see a service shrink whose instances were all replaced.
func TestRemovalsAreSentLast(t *testing.T) {
	withLargeService(t, func(t *testing.T, n *network, a, b *node, key naming.Key) {
		put(key, largeService, 2*largeService, false, a)
		put(key, 0, largeService, true, a)
		fewest := largeService
		n.onResponse(func(*actorpb.Known) { fewest = min(fewest, len(b.views.View(key).Instances)) })
		b.Exchange()
		time.Sleep(100 * time.Millisecond)
		n.onResponse(func(*actorpb.Known) {})
		if fewest < largeService {
			t.Errorf("b has listed only %d of %d instances", fewest, largeService)
		}
	})
}

func TestSlicesOverALossyLink(t *testing.T) {
	withLargeService(t, func(_ *testing.T, n *network, a, b *node, key naming.Key) {
		put(key, 0, largeService/4, false, a)
		n.setLossy(true)
		b.Exchange()
		time.Sleep(time.Minute)
	})
}
