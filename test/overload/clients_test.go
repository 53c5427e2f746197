//go:build ci || full

package overload

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/sys/wake"
	"nactor/test/harness/grpctest"
)

// As in the official SDKs.
const (
	requestTimeout = 3 * time.Second
	checkInterval  = 5 * time.Second // of connections; also that of heartbeats
	redoInterval   = 3 * time.Second
	backoffStep    = 100 * time.Millisecond
	maxBackoff     = 5 * time.Second
)

// leanClient is a 2.x client that checks its connection and fails over like an SDK.
type leanClient struct {
	source     netip.Addr // zero for 127.0.0.1
	minBackoff time.Duration
	onPush     func(serviceInfo []byte)
	// work runs on each connection, until that is lost or the client stops.
	work func(context.Context, *grpctest.Client)

	node atomic.Int64 // that of its latest connection
	lost atomic.Int64 // connections
}

// run connects to the given node first, and to the next after each failure.
func (l *leanClient) run(ctx context.Context, addrs []string, first int) {
	for i, failures := first, 0; ctx.Err() == nil; i++ {
		var conn *grpctest.Client
		err := call(ctx, func(ctx context.Context) (err error) {
			conn, err = grpctest.ConnectFrom(ctx, l.source, addrs[i%len(addrs)], l.onPush)
			return err
		})
		if err != nil {
			failures++
			backoff := l.minBackoff + time.Duration(1+failures/len(addrs))*backoffStep
			_ = wake.Sleep(ctx, min(backoff, maxBackoff)) // the loop checks ctx
			continue
		}
		failures = 0
		l.node.Store(int64(i % len(addrs)))
		l.serve(ctx, conn)
		l.lost.Add(1)
	}
}

// serve returns when the connection is lost, or fails its check three times.
func (l *leanClient) serve(ctx context.Context, conn *grpctest.Client) {
	defer conn.Close()
	var working sync.WaitGroup
	defer working.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	working.Go(func() { l.work(ctx, conn) })
	for failures := 0; failures < 3; {
		select {
		case <-ctx.Done():
			return
		case <-conn.Ended():
			return
		case <-time.After(checkInterval):
		}
		for failures = 0; failures < 3 && call(ctx, conn.CheckHealth) != nil; {
			failures++
		}
	}
}

// call sends one request.
func call(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return request(ctx)
}

// redo repeats a request until it succeeds, and reports false if ctx ends first.
func redo(ctx context.Context, request func(context.Context) error) bool {
	for call(ctx, request) != nil {
		if wake.Sleep(ctx, redoInterval) != nil {
			return false
		}
	}
	return true
}

// register returns the request that registers instance id of a service.
func register(conn *grpctest.Client, service string, id, version int) func(context.Context) error {
	return func(ctx context.Context) error {
		return conn.Register(ctx, service, "127.0.0.9", 1+id, "version", fmt.Sprint("v", version))
	}
}

// stayRegistered returns the work of an ordinary application. It counts itself while it is registered.
func stayRegistered(id int, registered *atomic.Int64) func(context.Context, *grpctest.Client) {
	return func(ctx context.Context, conn *grpctest.Client) {
		if redo(ctx, register(conn, fmt.Sprint("fleet-", id/10), id, 0)) {
			registered.Add(1)
			<-ctx.Done()
			registered.Add(-1)
		}
	}
}

// send sends a request of a 1.x client, and returns the body of a successful response. With net/http, the load
// would need more CPU than the nodes.
func send(client *fasthttp.HostClient, method, path string) ([]byte, error) {
	req, resp := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	defer fasthttp.ReleaseResponse(resp)
	req.Header.SetMethod(method)
	req.SetRequestURI("http://" + client.Addr + "/nacos/v1" + path)
	if err := client.DoTimeout(req, resp, requestTimeout); err != nil {
		return nil, err
	}
	if resp.StatusCode() != fasthttp.StatusOK {
		return nil, fmt.Errorf("status %d: %.200s", resp.StatusCode(), resp.Body())
	}
	return bytes.Clone(resp.Body()), nil
}
