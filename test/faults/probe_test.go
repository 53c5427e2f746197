package faults

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// probes write to some services through some nodes, without ever asking another one.
type probes struct {
	r     *run
	since loadtest.Instant // of the fault
	after atomic.Int64     // instant at which it has happened; 0: not yet
	wg    sync.WaitGroup
	begun sync.WaitGroup

	mu    sync.Mutex
	times []lap
}

// probe starts to write to each of the services through each of the nodes and returns when
// each has worked once.
func (r *run) probe(services []int, persistent bool, through []*node) *probes {
	p := &probes{r: r}
	for _, s := range services {
		for _, n := range through {
			in := r.history.NewInstance(s, persistent)
			p.begun.Add(1)
			p.wg.Go(func() { p.write(in, n) })
		}
	}
	p.begun.Wait()
	return p
}

// write writes until a write works that began after the fault.
func (p *probes) write(in *loadtest.Instance, n *node) {
	begun := sync.OnceFunc(p.begun.Done)
	defer begun()
	began := p.r.history.Now()
	for {
		call := p.r.history.Now()
		out := p.r.load.Attempt(in, loadtest.Register, n.api.Endpoint)
		after, now := loadtest.Instant(p.after.Load()), p.r.history.Now()
		switch {
		case out == loadtest.Acked && after > 0 && call >= after:
			p.took(last(now - p.since))
			return
		case after > 0 && now-after > proctest.Timeout, after == 0 && now-began > time.Minute:
			p.r.t.Errorf("writes through %v do not work within %v", n, proctest.Timeout)
			return
		case out == loadtest.Acked:
			begun()
		}
		if !p.r.load.Sleep(20 * time.Millisecond) {
			return
		}
	}
}

func (p *probes) took(d lap) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.times = append(p.times, d)
}

// fault causes a fault and returns how long after it each probe's writes worked again.
func (p *probes) fault(cause func()) []lap {
	p.since = p.r.history.Now()
	cause()
	p.after.Store(int64(p.r.history.Now()))
	p.wg.Wait()
	return p.times
}
