//go:build (ci || full) && linux

package faults

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// probes measures write recovery. Each probe writes to one service through one node and never fails
// over.
type probes struct {
	r          *run
	faultStart loadtest.Instant // when fault injection began
	injectedAt atomic.Int64     // when fault injection completed; 0 until then
	wg         sync.WaitGroup
	warmedUp   sync.WaitGroup

	mu    sync.Mutex
	times []interval
}

// probe starts writing to each service through each node, and returns once every probe has had a
// write acknowledged.
func (r *run) probe(services []int, persistent bool, through []*node) *probes {
	p := &probes{r: r}
	for _, s := range services {
		for _, n := range through {
			in := r.history.NewInstance(s, persistent)
			p.warmedUp.Add(1)
			p.wg.Go(func() { p.write(in, n) })
		}
	}
	p.warmedUp.Wait()
	return p
}

// write retries until a write that started after the fault is acknowledged.
func (p *probes) write(in *loadtest.Instance, n *node) {
	markWarm := sync.OnceFunc(p.warmedUp.Done)
	defer markWarm()
	began := p.r.history.Now()
	for {
		call := p.r.history.Now()
		out := p.r.load.Attempt(in, loadtest.Register, n.api.Endpoint)
		after, now := loadtest.Instant(p.injectedAt.Load()), p.r.history.Now()
		switch {
		case out == loadtest.Acked && after > 0 && call >= after:
			p.record(justEnded(now - p.faultStart))
			return
		case after > 0 && now-after > proctest.Timeout, after == 0 && now-began > time.Minute:
			p.r.t.Errorf("writes through %v do not succeed within %v", n, proctest.Timeout)
			return
		case out == loadtest.Acked:
			markWarm()
		}
		if !p.r.load.Sleep(20 * time.Millisecond) {
			return
		}
	}
}

func (p *probes) record(d interval) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.times = append(p.times, d)
}

// inject calls cause and returns how long each probe's writes took to recover.
func (p *probes) inject(cause func()) []interval {
	p.faultStart = p.r.history.Now()
	cause()
	p.injectedAt.Store(int64(p.r.history.Now()))
	p.wg.Wait()
	return p.times
}
