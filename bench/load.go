package bench

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/valyala/fasthttp"
)

// Load is one kind of request, sent over a number of connections.
type Load struct {
	Addr        string
	ExtraAddrs  []string // more nodes; the connections are spread evenly
	Connections int
	// Request returns the i-th request in wire format. It must be safe for concurrent use. The
	// returned bytes are not modified.
	Request func(i int) []byte
	// Count limits the number of requests and Time the duration. At least one must be set.
	Count int
	Time  time.Duration
	// Check returns an error for a failed response. By default any status other than 200 fails.
	Check func(*fasthttp.Response) error
	// Progress, if set, is called about twice a second with the number of completed requests.
	Progress func(done int64, elapsed time.Duration)
}

// Outcome is the result of running a Load.
type Outcome struct {
	Requests, Errors int64
	FirstError       error
	Elapsed          time.Duration
	ResponseSize     int                     // of the last response; only a generator sets it
	Latency          *hdrhistogram.Histogram // in microseconds
}

// Rate returns the successful requests per second.
func (o Outcome) Rate() float64 { return float64(o.Requests-o.Errors) / o.Elapsed.Seconds() }

// histogram returns a histogram from 1 µs to one minute, with three significant digits.
func histogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, 60_000_000, 3) }

// millis formats a percentile of a [histogram].
func millis(h *hdrhistogram.Histogram, percentile float64) string {
	return fmt.Sprintf("%.1f ms", float64(h.ValueAtQuantile(percentile))/1000)
}

// Run sends the load until it is done or ctx ends. It returns an error only if it cannot connect;
// failed requests are counted in the outcome.
func (l Load) Run(ctx context.Context) (Outcome, error) {
	if l.Time > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.Time)
		defer cancel()
	}
	r := run{Load: l, stop: make(chan struct{}), out: Outcome{Latency: histogram()}}
	conns := make([]net.Conn, l.Connections)
	for i := range conns {
		addr := l.Addr
		if n := i % (1 + len(l.ExtraAddrs)); n > 0 {
			addr = l.ExtraAddrs[n-1]
		}
		c, err := net.DialTimeout("tcp", addr, dialTimeout)
		if err != nil {
			return Outcome{}, fmt.Errorf("connect to %s: %w", addr, err)
		}
		defer c.Close()
		conns[i] = c
	}
	begin := time.Now()
	var workers, watcher sync.WaitGroup
	watcher.Go(func() { r.watch(ctx, begin) })
	for _, c := range conns {
		workers.Go(func() { r.work(c) })
	}
	workers.Wait()
	r.out.Elapsed = time.Since(begin)
	r.end()
	watcher.Wait()
	return r.out, nil
}

const dialTimeout = 5 * time.Second

type run struct {
	Load
	next, done atomic.Int64
	once       sync.Once
	stop       chan struct{}
	mu         sync.Mutex
	out        Outcome
}

func (r *run) end() { r.once.Do(func() { close(r.stop) }) }

// watch reports progress, and stops the run when ctx ends.
func (r *run) watch(ctx context.Context, begin time.Time) {
	t := time.NewTicker(500 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			r.end()
			return
		case <-r.stop:
			return
		case <-t.C:
			if r.Progress != nil {
				r.Progress(r.done.Load(), time.Since(begin))
			}
		}
	}
}

// work sends requests sequentially on one connection.
func (r *run) work(c net.Conn) {
	defer func() { c.Close() }() // c changes on reconnect
	in := bufio.NewReaderSize(c, 64<<10)
	var resp fasthttp.Response
	hist := histogram()
	var requests, errs int64
	var firstErr error
	for {
		select {
		case <-r.stop:
		default:
			i := r.next.Add(1) - 1
			if r.Count > 0 && i >= int64(r.Count) {
				break
			}
			begin := time.Now()
			err := r.exchange(c, in, &resp, int(i))
			hist.RecordValue(max(1, time.Since(begin).Microseconds()))
			requests++
			r.done.Add(1)
			if _, broken := err.(*net.OpError); !broken && resp.ConnectionClose() { // Nacos closes after 100 requests
				c.Close()
				next, dialErr := net.DialTimeout("tcp", c.RemoteAddr().String(), dialTimeout)
				if dialErr == nil {
					c = next
					in.Reset(c)
				}
				err = cmp.Or(dialErr, err)
			}
			if err == nil {
				continue
			}
			errs++
			if firstErr == nil {
				firstErr = err
			}
			if _, broken := err.(*net.OpError); !broken {
				continue
			}
		}
		break
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.out.Requests += requests
	r.out.Errors += errs
	if r.out.FirstError == nil {
		r.out.FirstError = firstErr
	}
	r.out.Latency.Merge(hist)
}

func (r *run) exchange(c net.Conn, in *bufio.Reader, resp *fasthttp.Response, i int) error {
	c.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := c.Write(r.Request(i)); err != nil {
		return err
	}
	if err := resp.Read(in); err != nil {
		return &net.OpError{Op: "read", Net: "tcp", Err: err}
	}
	if r.Check != nil {
		return r.Check(resp)
	}
	if code := resp.StatusCode(); code != fasthttp.StatusOK {
		return fmt.Errorf("status %d: %.200s", code, resp.Body())
	}
	return nil
}
