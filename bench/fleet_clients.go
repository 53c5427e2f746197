package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"nactor/internal/configs"
)

const (
	healthCheckInterval = 5 * time.Second // as in the SDKs
	pushTimeout         = 5 * time.Second // after the last change; what has not arrived by then is missed
	// changedKey is the metadata key for the time of an instance's change, in Unix ns. Sender and
	// subscribers share a clock.
	changedKey = "changed"
)

var (
	healthCheck  = internalRequest("HealthCheckRequest")
	changedField = []byte(`"` + changedKey + `":"`)
)

// fleetClients runs the clients of one worker, on one thread.
type fleetClients struct {
	fleetShare
	*generator
	backlogs [][][]byte // by client: the request in flight, and those that follow
	busy     int        // clients with a backlog

	pushed    []bool // by client: since its last health check was due
	nextCheck int    // the client whose health check is due at checkAt
	checkAt   time.Time

	pushes, checks int
	pushBytes      int64
	received       map[receivedChange]bool
	latency        *hdrhistogram.Histogram
}

type receivedChange struct {
	client  int
	changed int64
}

func runFleetClients(ctx context.Context, share fleetShare, orders <-chan fleetOrder, reports *json.Encoder) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	g, err := newGenerator(ctx, overGRPC{acceptGzip: true}, nil, 0)
	if err != nil {
		return err
	}
	defer g.close()
	f := &fleetClients{
		fleetShare: share, generator: g, backlogs: make([][][]byte, share.Count), pushed: make([]bool, share.Count), checkAt: time.Now(),
		received: map[receivedChange]bool{}, latency: histogram(),
	}
	f.stamped = true
	for {
		if err := f.runUntil(ctx, func() bool { return len(orders) > 0 }); err != nil {
			return err
		}
		var report fleetReport
		switch order := <-orders; order.Step {
		case stepRegister:
			err = f.forEach(ctx, f.register)
		case stepSubscribe:
			err = f.forEach(ctx, f.subscribe)
		case stepChange:
			report, err = f.change(ctx, order.Begin)
		}
		if err := firstError(err, ctx.Err()); err != nil {
			return err
		}
		if err := reports.Encode(report); err != nil {
			return err
		}
	}
}

// forEach calls start for each client, a few at a time, and waits for the responses.
func (f *fleetClients) forEach(ctx context.Context, start func(client int) error) error {
	atOnce := max(1, workers*f.Count/f.Clients) // the same total for any number of processes
	for i := range f.Count {
		if err := firstError(f.runUntil(ctx, func() bool { return f.busy < atOnce }), start(i)); err != nil {
			return err
		}
	}
	return f.runUntil(ctx, func() bool { return f.busy == 0 })
}

func (f *fleetClients) register(i int) (err error) {
	c := &conn{}
	f.conns = append(f.conns, c)
	if c.to, err = f.protocol.address(f.Addrs[(f.First+i)%len(f.Addrs)]); err != nil {
		return err
	}
	if err := f.connect(i); err != nil {
		return err
	}
	s := c.session.(*grpcSession)
	s.onPush = func(body []byte) { f.record(i, body, s.pushSize) }
	s.openPushStream()
	return firstError(c.socket.enableTimestamps(), f.enqueue(i, f.instances().registerOverGRPC(f.First+i)))
}

// subscribed returns the number of the service of a client's subscription n.
func (f *fleetClients) subscribed(i, n int) int { return (f.First + i + 1 + n) % f.Services }

func (f *fleetClients) subscribe(i int) error {
	own := (f.First + i) % f.Services
	requests := [][]byte{f.instances().listenOverGRPC(f.instances().Name(own), configs.MD5(configContent(own)))}
	for n := range f.Subscriptions {
		requests = append(requests, f.instances().subscribeOverGRPC(f.instances().Name(f.subscribed(i, n)), true))
	}
	return f.enqueue(i, requests...)
}

