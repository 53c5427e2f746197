package sim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// stopAll stops nodes at once, and begins an outage.
func (w *world) stopAll(gracefully bool, names ...string) {
	w.trace("stop %v, gracefully: %v", names, gracefully)
	w.begin(stoppingAll, "")
	var wg sync.WaitGroup
	for _, name := range names {
		if gracefully {
			wg.Go(w.node(name).leave)
		} else {
			w.node(name).kill()
		}
	}
	wg.Wait()
	w.end(stoppingAll)
	w.begin(outage, "")
}

// startApart starts nodes one after another. The outage ends with the second.
func (w *world) startApart(apart time.Duration, names ...string) {
	w.start(names[0])
	time.Sleep(apart)
	w.start(names[1])
	w.within(15*time.Second, "a node is serving", func() bool { return len(w.serving()) > 0 })
	w.check.checkAll() // its first lists, which the periodic check may miss
	for _, name := range names[2:] {
		time.Sleep(apart)
		w.restart(name)
	}
	w.within(15*time.Second, "all are serving", func() bool { return len(w.serving()) == len(names) })
}

// restartAll restarts all nodes, in a random order.
func (w *world) restartAll(gracefully bool, down, apart time.Duration) string {
	w.stopAll(gracefully, w.names...)
	time.Sleep(down)
	order := slices.Clone(w.names)
	w.rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	w.startApart(apart, order...)
	return fmt.Sprintf("gracefully: %v, down for %v, %v started %v apart", gracefully, down, order, apart)
}

// Clients that take seconds to connect, and do so twice, stay listed through restarts. Those that die
// meanwhile expire.
func TestRestartIsInvisible(t *testing.T) {
	tier.CI(t)
	for name, restart := range map[string]func(*stage){
		"rolling": func(s *stage) {
			for _, name := range s.names {
				s.recordEvent()
				s.node(name).leave()
				s.restart(name)
				time.Sleep(6 * time.Second)
			}
		},
		"twice": func(s *stage) {
			s.restartAll(true, time.Second, 0)
			s.restartAll(false, time.Second, 0)
		},
		"a long wait for the second node": func(s *stage) { s.restartAll(false, time.Second, 2*naming.ConnectionGrace) },
		"a lost snapshot": func(s *stage) {
			s.stopAll(false, s.names...)
			if err := os.Remove(s.node("a").dataFile("replica.log")); err != nil {
				s.t.Fatal(err)
			}
			s.net.Block("b", "a", simnet.ActorPort, simnet.Discard) // gossip is faster than the first sync
			time.AfterFunc(2500*time.Millisecond, s.net.Heal)
			s.startApart(time.Second, "b", "a", "c")
		},
		"one stops after another": func(s *stage) {
			for _, name := range []string{"a", "b"} {
				s.recordEvent()
				s.node(name).leave()
				time.Sleep(12 * time.Second)
			}
			s.stopAll(true, "c")
			s.startApart(0, "a", "c", "b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(s *stage) {
				s.beaters("b", time.Hour)
				clients := s.providers("a")
				for i, c := range clients {
					c.locked(func() { c.connectTime, c.twice = time.Duration(i%5)*time.Second, true })
				}
				s.after(time.Second, clients[:2], dieClosing)
				restart(s)
				time.Sleep(lostNodeLimit + time.Second)
			})
		})
	}
}

// A node that returns to a running cluster does not bring back what its snapshot has.
func TestOldSnapshotIsDiscarded(t *testing.T) {
	tier.CI(t)
	onStage(t, func(s *stage) {
		s.beaters("a", 0)
		s.after(5*time.Second, s.providers("a"), dieClosing)
		s.recordEvent()
		s.kill("c")
		time.Sleep(2 * tombstoneOutlived)
		s.restart("c")
		time.Sleep(mergeLimit)
	})
}

// The log beside a store that has been archived is not that of the new cluster.
func TestSnapshotWithoutStoreIsIgnored(t *testing.T) {
	tier.CI(t)
	inWorld(t, 1, threeNodes, func(w *world) {
		w.startAll()
		key := serviceKey("orders")
		w.must(w.node("a"), key, naming.Register{Instance: instance("10.1.0.1", true)})
		w.stopAll(true, w.names...)
		log := w.node("a").dataFile("replica.log")
		for _, name := range w.names {
			w.wipe(name)
		}
		kept := w.node("a").dataFile("replica.log")
		if err := errors.Join(os.MkdirAll(filepath.Dir(kept), 0o700), os.Rename(log, kept)); err != nil {
			w.t.Fatal(err)
		}
		w.startAll()
		if w.node("a").findInstance(key, "10.1.0.1", true) != nil {
			w.t.Error("an instance of the old cluster is listed")
		}
	})
}
