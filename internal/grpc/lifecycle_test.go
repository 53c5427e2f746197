package grpc

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"nactor/internal/auth"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

// An idle client is probed once and then ejected, whatever it did before. Unused streams and
// connections are closed too. A client that responds to probes or sends requests stays connected.
func TestIdleClients(t *testing.T) {
	for name, tt := range map[string]struct {
		do     func(t *testing.T, p *peer)
		keep   bool
		within time.Duration
	}{
		"a subscriber": {func(t *testing.T, p *peer) {
			p.setup()
			p.call(typeSubscribe, `{`+orders+`,"subscribe":true}`)
			p.call(typeInstance, `{`+orders+`,"type":"registerInstance",`+instanceJSON("10.0.0.1")+`}`)
		}, false, idleTimeout + detectTimeout + 2*monitorInterval},
		"a stream that is not set up":   {func(t *testing.T, p *peer) { p.open() }, false, idleTimeout + monitorInterval},
		"a connection without a stream": {func(t *testing.T, p *peer) { p.call(typeServerCheck, `{}`) }, false, maxConnectionIdle + time.Second},
		"a client that responds to probes": {func(t *testing.T, p *peer) {
			p.setup()
			go func() {
				for in := range p.pushes {
					if in.GetMetadata().GetType() == typeDetection {
						// Like the Go SDK, send success=false.
						_ = p.stream.SendMsg(newPayload("ClientDetectionResponse", []byte(`{"resultCode":0,"success":false}`)))
					}
				}
			}()
		}, true, 0},
		"a client that sends requests": {func(t *testing.T, p *peer) {
			p.setup()
			go func() {
				tick := time.NewTicker(5 * time.Second)
				defer tick.Stop()
				for {
					select {
					case <-tick.C:
						out := &grpcpb.Payload{}
						_ = p.conn.Invoke(t.Context(), "/Request/request", newPayload(typeHealthCheck, []byte(`{}`)), out)
					case <-t.Context().Done():
						return
					}
				}
			}()
		}, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newMemRig(t, nil)
				p := r.dial()
				defer p.conn.Close()
				tt.do(t, p)
				synctest.Wait()
				open := func() (n int) {
					r.server.conns.open.Range(func(any, any) bool { n++; return true })
					return n
				}
				if open() != 1 {
					t.Fatalf("%d connections", open())
				}
				start := time.Now()
				for open() > 0 && time.Since(start) < 2*time.Minute {
					time.Sleep(100 * time.Millisecond)
				}
				synctest.Wait() // the client is removed just after its connection closes
				took := time.Since(start)
				if tt.keep {
					if open() != 1 || r.server.Len() != 1 {
						t.Errorf("ejected after %v", took)
					}
					return
				}
				if took > tt.within || took < idleTimeout-time.Second || r.server.Len() != 0 || r.open() != 0 {
					t.Errorf("ended after %v, wanted within %v; %d clients", took, tt.within, r.server.Len())
				}
			})
		})
	}
}

// registerMany registers n instances in a service to make its pushes large.
func (r *rig) registerMany(key naming.Key, n int) {
	r.t.Helper()
	for i := range n {
		in := &naming.Instance{
			IP: fmt.Sprintf("10.2.%d.%d", i/250, i%250), Port: 80, Cluster: "c", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true,
		}
		if _, err := r.Do(r.t.Context(), key, naming.Register{Instance: in}); err != nil {
			r.t.Fatal(err)
		}
	}
}

// blockedSubscriber connects a subscriber that never reads its stream. It returns once the server
// is blocked sending to it.
func (r *rig) blockedSubscriber(key naming.Key) (*peer, *client) {
	r.t.Helper()
	p := r.dial(grpc.WithInitialWindowSize(64<<10), grpc.WithInitialConnWindowSize(64<<10))
	var err error
	if p.stream, err = p.conn.NewStream(r.t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		"/BiRequestStream/requestBiStream"); err != nil {
		r.t.Fatal(err)
	}
	before := r.server.Len()
	p.send(typeSetup, `{"clientVersion":"deaf"}`)
	eventually(r.t, "set up", func() bool { return r.server.Len() == before+1 })
	var c *client
	for _, x := range r.server.allClients() {
		if x.version == "deaf" {
			c = x
		}
	}
	c.addSubscription(key, "", auth.Identity{})
	eventually(r.t, "the server is stuck", func() bool {
		r.notify(key)
		p.send("NotifySubscriberResponse", fmt.Sprintf(`{"requestId":"%d"}`,
			r.server.lastRequestID.Load())) // ack the latest push without reading it
		since := c.sendingSince.Load()
		return since != 0 && time.Since(time.Unix(0, since)) > 200*time.Millisecond
	})
	return p, c
}

