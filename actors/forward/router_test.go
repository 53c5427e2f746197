package forward_test

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/service"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// Copies of a command would lengthen the queue of a thin link, but a lost response must not fail the call.
func TestCommandIsResentLateDuringATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		a := w.nodes["a"]
		a.slow.Store(true)
		var replies atomic.Int32
		w.drop = func(_, _ string, m proto.Message) bool {
			_, ok := m.(*actorpb.Replies)
			return ok && replies.Add(1) == 1
		}
		began := time.Now()
		if _, err := a.router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil || time.Since(began) < timeouts.MaxPause {
			t.Errorf("returned after %v, with the error %v; want one late resend", time.Since(began), err)
		}
	})
}

// A command without a response is resent, always with the same version.
func TestCommandIsResentUntilResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		commands, replies := 0, 0
		w.drop = func(_, _ string, m proto.Message) bool {
			switch m.(type) {
			case *actorpb.Commands:
				commands++
				return commands == 1
			case *actorpb.Replies:
				replies++
				return replies == 1
			}
			return false
		}
		started := time.Now()
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(started); d > 2*time.Second {
			t.Errorf("responded after %v", d)
		}
		executed := w.nodes["b"].executed
		if len(executed) != 2 || executed[0].Version != executed[1].Version || executed[0].Version == (naming.Version{}) {
			t.Errorf("executed: %v", executed)
		}
		if v := w.nodes["a"].views.View(key); v == nil || len(v.Instances) != 1 {
			t.Error("the instance is not visible on the forwarding node")
		}
	})
}

// The owner is lost, or hands its services over, while a command is in flight.
func TestOwnerChanges(t *testing.T) {
	for name, change := range map[string]func(w *network){
		"just before it is sent": func(w *network) {
			w.afterLookup = func(lookups int) {
				if lookups == 2 { // the first lookup checks whether a is the owner
					w.nodes["a"].router.SetPeers(map[string]bool{"c": true})
					w.setOwner("c")
				}
			}
		},
		"before the response": func(w *network) {
			time.AfterFunc(100*time.Millisecond, func() {
				w.nodes["a"].router.SetPeers(map[string]bool{"c": true})
				w.setOwner("c")
			})
		},
		"while the old owner stays a peer": func(w *network) { time.AfterFunc(100*time.Millisecond, func() { w.setOwner("c") }) },
		"to the forwarding node":           func(w *network) { time.AfterFunc(100*time.Millisecond, func() { w.setOwner("a") }) },
		"after a time without an owner": func(w *network) {
			time.AfterFunc(100*time.Millisecond, func() { w.setOwner("") })
			time.AfterFunc(500*time.Millisecond, func() { w.setOwner("c") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := startNodes(t, "b", "a", "b", "c")
				w.drop = func(_, to string, _ proto.Message) bool { return to == "b" } // b is dead
				change(w)
				started := time.Now()
				if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
					t.Fatal(err)
				}
				if d := time.Since(started); d > 700*time.Millisecond {
					t.Errorf("responded after %v", d)
				}
				if n := len(w.nodes[w.owner].executed); n != 1 {
					t.Errorf("executed %d times", n)
				}
			})
		})
	}
}

// A node becomes the owner just as the response arrives: its services are notified of the change,
// or execute the command themselves.
func TestResponseToTheNextOwner(t *testing.T) {
	for range 20 { // the response races with the ownership change
		synctest.Test(t, func(t *testing.T) {
			w := startNodes(t, "b", "a", "b")
			w.afterLookup = func(lookups int) {
				if lookups == 3 { // the command has been sent
					time.Sleep(10 * time.Millisecond)
					w.setOwner("a")
				}
			}
			a := w.nodes["a"]
			if _, err := a.router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // an unread response is merged in the background
			if !a.changed && len(a.executed) == 0 {
				t.Fatal("the services are not notified of the instance")
			}
		})
	}
}

// The services have left b already, and a does not know yet.
func TestServicesAreMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		w.nodes["b"].moved = true
		time.AfterFunc(300*time.Millisecond, func() { w.setOwner("a") })
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil ||
			len(w.nodes["a"].executed) != 1 {
			t.Errorf("%v, executed: %v", err, w.nodes["a"].executed)
		}
	})
}

