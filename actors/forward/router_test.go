package forward_test

import (
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
)

// A command without a response is resent, always with the same version.
func TestCommandIsResentUntilResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b")
		commands, replies := 0, 0
		w.lose = func(_, _ string, m proto.Message) bool {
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
		begun := time.Now()
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(begun); d > 2*time.Second {
			t.Errorf("answered after %v", d)
		}
		done := w.nodes["b"].done
		if len(done) != 2 || done[0].Version != done[1].Version || done[0].Version == (naming.Version{}) {
			t.Errorf("carried out: %v", done)
		}
		if v := w.nodes["a"].views.View(key); v == nil || len(v.Instances) != 1 {
			t.Error("who asked does not find it on its node")
		}
	})
}

// The owner is lost, or hands its services over, while a command is in flight.
func TestOwnerChanges(t *testing.T) {
	for name, change := range map[string]func(w *world){
		"just before it is sent": func(w *world) {
			w.after = func(asked int) {
				if asked == 2 { // once to see whether it is a itself
					w.nodes["a"].router.SetPeers(map[string]bool{"c": true})
					w.own("c")
				}
			}
		},
		"before the answer": func(w *world) {
			time.AfterFunc(100*time.Millisecond, func() {
				w.nodes["a"].router.SetPeers(map[string]bool{"c": true})
				w.own("c")
			})
		},
		"without a sign of it": func(w *world) { time.AfterFunc(100*time.Millisecond, func() { w.own("c") }) },
		"and this node has it": func(w *world) { time.AfterFunc(100*time.Millisecond, func() { w.own("a") }) },
		"and nobody has it for a while": func(w *world) {
			time.AfterFunc(100*time.Millisecond, func() { w.own("") })
			time.AfterFunc(500*time.Millisecond, func() { w.own("c") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := begin(t, "b", "a", "b", "c")
				w.lose = func(_, to string, _ proto.Message) bool { return to == "b" } // it is dead
				change(w)
				begun := time.Now()
				if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
					t.Fatal(err)
				}
				if d := time.Since(begun); d > 700*time.Millisecond {
					t.Errorf("answered after %v", d)
				}
				if n := len(w.nodes[w.owner].done); n != 1 {
					t.Errorf("carried out %d times", n)
				}
			})
		})
	}
}

// A node becomes the owner just as the response arrives: its services are notified of the change,
// or execute the command themselves.
func TestResponseToTheNextOwner(t *testing.T) {
	for range 20 { // the answer and the news of the move are there at once
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, "b", "a", "b")
			w.after = func(asked int) {
				if asked == 3 { // the command has been sent
					time.Sleep(10 * time.Millisecond)
					w.own("a")
				}
			}
			a := w.nodes["a"]
			if _, err := a.router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
				t.Fatal(err)
			}
			if !a.changed && len(a.done) == 0 {
				t.Fatal("the services do not hear of the instance")
			}
		})
	}
}

// The services have left b already, and a does not know yet.
func TestServicesAreMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b")
		w.nodes["b"].moved = true
		time.AfterFunc(300*time.Millisecond, func() { w.own("a") })
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil || len(w.nodes["a"].done) != 1 {
			t.Errorf("%v, carried out: %v", err, w.nodes["a"].done)
		}
	})
}

// Requests that fail report why.
func TestNoResponse(t *testing.T) {
	for name, tt := range map[string]struct {
		cmd    naming.Command
		change func(w *world)
		after  time.Duration
	}{
		"nobody owns the service":       {naming.RemoveService{}, func(w *world) { w.own("") }, naming.MaxRequestTime},
		"the owner does not answer":     {naming.Register{Instance: instance()}, func(w *world) {}, naming.MaxRequestTime},
		"it must not be done twice":     {naming.CreateService{}, func(w *world) { time.AfterFunc(time.Second, func() { w.nodes["a"].router.ConnectionLost("b") }) }, time.Second},
		"this node has stood still":     {naming.Register{Instance: instance()}, func(w *world) { w.nodes["a"].stood = true }, 0},
		"this one too, and is asked so": {naming.RemoveService{}, func(w *world) { w.own("a"); w.nodes["a"].stood = true }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := begin(t, "b", "a", "b")
				w.lose = func(string, string, proto.Message) bool { return true }
				tt.change(w)
				begun := time.Now()
				_, err := w.nodes["a"].router.Do(t.Context(), key, tt.cmd)
				if naming.KindOf(err) != naming.KindUnavailable || time.Since(begun) != tt.after {
					t.Errorf("after %v: %v", time.Since(begun), err)
				}
			})
		})
	}
}

