package sim

import (
	"fmt"
	"sync"
	"time"

	"nactor/internal/naming"
)

// newClients returns the 1.x clients of a script under load.
func (w *world) newClients() (clients []*client) {
	for i, key := range keys(simServices) {
		clients = append(clients, w.newClient(i, key))
	}
	return clients
}

// underLoad runs a script under the checker of lists. Half of the clients live long, the others
// register and deregister all the time, and persistent instances come and go. At the end the nodes
// must agree with each other and with the acknowledged writes.
func (w *world) underLoad(clients []*client, script func()) {
	w.recordEvent()
	quiet, stop := make(chan struct{}), make(chan struct{})
	defer close(stop)
	quiesce := sync.OnceFunc(func() { close(quiet) })
	defer quiesce()
	var writers sync.WaitGroup
	for i, c := range clients {
		if i%2 == 0 {
			writers.Go(func() { c.churn(quiet, stop) })
		} else {
			w.wg.Go(func() {
				c.register(stop)
				c.keepAlive(time.Hour, stop)
			})
		}
	}
	o, check := w.newOperator(), newChecker(w, clients)
	writers.Go(func() { o.run(quiet) })
	w.wg.Go(writers.Wait)
	w.wg.Go(func() { check.run(stop) })
	time.Sleep(time.Second)

	script()

	quiesce()
	writers.Wait()
	w.awaitConvergence(mergeLimit, append(keys(simServices), o.keys...))
	o.check()
	w.expectWritable()
}

// churn registers and deregisters until quiet is closed. Each state lasts until the checker insists on it.
func (c *client) churn(quiet, stop <-chan struct{}) {
	linger := func() bool { return c.sleep(c.randDuration(visibilityLimit+pollInterval, 3*time.Second), quiet) }
	for linger() {
		c.update(func(f *instanceState) { *f = instanceState{phase: starting, inDoubtUntil: f.inDoubtUntil} })
		c.register(stop)
		linger()
		c.deregister(stop)
	}
}

// expectWritable checks that each serving node accepts both kinds of instances, and that all list them.
func (w *world) expectWritable() {
	w.t.Helper()
	for i, n := range w.serving() {
		for _, ephemeral := range []bool{true, false} {
			key, ip := serviceKey(fmt.Sprint("at-", time.Now().UnixMicro())), fmt.Sprint("10.4.0.", i)
			w.must(n, key, naming.Register{Instance: instance(ip, ephemeral)})
			for _, other := range w.serving() {
				w.within(visibilityLimit, other.name+" lists what "+n.name+" accepted", func() bool { return other.findInstance(key, ip, ephemeral) != nil })
			}
		}
	}
}

// waits is what the writers of probe have seen.
type waits struct {
	longest time.Duration // from the first attempt of a write to its acknowledgment
	failed  int           // attempts that failed on all nodes
}

// probe runs f while clients write to services of all owners. Like an SDK, each tries one node after another.
func (w *world) probe(ephemeral bool, nodes func() []*node, f func()) waits {
	var (
		mu      sync.Mutex
		seen    waits
		writers sync.WaitGroup
	)
	done := make(chan struct{})
	finish := sync.OnceFunc(func() {
		close(done)
		writers.Wait()
	})
	defer finish()
	const writerCount, interval = 8, 400 * time.Millisecond
	for i := range writerCount {
		key := serviceKey(fmt.Sprintf("probed-%v-%d", ephemeral, i))
		write := func(weight int) bool {
			in, through := instance("10.5.0.1", ephemeral), nodes()
			in.Weight, in.Healthy = float64(weight), ephemeral // as its health checks find
			for j := range through {
				n := through[(i+j)%len(through)]
				_, err := w.request(n, key, naming.Register{Instance: in})
				if err == nil {
					return true
				}
				w.trace("write to %s at %s: %v", key.Name, n.name, err)
			}
			return false
		}
		writers.Go(func() {
			time.Sleep(interval * time.Duration(i) / writerCount)
			for round := 0; !closed(done); round++ {
				began, failed := time.Now(), 0
				for ; !write(1+round%2) && time.Since(began) < time.Minute; failed++ {
					time.Sleep(20 * time.Millisecond)
				}
				mu.Lock()
				seen = waits{max(seen.longest, time.Since(began)), seen.failed + failed}
				mu.Unlock()
				time.Sleep(interval)
			}
		})
	}
	time.Sleep(interval)
	f()
	finish()
	return seen
}

// gracefulLimit is how long a write may wait while nodes stop and start.
const gracefulLimit = time.Second

// expectAvailable checks that no write of either kind fails or waits long during f.
func (w *world) expectAvailable(f func()) {
	w.t.Helper()
	var ephemeral waits
	persistent := w.probe(false, w.accepting, func() { ephemeral = w.probe(true, w.accepting, f) })
	if ephemeral.failed+persistent.failed > 0 || max(ephemeral.longest, persistent.longest) > gracefulLimit {
		w.t.Errorf("%d writes failed, ephemeral ones waited %v and persistent ones %v; want at most %v",
			ephemeral.failed+persistent.failed, ephemeral.longest, persistent.longest, gracefulLimit)
	}
}

// expectRecovery checks that during f, writes through all nodes but victim wait at most for limit.
func (w *world) expectRecovery(victim string, limit time.Duration, f func()) {
	w.t.Helper()
	var others []*node
	for _, name := range w.others(victim) {
		others = append(others, w.node(name))
	}
	var ephemeral waits
	through := func() []*node { return others }
	persistent := w.probe(false, through, func() { ephemeral = w.probe(true, through, f) })
	if max(ephemeral.longest, persistent.longest) > limit {
		w.t.Errorf("without %s, ephemeral writes waited %v and persistent ones %v; want at most %v", victim, ephemeral.longest, persistent.longest, limit)
	}
}