// A subscriber that does not read delays no other client, has at most one pending push, and is
// ejected.
func TestBlockedSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		key := naming.Key{Namespace: "public", Group: "g", Name: "large"}
		r.registerMany(key, 1000)
		w := r.newCanary()
		_, c := r.blockedSubscriber(key)
		for range 1000 {
			r.notify(key)
		}
		for range 20 {
			start := time.Now()
			if w.assertServed(); time.Since(start) >= ackTimeout {
				t.Errorf("the push to another subscriber took %v", time.Since(start))
			}
		}
		c.mu.Lock()
		if len(c.subs) != 1 || len(c.acks) > 1 || !c.subs[key].dirty {
			t.Errorf("%d subscriptions, %d pending acks", len(c.subs), len(c.acks))
		}
		c.mu.Unlock()
		c.checkLiveness(time.Now().Add(idleTimeout / 2))
		if r.server.Len() != 2 {
			t.Fatal("ejected at once")
		}
		c.checkLiveness(time.Now().Add(idleTimeout + time.Second))
		eventually(t, "the blocked client is gone", func() bool { return r.server.Len() == 1 && r.open() == 1 })
		if r.ejected.Load() != 1 {
			t.Error("the registry was not told that the client is unresponsive")
		}
		c.sender.wg.Wait()
		w.assertServed()
	})
}

// If a stream is half-closed while the server is blocked sending, its connection is closed.
func TestHalfClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		key := naming.Key{Namespace: "public", Group: "g", Name: "large"}
		r.registerMany(key, 1000)
		p, c := r.blockedSubscriber(key)
		if err := p.stream.CloseSend(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * shutdownGrace)
		synctest.Wait()
		if c.sendingSince.Load() != 0 {
			t.Fatal("the server is still stuck")
		}
		if r.server.Len() != 0 || r.open() != 0 {
			t.Error("the client was not removed")
		}
	})
}

// A subscriber that reads but never acks gets one push and no more until the ack timeout. Other
// subscribers get every change.
func TestNeverAcknowledges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		w, p := r.newCanary(), r.dial()
		p.setup()
		p.call(typeSubscribe, `{"serviceName":"witnessed","groupName":"g","subscribe":true}`)
		const states = 20
		for range states {
			w.assertServed()
		}
		if kind, _ := p.awaitPush(); kind != typeNotify {
			t.Errorf("pushed %s", kind)
		}
		if n := len(p.pushes); n != 0 {
			t.Errorf("%d more pushes", n)
		}
		for _, c := range r.server.allClients() {
			c.mu.Lock()
			if len(c.acks) > 1 {
				t.Errorf("%d pending acks", len(c.acks))
			}
			c.mu.Unlock()
		}
		eventually(t, "all acknowledgements are counted", func() bool { return r.server.Pushes().Acked == states })
		if s := r.server.Pushes(); s.Sent != states+1 || s.Failed != 0 || s.MaxLatency <= 0 || s.TotalLatency < s.MaxLatency {
			t.Errorf("push stats: %+v", s)
		}
	})
}

// A client that is closed in several ways concurrently is cleaned up once.
func TestConcurrentClose(t *testing.T) {
	r := newRig(t, nil)
	w := r.newCanary()
	for range 30 {
		p := r.dial()
		p.setup()
		p.call(typeSubscribe, `{"serviceName":"witnessed","groupName":"g","subscribe":true}`)
		var c *client
		for _, x := range r.server.allClients() {
			if x.transport.id != "" && x.version == "Test:v1" && c == nil || c != nil && x.connectedAt.After(c.connectedAt) {
				c = x
			}
		}
		var wg sync.WaitGroup
		for _, end := range []func(){
			func() { c.eject("test", time.Now()) },
			func() { r.server.removeClient(c) },
			func() { p.conn.Close() },
			func() { _ = p.stream.CloseSend() },
			func() { r.notify(naming.Key{Namespace: "public", Group: "g", Name: "witnessed"}) },
			c.close, c.close,
		} {
			wg.Go(end)
		}
		wg.Wait()
		r.server.removeClient(c)
		c.checkLiveness(time.Now().Add(time.Hour))
	}
	eventually(t, "one client", func() bool { return r.server.Len() == 1 && r.open() == 1 })
	w.assertServed()
}

