package replication

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// An acknowledgement may arrive just before a resend. Later changes still reach the node.
func TestAckDuringAResend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second) // past the first anti-entropy round; the next is after the test
		key := a.owned()
		n.dropTo("b")
		for i := range 3 {
			a.publish(key, i, naming.Healthy, nil)
		}
		synctest.Wait()
		l, last := a.link("b"), a.feed.last()
		l.mu.Lock()
		l.rewind(a.cfg.Clock.Now(), 0)
		l.mu.Unlock()
		l.receiveAck(&actorpb.Merged{Process: a.process, From: last - 2, To: last})
		n.dropTo("")
		a.publish(key, 3, naming.Healthy, nil)
		time.Sleep(100 * time.Millisecond)
		if _, ok := b.views.Lookup(key, instance(3).Addr()); !ok {
			t.Error("b no longer receives changes")
		}
	})
}

// After a loss, each message in flight is acknowledged out of order. One resend answers them all.
func TestOneResendForALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		synctest.Wait() // for the ticks of this instant
		const changes = 20
		var sent atomic.Int64
		n.mu.Lock()
		n.lag = time.Second
		n.onSend = func(_, _ string, m proto.Message) {
			if c, ok := m.(*actorpb.Changes); ok {
				sent.Add(int64(len(c.Services)))
			}
		}
		n.mu.Unlock()
		for i := range changes {
			a.publish(a.owned(), i, naming.Healthy, nil)
		}
		time.Sleep(2 * batchDelay)
		for seq := uint64(2); seq <= changes; seq++ {
			time.Sleep(timeouts.AckDelay / 2)
			a.Receive("b", &actorpb.Merged{Process: a.process, From: seq, To: seq})
		}
		if n := sent.Load(); n != 2*changes {
			t.Errorf("%d changes were sent as %d", changes, n)
		}
	})
}

// Each skipped backlog needs an exchange, but a peer that does not respond gets no more digests for that.
func TestSkipsShareAnExchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		synctest.Wait() // for the ticks of this instant
		var digests atomic.Int64
		n.mu.Lock()
		n.onSend = func(_, _ string, m proto.Message) {
			if _, ok := m.(*actorpb.Digest); ok {
				digests.Add(1)
			}
		}
		n.mu.Unlock()
		for range 5 {
			a.link("b").skip()
		}
		time.Sleep(timeouts.AckDelay)
		if n := digests.Load(); n != 2 {
			t.Errorf("%d digests, want one for the first skip and one for all others", n)
		}
	})
}

// Messages to an unresponsive node must not pile up, because its connection buffers them all.
func TestUnresponsiveNodeIsNotFlooded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second)
		n.dropTo("b")
		key := a.owned()
		var sent atomic.Int64
		n.mu.Lock()
		n.onSend = func(_, _ string, m proto.Message) {
			if c, ok := m.(*actorpb.Changes); ok {
				sent.Add(int64(len(c.Services)))
			}
		}
		n.mu.Unlock()
		const changes = 5000
		for i := range changes {
			a.publish(key, i%10, naming.Healthy, nil)
		}
		time.Sleep(4 * time.Second)
		n.dropTo("")
		if n := sent.Load(); n > 2*changes {
			t.Errorf("%d changes were sent as %d", changes, n)
		}
		time.Sleep(timeouts.RetryInterval)
		if err := n.converged(); err != nil {
			t.Error(err)
		}
	})
}

// However many instances a service has, no message is larger than a node accepts.
func TestLargeServiceIsSentInChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second)
		n.mu.Lock()
		n.onSend = func(_, _ string, m proto.Message) {
			if size := proto.Size(m); size > 3*messageSize {
				t.Errorf("a %T of %d bytes", m, size)
			}
		}
		n.mu.Unlock()
		var all []naming.Registration
		long := naming.NewMetadata(naming.Pair{Key: "k", Value: string(make([]byte, 2000))})
		for i := range 2000 {
			in := instance(i)
			in.Metadata, in.Version = long, a.time.Next()
			in.HealthTime = in.Version.Time
			all = append(all, in.Registration())
		}
		key := a.owned()
		applied := a.views.Merge(key, all, replica.FromOwner, a.time.Timestamp).Applied
		merged := make(chan int)
		a.Await(a.Publish(key, applied, true, ""), 0, func() { merged <- len(n.nodes["b"].views.View(key).Instances) })
		if got := <-merged; got != len(all) {
			t.Errorf("acknowledged with %d of %d instances", got, len(all))
		}
		c := n.start("c", 0, []string{"a", "b"})
		a.setPeers("b", "c")
		c.setPeers("a", "b")
		time.Sleep(timeouts.NewOwnerGrace)
		if err := n.converged(); err != nil {
			t.Error("c did not converge")
		}
	})
}

// A node that was partitioned without noticing learns of a deregistration as soon as it is back,
// even if the two nodes have nothing else in common.
func TestDeregisteredWhileAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		key := a.owned()
		a.publish(key, 1, naming.Healthy, nil)
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second)
		a.setPeers()
		a.publish(key, 1, naming.Expired, nil)
		a.setPeers("b")
		time.Sleep(100 * time.Millisecond)
		if v := b.views.View(key); v != nil && len(v.Instances) > 0 {
			t.Error("b still lists it")
		}
	})
}