// change sends this worker's part of the changes, and waits for those of all workers to arrive. No
// instance changes twice, so a server that merges pushes still delivers every change.
func (f *fleetClients) change(ctx context.Context, begin time.Time) (fleetReport, error) {
	changing := rand.New(rand.NewPCG(1, 1)).Perm(f.Clients)[:f.Changes]
	due := func(n int) time.Time { return begin.Add(time.Duration(n) * time.Second / time.Duration(f.Rate)) }
	perService := make([]int, f.Services)
	for _, client := range changing {
		perService[client%f.Services]++
	}
	expected := 0
	for i := range f.Count {
		for n := range f.Subscriptions {
			expected += perService[f.subscribed(i, n)]
		}
	}
	f.pushes, f.checks = 0, 0
	f.pushBytes = 0
	for n, client := range changing {
		if client < f.First || client >= f.First+f.Count {
			continue
		}
		if err := f.runUntil(ctx, func() bool { return time.Now().After(due(n)) }); err != nil {
			return fleetReport{}, err
		}
		request := f.instances().registerWithMetadata(client, fmt.Sprintf(`,%s%d"`, changedField, time.Now().UnixNano()))
		if err := f.enqueue(client-f.First, request); err != nil {
			return fleetReport{}, err
		}
	}
	err := f.runUntil(ctx, func() bool { return len(f.received) >= expected || time.Since(due(f.Changes)) > pushTimeout })
	return fleetReport{
		Pushes: f.pushes, PushBytes: f.pushBytes, Checks: f.checks, Missed: expected - len(f.received), Latency: f.latency.Export(),
	}, err
}

// record counts a push, and records the latency of the changes in it that are new to the client.
func (f *fleetClients) record(client int, push []byte, sentBytes int) {
	if !bytes.Contains(push, []byte(`"serviceInfo"`)) {
		return
	}
	f.pushes++
	f.pushBytes += int64(sentBytes)
	f.pushed[client] = true
	for {
		_, rest, found := bytes.Cut(push, changedField)
		if !found {
			return
		}
		var digits []byte
		digits, push, _ = bytes.Cut(rest, []byte(`"`))
		changed, _ := strconv.ParseInt(string(digits), 10, 64)
		if change := (receivedChange{client, changed}); !f.received[change] {
			f.received[change] = true
			f.latency.RecordValue(max(1, (f.arrived.UnixNano()-changed)/1000))
		}
	}
}

// runUntil handles responses and pushes, and sends health checks, until done reports true.
func (f *fleetClients) runUntil(ctx context.Context, done func() bool) error {
	for ctx.Err() == nil && !done() {
		if err := firstError(f.checkHealth(), f.poller.wait(time.Millisecond, f.receive)); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// checkHealth sends the health checks that are due, evenly spread. Like an SDK, a client omits
// one if it has had a push since the last.
func (f *fleetClients) checkHealth() error {
	for now := time.Now(); f.checkAt.Before(now); f.checkAt = f.checkAt.Add(f.HealthCheckInterval / time.Duration(f.Count)) {
		i := f.nextCheck
		f.nextCheck = (i + 1) % f.Count
		switch {
		case i >= len(f.conns):
		case f.pushed[i]:
			f.pushed[i] = false
		case len(f.backlogs[i]) == 0:
			f.checks++
			if err := f.enqueue(i, healthCheck); err != nil {
				return err
			}
		case now.Sub(f.conns[i].since) > responseTimeout:
			return fmt.Errorf("%s has not responded for %v", f.conns[i].to, responseTimeout)
		}
	}
	return nil
}

// enqueue sends a client's requests, one after the other.
func (f *fleetClients) enqueue(i int, requests ...[]byte) error {
	idle := len(f.backlogs[i]) == 0
	f.backlogs[i] = append(f.backlogs[i], requests...)
	if !idle {
		return nil
	}
	f.busy++
	f.conns[i].since = time.Now()
	return f.send(i)
}

func (f *fleetClients) send(i int) error {
	request := f.backlogs[i][0]
	if f.Token != "" {
		request = f.protocol.withToken(request, f.Token)
	}
	f.conns[i].send(request)
	return f.conns[i].flush()
}

// receive reads from a client's connection. Like an SDK, it retries a rejected request, such as one
// that has overtaken the setup request.
func (f *fleetClients) receive(i int) error {
	c := f.conns[i]
	r, err := f.read(c)
	if r == nil || err != nil {
		return err
	}
	if bytes.Contains(r.body, []byte(grpcSuccess)) {
		f.backlogs[i], c.since = f.backlogs[i][1:], time.Now()
	} else if time.Since(c.since) > responseTimeout/2 {
		return fmt.Errorf("%s keeps rejecting a request: %.300q", c.to, r.body)
	}
	if len(f.backlogs[i]) == 0 {
		f.busy--
		return nil
	}
	return f.send(i)
}