// Limits reject new clients, and reset existing ones when the limits are lowered.
func TestLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Limits{
			Total: 3, PerAddress: 2, Addresses: map[string]int{"10.0.0.1": 0, "10.0.0.2": 5, "10.0.0.3": -1}, Apps: map[string]int{"batch": 1},
		}
		for _, tt := range []struct {
			all, fromIP int
			ip, app     string
			rejected    bool
		}{
			{0, 0, "10.0.0.9", "", false}, {2, 1, "10.0.0.9", "", false}, {2, 2, "10.0.0.9", "", true}, {3, 0, "10.0.0.9", "", true},
			{0, 0, "10.0.0.1", "", true}, {2, 2, "10.0.0.2", "batch", false}, {2, 2, "10.0.0.3", "", true},
			{1, 1, "10.0.0.9", "batch", true}, {1, 1, "10.0.0.3", "batch", true},
		} {
			if err := l.admit(tt.all, tt.fromIP, tt.ip, tt.app); (err != nil) != tt.rejected {
				t.Errorf("%+v: %v", tt, err)
			}
		}
		if err := (&Limits{}).admit(1e6, 1e6, "10.0.0.1", "x"); err != nil {
			t.Errorf("without limits: %v", err)
		}

		now := DefaultLimits
		var mu sync.Mutex
		r := newMemRig(t, func(cfg *Config) {
			cfg.Limits = func() *Limits { mu.Lock(); defer mu.Unlock(); return now }
		})
		var peers []*peer
		for range 5 {
			p := r.dial()
			p.setup()
			p.call(typeHealthCheck, `{}`)
			peers = append(peers, p)
		}
		count := func(l *Limits) int {
			mu.Lock()
			now = l
			mu.Unlock()
			return len(r.server.excess())
		}
		for _, tt := range []struct {
			l    Limits
			want int
		}{
			{Limits{}, 0}, {Limits{Total: 5}, 0}, {Limits{Total: 3}, 2}, {Limits{PerAddress: 4}, 1},
			{Limits{Total: 2, PerAddress: 4}, 3}, {Limits{Apps: map[string]int{"app": 1}}, 4},
			{Limits{Addresses: map[string]int{"127.0.0.1": 0}}, 5},
		} {
			if n := count(&tt.l); n != tt.want {
				t.Errorf("%+v: %d excess clients, want %d", tt.l, n, tt.want)
			}
		}
		count(&Limits{Total: 4})
		reset := func() (n int) {
			for _, p := range peers {
				n += len(p.pushes)
			}
			return n
		}
		eventually(t, "one client is reset", func() bool { return reset() == 1 })
		if n := count(&Limits{Total: 4}); n != 0 {
			t.Errorf("%d more are reset before the first has gone", n)
		}
	})
}

// Operators can list the clients and redirect them.
func TestListAndResetClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		a, b := r.dial(), r.dial()
		a.setup()
		a.call(typeHealthCheck, `{}`)
		time.Sleep(time.Millisecond) // b is the newer one
		b.setup()
		b.call(typeHealthCheck, `{}`)
		list := r.server.Clients()
		if len(list) != 2 || list[0].ID == list[1].ID || list[0].App != "app" || list[0].Version != "Test:v1" ||
			list[0].Labels["module"] != "naming" || list[0].Since.IsZero() || list[0].LastActive.Before(list[0].Since.Add(-time.Second)) {
			t.Fatalf("%+v", list)
		}
		if n := r.server.Shrink(1, "10.0.0.7:8848"); n != 1 {
			t.Errorf("%d clients were reset", n)
		}
		kind, body := b.awaitPush() // the newest client goes first
		if kind != typeReset || body["serverIp"] != "10.0.0.7" || body["serverPort"] != "8848" {
			t.Errorf("pushed %s %v", kind, body)
		}
		if n := r.server.Shrink(1, "10.0.0.8:8848"); n != 0 {
			t.Errorf("%d clients were redirected again", n)
		}
		for _, to := range []Redirect{"", "nowhere"} {
			r.server.Reset(list[0].ID, to)
			r.server.Reset(list[1].ID, to)
			if kind, body := a.awaitPush(); kind != typeReset || body["serverIp"] != nil || body["requestId"] == "" {
				t.Errorf("pushed %s %v", kind, body)
			}
		}
		r.server.Reset("nobody", "")
		if n := r.server.Shrink(-1, ""); n != 2 {
			t.Errorf("%d clients were reset", n)
		}
		if strings.Contains(string(r.server.resetMessage("", "").payload().GetBody().GetValue()), "serverIp") {
			t.Error("a reset without a target has a serverIp")
		}
	})
}

// A client's instances are removed when it disconnects, unless it was asked to reconnect elsewhere.
// A client that ignores that request is disconnected.
func TestResetKeepsInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		key := naming.Key{Namespace: "public", Group: "g", Name: "orders"}
		for _, tt := range []struct{ reset, stays bool }{{}, {reset: true}, {reset: true, stays: true}} {
			p := r.dial()
			p.setup()
			if _, got := p.call(typeInstance, `{`+orders+`,"type":"registerInstance",`+instanceJSON("10.0.0.1")+`}`); !strings.Contains(got,
				`"success":true`) {
				t.Fatal(got)
			}
			c := r.server.allClients()[0]
			if tt.reset {
				r.server.Shrink(0, "")
				p.awaitPush()
			}
			if tt.stays {
				c.checkLiveness(time.Now().Add(reconnectTimeout / 2))
				r.server.Shrink(0, "") // a second reset does not extend the deadline
				if p.awaitPush(); r.server.Len() != 1 {
					t.Fatal("ejected before the reconnect timeout")
				}
				c.checkLiveness(time.Now().Add(reconnectTimeout))
			} else {
				p.conn.Close()
			}
			eventually(t, "the client is gone", func() bool { return r.server.Len() == 0 && r.open() == 0 })
			if listed := r.View(key) != nil && len(r.View(key).Instances) == 1; listed != tt.reset {
				t.Errorf("%+v: listed %v", tt, listed)
			}
		}
	})
}
