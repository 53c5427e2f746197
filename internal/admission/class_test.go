package admission

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/test/harness/tier"
)

var heavy, light = netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3")

// rig runs a controller and its clients in virtual time.
type rig struct {
	*Controller
	ctx context.Context
	wg  sync.WaitGroup
}

func inRig(t *testing.T, o Options, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r := &rig{Controller: New(o), ctx: ctx}
		r.memory.measure = func(bool) (int64, uint64) { return 0, 0 }
		r.wg.Go(func() { _ = r.Run(ctx) })
		defer r.wg.Wait()
		defer cancel()
		test(t, r)
	})
}

// request runs work when it is admitted, and returns the time that all took.
func (r *rig) request(l Class, who Client, critical bool, work func()) (took time.Duration, err error) {
	start := time.Now()
	conn, _ := who.Conn.(*Conn)
	seat, ok := r.TryEnter(l, conn)
	if !ok {
		seat, err = r.Wait(r.ctx, l, who, critical)
	}
	if err == nil {
		work()
		seat.Leave()
	}
	return time.Since(start), err
}

// flood starts connections that repeat a request without a pause, and returns the count of their successes.
func (r *rig) flood(l Class, connections int, work func()) *atomic.Int64 {
	var done atomic.Int64
	for range connections {
		conn := new(Conn)
		r.wg.Go(func() {
			for r.ctx.Err() == nil {
				if _, err := r.request(l, Client{Addr: heavy, Conn: conn}, false, work); err == nil {
					done.Add(1)
				}
			}
		})
	}
	return &done
}

// server does one piece of work at a time, in the order of arrival.
type server struct {
	mu   sync.Mutex
	free time.Time
}

func (s *server) work(d time.Duration) {
	s.mu.Lock()
	s.free = time.Now().Add(max(time.Until(s.free), 0) + d)
	until := s.free
	s.mu.Unlock()
	time.Sleep(time.Until(until))
}

// A flood fills a CPU, on which raft runs too, or a log that only writes wait for. Either stays fully used.
func TestFloodDelaysOnlyItself(t *testing.T) {
	const cost, connections = time.Millisecond, 1500
	for _, class := range []Class{Read, Durable} {
		var cpu, log server
		bottleneck, bound := &cpu, 100*time.Millisecond
		if class == Durable {
			bottleneck, bound = &log, 500*time.Millisecond
		}
		work := func() { bottleneck.work(cost) }
		inRig(t, Options{Yield: func() { time.Sleep(time.Nanosecond); cpu.work(0) }}, func(t *testing.T, r *rig) {
			done := r.flood(class, connections, work)
			time.Sleep(10 * time.Second)
			before, start := done.Load(), time.Now()
			for range 20 {
				if took, err := r.request(class, Client{Addr: light}, false, work); took > bound || err != nil {
					t.Fatalf("class %d: another client's request took %v, where all those ahead take %v: %v", class, took, connections*cost, err)
				}
				time.Sleep(100 * time.Millisecond)
			}
			if got, possible := done.Load()-before, int64(time.Since(start)/cost); got < possible*9/10 {
				t.Errorf("class %d: the flood got %d of %d possible requests", class, got, possible)
			}
		})
	}
}

// Writes that share each fsync are slow however many they are, so a limit would only cost throughput.
func TestSlowDiskIsNoOverload(t *testing.T) {
	const fsync, connections = 600 * time.Millisecond, 500
	inRig(t, Options{Yield: func() {}}, func(t *testing.T, r *rig) {
		work := func() { time.Sleep(fsync) }
		for range 3 {
			_, _ = r.request(Durable, Client{}, false, work) // the result shows below
		}
		r.flood(Durable, connections, work)
		time.Sleep(10 * time.Second)
		if s := r.Status(); s.Waited > 0 || s.Rejected[CPU] > 0 {
			t.Errorf("requests waited for %v, and %d were rejected", s.Waited, s.Rejected[CPU])
		}
	})
}