// The heartbeat of a healthy instance gets an immediate response on any node. The owner decides on
// all others.
func TestHeartbeats(t *testing.T) {
	for health, credited := range map[naming.Health]bool{naming.Healthy: true, naming.Unhealthy: false, naming.Expired: false} {
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, "b", "a", "b")
			a, b := w.nodes["a"], w.nodes["b"]
			a.lists(instance(), health)
			begun := time.Now()
			res, err := a.router.Do(t.Context(), key, naming.Beat{Addr: instance().Addr()})
			if err != nil || !res.Known || time.Since(begun) == 0 != credited || len(b.done) == 0 != credited {
				t.Errorf("health %v: %+v, %v after %v; b is asked %d times", health, res, err, time.Since(begun), len(b.done))
			}
			time.Sleep(time.Second)
			synctest.Wait()
			if credited && (len(b.heard) != 1 || !a.router.Idle()) {
				t.Errorf("the owner hears %d heartbeats", len(b.heard))
			}
		})
	}
}

// Heartbeats reach the final owner of the service exactly once, with their age.
func TestHeartbeatsFollowTheService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b", "c")
		w.lose = func(_, to string, _ proto.Message) bool { return to == "b" }
		a := w.nodes["a"]
		time.Sleep(time.Second)
		sent := a.clock.Now()
		a.lists(instance(), naming.Healthy)
		if _, err := a.router.Do(t.Context(), key, naming.Beat{Addr: instance().Addr()}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		w.own("") // b is dead, and nobody has its services yet
		time.Sleep(2 * time.Second)
		if a.router.Idle() {
			t.Error("it forgets heartbeats that nobody has taken")
		}
		w.own("c")
		time.Sleep(time.Second)
		synctest.Wait()
		heard := w.nodes["c"].heard
		if len(heard) != 1 || len(w.nodes["b"].heard) != 0 || !a.router.Idle() {
			t.Fatalf("c hears %v, b %v", heard, w.nodes["b"].heard)
		}
		if d := heard[0].At.Since(sent); d < -2*time.Millisecond || d > 2*time.Millisecond {
			t.Errorf("it takes the heartbeat for %v younger than it is", d)
		}
	})
}

// A node acknowledges a durable write only once it is visible there.
func TestAcknowledgedWriteIsVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b")
		a := w.nodes["a"]
		w.nodes["b"].log.advance(7)
		if _, err := a.router.Do(t.Context(), key, naming.UpdateService{}); naming.KindOf(err) != naming.KindUnavailable {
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
		w := begin(t, "b", "a", "b", "c")
		w.nodes["b"].moved = true
		var sent []naming.Version
		w.lose = func(_, to string, m proto.Message) bool {
			if m, ok := m.(*actorpb.Commands); ok {
				sent = append(sent, m.Commands[0].NamingVersion())
			}
			return to == "b" && len(sent) == 2
		}
		time.AfterFunc(time.Second, func() { w.own("c") })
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
		w := begin(t, "b", "a", "b")
		b := w.nodes["b"]
		b.after = func() { b.router.SetPeers(nil); time.Sleep(time.Millisecond) }
		begun := time.Now()
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.UpdateService{}); err != nil || time.Since(begun) > time.Second {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
	})
}

// Messages that a network partition delayed are delivered when it heals.
func TestCommandThatComesTooLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b")
		b := w.nodes["b"]
		var late proto.Message
		w.lose = func(_, to string, message proto.Message) bool {
			if to == "b" && late == nil {
				late = proto.Clone(message)
			}
			return true
		}
		if _, err := w.nodes["a"].router.Do(t.Context(), key, naming.UpdateService{}); naming.KindOf(err) != naming.KindUnavailable {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
		b.router.Receive("a", late)
		synctest.Wait()
		if len(b.done) != 0 {
			t.Errorf("carried out: %+v", b.done)
		}
	})
}

// An unresponsive owner costs a bounded number of waiting requests; more are rejected immediately.
// Requests succeed again once it responds.
func TestFullQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b")
		w.lose = func(string, string, proto.Message) bool { return true }
		const most = 20_000
		register := func() error {
			_, err := w.nodes["a"].router.Do(t.Context(), key, naming.Register{Instance: instance()})
			return err
		}
		answers := make(chan error, most)
		for range most {
			go func() { answers <- register() }()
		}
		synctest.Wait()
		begun := time.Now()
		if err := register(); naming.KindOf(err) != naming.KindUnavailable || time.Since(begun) > 0 {
			t.Errorf("one more is answered after %v: %v", time.Since(begun), err)
		}
		w.mu.Lock()
		w.lose = nil
		w.mu.Unlock()
		for range most {
			if err := <-answers; err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A burst of commands starts many workers. Few of them stay.
func TestWorkersExitAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := begin(t, "b", "a", "b").nodes["b"]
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
		w := begin(t, "b", "a", "b")
		var sent []int
		w.lose = func(_, _ string, m proto.Message) bool {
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
			t.Errorf("sent are messages of %v commands", sent)
		}
		w.mu.Unlock()
		all.Wait()
	})
}

// A full batch is sent immediately.
func TestManyCommandsAreSentAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "b", "a", "b")
		sent := 0
		w.lose = func(_, _ string, m proto.Message) bool {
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
			t.Errorf("%d commands are sent before one is answered", sent)
		}
		w.mu.Unlock()
		all.Wait()
	})
}
