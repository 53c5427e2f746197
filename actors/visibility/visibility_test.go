package visibility

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
)

const applyTime = 5 * time.Millisecond

// pair is a writer and one other node.
type pair struct {
	t              *testing.T
	writer, reader *Barrier
	position       atomic.Uint64
	queries        atomic.Int64
	cut, failing   atomic.Bool
	slow           atomic.Bool
}

func withPair(t *testing.T, test func(*pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := &pair{t: t}
		p.writer = New(Config{
			Peers:    func() []string { return []string{"reader"} },
			Position: p.position.Load,
			Send: func(_ string, m proto.Message) {
				p.queries.Add(1)
				if !p.cut.Load() {
					p.reader.Receive("writer", m)
				}
			},
		})
		p.reader = New(Config{
			Peers: func() []string { return nil },
			Send:  func(_ string, m proto.Message) { p.writer.Receive("reader", m) },
			CatchUp: func(context.Context, uint64) error {
				if p.failing.Load() {
					return errors.New("the store is unavailable")
				}
				if p.slow.Load() {
					time.Sleep(MaxWait)
				}
				time.Sleep(applyTime)
				return nil
			},
		})
		go p.writer.Run(t.Context())
		go p.reader.Run(t.Context())
		test(p)
	})
}

func (p *pair) write(what string, want time.Duration) {
	p.t.Helper()
	p.position.Add(1)
	began := time.Now()
	p.writer.Await(p.t.Context())
	if got := time.Since(began); got != want {
		p.t.Errorf("%s waited %v, want %v", what, got, want)
	}
}

func TestLaggingNodeIsAwaitedOnce(t *testing.T) {
	withPair(t, func(p *pair) {
		for _, fault := range []*atomic.Bool{&p.cut, &p.failing} {
			fault.Store(true)
			p.write("the first write during a fault", MaxWait)
			time.Sleep(time.Minute)
			p.write("the second", 0)
			synctest.Wait()
			fault.Store(false)
			time.Sleep(time.Second)
			p.write("the first write after it", applyTime)
		}
		if got := p.writer.Unconfirmed(); got != 4 {
			p.t.Errorf("%d writes count as unconfirmed, want 4", got)
		}
	})
}

func TestWritersShareAQuery(t *testing.T) {
	withPair(t, func(p *pair) {
		p.position.Add(1)
		var writers sync.WaitGroup
		for range 10 {
			writers.Go(func() { p.writer.Await(p.t.Context()) })
		}
		writers.Wait()
		if got := p.queries.Load(); got != 1 {
			p.t.Errorf("%d queries for one position, want 1", got)
		}
	})
}

func TestCanceledWriteBlamesNobody(t *testing.T) {
	withPair(t, func(p *pair) {
		ctx, cancel := context.WithCancel(p.t.Context())
		cancel()
		p.cut.Store(true)
		p.position.Add(1)
		p.writer.Await(ctx)
		p.cut.Store(false)
		p.write("the next write", applyTime)
	})
}

func TestSlowNodeIsAwaitedOnlyOnceItIsTimely(t *testing.T) {
	withPair(t, func(p *pair) {
		p.slow.Store(true)
		for _, want := range []time.Duration{MaxWait, MaxWait, 0, 0} {
			p.write("a write beside a slow node", want)
			time.Sleep(time.Minute)
		}
		p.slow.Store(false)
		p.write("the first write that it confirms in time", 0)
		time.Sleep(time.Minute)
		p.write("the next write", applyTime)
	})
}

func TestCatchingUpUnderContinuousWrites(t *testing.T) {
	var p peer
	now := time.Now()
	p.ask(10, now)
	p.expire(10)
	for _, step := range []struct {
		what             string
		after            time.Duration
		asked, confirmed uint64
		lagging          bool
	}{
		{"an answer to another process", MaxWait, 15, 99, true},
		{"the missed write", 0, 20, 10, true},
		{"a slow confirmation", 2 * MaxWait, 30, 30, true},
		{"that of an earlier write", applyTime, 40, 31, true},
		{"a fast confirmation", applyTime, 50, 40, false},
	} {
		p.ask(step.asked, now)
		p.ask(step.asked+1, now)
		now = now.Add(step.after)
		p.confirm(step.confirmed, now)
		if p.lagging != step.lagging {
			t.Errorf("after %s, lagging is %t, want %t", step.what, p.lagging, step.lagging)
		}
	}
}

func TestHiccupsDoNotAddUp(t *testing.T) {
	var p peer
	now := time.Now()
	for position := uint64(1); position <= 4; position++ {
		p.ask(position, now)
		if position%2 == 1 {
			p.expire(position)
		}
		p.confirm(position, now.Add(MaxWait*2/3))
	}
	if p.lagging {
		t.Error("a node that confirms within the wait is no longer awaited")
	}
}