func TestLimitFollowsADiskThatTurnsSlow(t *testing.T) {
	const fsync, connections = 600 * time.Millisecond, 500
	inRig(t, Options{Yield: func() {}}, func(t *testing.T, r *rig) {
		r.flood(Durable, connections, func() { time.Sleep(fsync) })
		time.Sleep(30 * time.Second)
		if s := r.Status(); s.Waiting > 0 {
			t.Errorf("%d requests still wait", s.Waiting)
		}
	})
}

func TestLongWaitRejectsAllButCriticalRequests(t *testing.T) {
	inRig(t, Options{Yield: func() { time.Sleep(time.Minute) }}, func(t *testing.T, r *rig) {
		time.Sleep(time.Minute + time.Second) // in its second yield
		for critical, want := range map[bool]error{true: nil, false: ErrOverloaded} {
			if took, err := r.request(Read, Client{}, critical, func() {}); took != maxWait || !errors.Is(err, want) {
				t.Errorf("critical %t: %v after %v, want %v after %v", critical, err, took, want, maxWait)
			}
		}
		if s := r.Status(); s.Waiting != 0 || s.Rejected[CPU] != 1 {
			t.Errorf("%d wait and %d were rejected, want 0 and 1", s.Waiting, s.Rejected[CPU])
		}
	})
}

func TestTurnCoversAFewRequests(t *testing.T) {
	inRig(t, Options{Yield: func() { time.Sleep(2 * slowYield) }}, func(t *testing.T, r *rig) {
		time.Sleep(time.Second)
		for pause, want := range map[time.Duration]int{0: extraRequests, tick: 0} {
			conn, got := new(Conn), 0
			if _, err := r.Wait(r.ctx, Read, Client{Conn: conn}, false); err != nil {
				t.Fatal(err)
			}
			time.Sleep(pause)
			for range 10 {
				if _, ok := r.TryEnter(Read, conn); ok {
					got++
				}
			}
			if got != want {
				t.Errorf("%v after its turn, a connection got %d requests in, want %d", pause, got, want)
			}
		}
	})
}

func TestQueueWaitsAsLongAsItTakes(t *testing.T) {
	inRig(t, Options{Yield: func() { time.Sleep(time.Minute) }}, func(t *testing.T, r *rig) {
		time.Sleep(time.Minute + time.Second) // in its second yield
		start := time.Now()
		r.Queue(r.ctx, Registration, heavy)()
		if took, inFlight := time.Since(start), r.classes[Registration].inFlight.Load(); took <= maxWait || inFlight != 0 {
			t.Errorf("it waited for %v, and left %d in flight", took, inFlight)
		}
	})
}

func TestDisabledDelaysNothing(t *testing.T) {
	inRig(t, Options{Disabled: true, Memory: 1, Yield: func() { time.Sleep(time.Second) }}, func(t *testing.T, r *rig) {
		time.Sleep(time.Minute)
		_, entered := r.TryEnter(Registration, nil)
		if _, err := r.ConnectClient(heavy, false); !entered || err != nil || r.Tracking() {
			t.Errorf("entered %t, tracking %t: %v", entered, r.Tracking(), err)
		}
	})
}

func TestYieldLetsSocketsBeRead(t *testing.T) {
	tier.CI(t)
	if runtime.GOOS == "windows" {
		t.Skip("a yield only yields on Windows")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	socket, peer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	read := make(chan struct{}, 1)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer peer.Close()
	reader.Go(func() {
		defer socket.Close()
		for _, err := socket.Read(make([]byte, 1)); err == nil; _, err = socket.Read(make([]byte, 1)) {
			read <- struct{}{}
		}
	})
	const rounds = 100
	n := 0
	for range rounds {
		if _, err := peer.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		p.yield()
		p.yield() // one poll wakes both, in any order
		n += len(read)
		<-read // if the kernel has preempted the reader in a system call, only this round misses
	}
	if n < rounds/2 {
		t.Errorf("the reader got %d of %d messages", n, rounds)
	}
}