// A request that gets no response fails as unavailable, after the expected time.
func TestNoResponse(t *testing.T) {
	for name, tt := range map[string]struct {
		cmd    naming.Command
		change func(w *network)
		after  time.Duration
	}{
		"no owner":                   {naming.RemoveService{}, func(w *network) { w.setOwner("") }, timeouts.Request},
		"the owner does not respond": {naming.Register{Instance: instance()}, func(w *network) {}, timeouts.Request},
		"the command is not idempotent": {naming.CreateService{}, func(w *network) {
			time.AfterFunc(time.Second, func() { w.nodes["a"].router.ConnectionLost("b") })
		}, time.Second},
		"this node has stalled":                  {naming.Register{Instance: instance()}, func(w *network) { w.nodes["a"].paused = true }, 0},
		"this node has stalled and is the owner": {naming.RemoveService{}, func(w *network) { w.setOwner("a"); w.nodes["a"].paused = true }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := startNodes(t, "b", "a", "b")
				w.drop = func(string, string, proto.Message) bool { return true }
				tt.change(w)
				started := time.Now()
				_, err := w.nodes["a"].router.Do(t.Context(), key, tt.cmd)
				if errdefs.KindOf(err) != errdefs.KindUnavailable || time.Since(started) != tt.after {
					t.Errorf("after %v: %v", time.Since(started), err)
				}
			})
		})
	}
}

// A response that comes after its caller has timed out is merged, unless it is older than a tombstone could be.
func TestLateResponse(t *testing.T) {
	for late, listed := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			w := startNodes(t, "b", "a", "b")
			held := make(chan proto.Message, 1)
			w.drop = func(_, to string, m proto.Message) bool {
				if to == "a" && len(held) == 0 {
					held <- m
				}
				return to == "a"
			}
			a := w.nodes["a"]
			if _, err := a.router.Do(t.Context(), key, naming.Register{Instance: instance()}); err == nil {
				t.Fatal("no timeout")
			}
			time.Sleep(late)
			a.router.Receive("b", <-held)
			if synctest.Wait(); (a.views.View(key) != nil) != listed {
				t.Errorf("%v after the timeout: listed is %t", late, !listed)
			}
		})
	}
}

// The heartbeat of a healthy instance gets an immediate response on any node. The owner decides on
// all others.
func TestHeartbeats(t *testing.T) {
	for health, local := range map[naming.Health]bool{naming.Healthy: true, naming.Unhealthy: false, naming.Expired: false} {
		synctest.Test(t, func(t *testing.T) {
			w := startNodes(t, "b", "a", "b")
			a, b := w.nodes["a"], w.nodes["b"]
			a.addInstance(instance(), health)
			started := time.Now()
			res, err := a.router.Do(t.Context(), key, naming.Beat{Addr: instance().Addr()})
			if err != nil || !res.Known || time.Since(started) == 0 != local || len(b.executed) == 0 != local {
				t.Errorf("health %v: %+v, %v after %v; b executed %d commands", health, res, err, time.Since(started), len(b.executed))
			}
			time.Sleep(time.Second)
			synctest.Wait()
			if local && (len(b.beats) != 1 || !a.router.Idle()) {
				t.Errorf("the owner received %d heartbeats", len(b.beats))
			}
		})
	}
}

// While commands queue up for the owner, the heartbeat of an unhealthy instance does not wait behind
// them, unless the instance may be removed before it arrives.
func TestHeartbeatsOnACongestedLink(t *testing.T) {
	for _, tt := range []struct {
		health   naming.Health
		silence  time.Duration // since it got that state
		atOnce   bool
		interval time.Duration // the switch clientBeatInterval
	}{
		{naming.Unhealthy, 10 * time.Second, true, 0},
		{naming.Unhealthy, 14 * time.Second, false, 0},
		{naming.Unhealthy, time.Minute, true, time.Minute},
		{naming.Expired, 0, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := startNodes(t, "b", "a", "b")
			w.drop = func(_, _ string, m proto.Message) bool { _, ok := m.(*actorpb.Commands); return ok }
			a, b, in := w.nodes["a"], w.nodes["b"], instance()
			in.Clock = &naming.BeatClock{}
			a.views.SetBeatInterval(tt.interval)
			a.addInstance(in, tt.health)
			time.Sleep(tt.silence)
			var queued sync.WaitGroup
			for range 10 {
				queued.Go(func() { a.router.Do(t.Context(), key, naming.UpdateService{}) })
			}
			synctest.Wait()
			res, err := a.router.Do(t.Context(), key, naming.Beat{Addr: in.Addr()})
			queued.Wait()
			b.mu.Lock()
			defer b.mu.Unlock()
			if res.Known != tt.atOnce || err == nil != tt.atOnce || len(b.beats) == 1 != tt.atOnce {
				t.Errorf("%+v: %+v, %v; the owner received %d heartbeats", tt, res, err, len(b.beats))
			}
		})
	}
}

func TestHeartbeatDoesNotWaitDuringABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, in := startNodes(t, "unreachable", "a").nodes["a"], instance()
		in.Clock = &naming.BeatClock{}
		a.addInstance(in, naming.Unhealthy)
		a.backlog = true
		time.Sleep(naming.DefaultDeleteTimeout)
		if res, err := a.router.Do(t.Context(), key, naming.Beat{Addr: in.Addr()}); !res.Known || a.router.Idle() {
			t.Errorf("got %+v, %v; want it accepted and queued", res, err)
		}
	})
}

// An owner that is behind gets no copies of what it has yet to read, but it does of what was lost.
func TestHeartbeatsForAnOwnerThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		a, b := w.nodes["a"], w.nodes["b"]
		const batches, lost = 20, 15
		var sent int
		var read time.Time
		w.drop = func(_, _ string, m proto.Message) bool {
			if _, ok := m.(*actorpb.Beats); !ok {
				return false
			}
			if sent++; sent != lost {
				read = time.Now().Add(max(0, time.Until(read)) + timeouts.RetryInterval/2)
				time.AfterFunc(time.Until(read), func() { b.router.Receive("a", m) })
			}
			return true
		}
		for range batches {
			a.router.Forward(key, []service.Heartbeat{{Addr: instance().Addr(), At: a.clock.Now()}})
			time.Sleep(timeouts.BeatBatchDelay + time.Millisecond)
		}
		time.Sleep(naming.DefaultBeatTimeout)
		synctest.Wait()
		if len(b.beats) != batches || !a.router.Idle() {
			t.Errorf("the owner received %d heartbeats, want %d", len(b.beats), batches)
		}
	})
}

// Heartbeats reach the final owner of the service exactly once, with their age.
func TestHeartbeatsFollowTheService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b", "c")
		w.drop = func(_, to string, _ proto.Message) bool { return to == "b" }
		a := w.nodes["a"]
		time.Sleep(time.Second)
		sent := a.clock.Now()
		a.addInstance(instance(), naming.Healthy)
		if _, err := a.router.Do(t.Context(), key, naming.Beat{Addr: instance().Addr()}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		w.setOwner("") // b is dead, and its services have no owner yet
		time.Sleep(2 * time.Second)
		if a.router.Idle() {
			t.Error("unacknowledged heartbeats were dropped")
		}
		w.setOwner("c")
		time.Sleep(time.Second)
		synctest.Wait()
		beats := w.nodes["c"].beats
		if len(beats) != 1 || len(w.nodes["b"].beats) != 0 || !a.router.Idle() {
			t.Fatalf("c received %v, b %v", beats, w.nodes["b"].beats)
		}
		if d := beats[0].At.Since(sent); d < -2*time.Millisecond || d > 2*time.Millisecond {
			t.Errorf("the heartbeat time is off by %v", d)
		}
	})
}

// A node acknowledges a durable write only once it is visible there.
func TestAcknowledgedWriteIsVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		a := w.nodes["a"]
		w.nodes["b"].log.advance(7)
		if _, err := a.router.Do(t.Context(), key, naming.UpdateService{}); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("a node that never receives the write responds %v", err)
		}
		time.AfterFunc(3*time.Second, func() { a.log.advance(7) })
		if _, err := a.router.Do(t.Context(), key, naming.UpdateService{}); err != nil || a.log.Index() != 7 {
			t.Errorf("response %v at index %d", err, a.log.Index())
		}
	})
}

// The store recognizes a retry by its version, so the version stays once an attempt may have been
// executed. Until then the owner can ask for a later one.
func TestVersionOfADurableRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b", "c")
		w.nodes["b"].moved = true
		var sent []naming.Version
		w.drop = func(_, to string, m proto.Message) bool {
			if m, ok := m.(*actorpb.Commands); ok {
				sent = append(sent, m.Commands[0].NamingVersion())
			}
			return to == "b" && len(sent) == 2
		}
		time.AfterFunc(time.Second, func() { w.setOwner("c") })
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.UpdateService{}); err != nil {
			t.Fatal(err)
		}
		if len(sent) != 3 || sent[0] == sent[1] || sent[1] != sent[2] {
			t.Errorf("versions of a rejected, a lost and a successful attempt: %v", sent)
		}
	})
}

// A node that is considered lost while its command executes, and then comes back, gets the
// response, because durable commands are not resent.
func TestResponseToARejoinedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		b := w.nodes["b"]
		b.beforeReply = func() { b.router.SetPeers(nil); time.Sleep(time.Millisecond) }
		started := time.Now()
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.UpdateService{}); err != nil || time.Since(started) > time.Second {
			t.Errorf("after %v: %v", time.Since(started), err)
		}
	})
}

// A command that a network partition delayed past its deadline is not executed.
func TestExpiredCommandIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		b := w.nodes["b"]
		var late proto.Message
		w.drop = func(_, to string, message proto.Message) bool {
			if to == "b" && late == nil {
				late = proto.Clone(message)
			}
			return true
		}
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.UpdateService{}); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
		b.router.Receive("a", late)
		synctest.Wait()
		if len(b.executed) != 0 {
			t.Errorf("executed: %+v", b.executed)
		}
	})
}

// An unresponsive owner costs a bounded number of waiting requests; more are rejected immediately.
// Requests succeed again once it responds.
func TestFullQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		w.drop = func(string, string, proto.Message) bool { return true }
		const limit = 20_000
		register := func() error {
			_, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()})
			return err
		}
		results := make(chan error, limit)
		for range limit {
			go func() { results <- register() }()
		}
		synctest.Wait()
		started := time.Now()
		if err := register(); errdefs.KindOf(err) != errdefs.KindUnavailable || time.Since(started) > 0 {
			t.Errorf("the request over the limit returned after %v: %v", time.Since(started), err)
		}
		w.mu.Lock()
		w.drop = nil
		w.mu.Unlock()
		for range limit {
			if err := <-results; err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A burst of commands starts many workers. Few of them stay.
func TestWorkersExitAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startNodes(t, "b", "a", "b").nodes["b"]
		synctest.Wait()
		before := runtime.NumGoroutine()
		b.mu.Lock()
		for range 1000 {
			b.router.Receive("a", &actorpb.Commands{})
		}
		b.mu.Unlock()
		synctest.Wait()
		if more := runtime.NumGoroutine() - before; more > 100 {
			t.Errorf("there are %d more goroutines than before", more)
		}
	})
}

// Commands are batched while a response is outstanding, but only briefly, since it may be lost.
func TestCommandsAreBatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		var sent []int
		w.drop = func(_, _ string, m proto.Message) bool {
			c, ok := m.(*actorpb.Commands)
			if ok {
				sent = append(sent, len(c.Commands))
			}
			return ok && len(sent) == 1
		}
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(100 * time.Microsecond)
		}
		time.Sleep(10 * time.Millisecond)
		w.mu.Lock()
		if !slices.Equal(sent, []int{1, 9}) {
			t.Errorf("batch sizes %v", sent)
		}
		w.mu.Unlock()
		all.Wait()
	})
}

// A full batch is sent immediately.
func TestManyCommandsAreSentAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b")
		sent := 0
		w.drop = func(_, _ string, m proto.Message) bool {
			if c, ok := m.(*actorpb.Commands); ok {
				sent += len(c.Commands)
			}
			return false
		}
		var all sync.WaitGroup
		for range 2000 {
			all.Go(func() {
				if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		w.mu.Lock()
		if sent < 1700 {
			t.Errorf("%d commands are sent before the first response", sent)
		}
		w.mu.Unlock()
		all.Wait()
	})
}
