//go:build ci || full

package overload

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/test/harness/grpctest"
	"nactor/test/harness/proctest"
)

// load is the clients that cause an overload, all from 127.0.0.1.
type load struct {
	*cluster
	ctx     context.Context
	clients sync.WaitGroup
	done    atomic.Int64 // what they have achieved
}

func TestOverload(t *testing.T) {
	const loopers = 3000
	for _, tt := range []struct {
		name  string
		mib   int
		run   func(*load) // returns when the overload may end
		least int64       // of load.done: far below what the nodes can do, but more than a node that rejects all
		proof string      // a metric that only an overload raises
	}{
		{"none", 256, func(*load) { time.Sleep(*duration / 2) }, 0, ""}, // if this fails, the machine is too busy
		{"register loop", 1024, func(l *load) {
			l.loopOverGRPC(loopers, func(ctx context.Context, conn *grpctest.Client, id, n int) error {
				return register(conn, fmt.Sprint("loop-", id/10), id, n)(ctx)
			})
		}, loopers, waited},
		{"publish loop", 1024, func(l *load) {
			l.loopOverGRPC(loopers, func(ctx context.Context, conn *grpctest.Client, id, n int) error {
				return conn.Publish(ctx, fmt.Sprint("state-", id), fmt.Sprint(n))
			})
		}, loopers / 3, waited},
		{"query loop", 1024, func(l *load) {
			l.loopOverHTTP(2*loopers, "GET", func(_, n int) string { return fmt.Sprint("/ns/instance/list?serviceName=app-", n%bystanderServices) })
		}, 3 * loopers, waited},
		{"too many clients", 256, func(l *load) {
			for id := range 12_000 {
				l.start(id, &leanClient{work: stayRegistered(id, &l.done), minBackoff: maxBackoff}) // spares this process
			}
			time.Sleep(*duration * 2 / 3)
		}, 3000, rejectedMemory},
		{"ever new services", 256, func(l *load) {
			metadata := strings.Repeat("m", 4000)
			l.loopOverHTTP(192, "POST", func(id, n int) string {
				return fmt.Sprintf("/ns/instance?serviceName=job-%d-%d&ip=127.0.0.9&port=80&metadata=m%%3D%s%d", id, n, metadata, n)
			})
		}, 2000, rejectedMemory},
		{"large fan-out", 1024, (*load).fanOut, subscribers, waited},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := startCluster(t, tt.mib)
			proctest.Eventually(t, proctest.Timeout, "the logs show the first election", func() bool { return c.elections() > 0 })
			stopBystander, elections := c.startBystander(), c.elections()
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			l := &load{cluster: c, ctx: ctx}
			t.Cleanup(l.clients.Wait)

			tt.run(l)
			done := l.done.Load()
			stop()
			l.clients.Wait()
			time.Sleep(*duration / 6) // the departure of so many clients is a load too
			stopBystander()

			c.requireAlive()
			if n := c.elections() - elections; n > 0 {
				t.Errorf("%d elections", n)
			}
			t.Logf("the overload achieved %d, waited for %.0f s, and had %.0f rejections for memory", done, c.sum(waited), c.sum(rejectedMemory))
			if done < tt.least {
				t.Errorf("the overload achieved %d, want at least %d", done, tt.least)
			}
			if tt.proof != "" && c.sum(tt.proof) == 0 {
				t.Errorf("the run is inconclusive: %s is 0 on all nodes", tt.proof)
			}
		})
	}
}

// pace starts about 1,000 clients a second. All at once, they would overload only this process.
func pace(id int) {
	if id%50 == 49 {
		time.Sleep(50 * time.Millisecond)
	}
}

func (l *load) start(id int, client *leanClient) {
	pace(id)
	l.clients.Go(func() { client.run(l.ctx, l.grpc, id) })
}

// loopOverGRPC has 2.x clients send requests without a pause, and counts those that succeed.
func (l *load) loopOverGRPC(clients int, request func(ctx context.Context, conn *grpctest.Client, id, n int) error) {
	for id := range clients {
		l.start(id, &leanClient{work: func(ctx context.Context, conn *grpctest.Client) {
			for n := 0; ctx.Err() == nil; n++ {
				if call(ctx, func(ctx context.Context) error { return request(ctx, conn, id, n) }) == nil {
					l.done.Add(1)
				}
			}
		}})
	}
	time.Sleep(*duration)
}

// loopOverHTTP is loopOverGRPC for 1.x clients, each with its own connection.
func (l *load) loopOverHTTP(clients int, method string, path func(id, n int) string) {
	for id := range clients {
		pace(id)
		l.clients.Go(func() {
			client := &fasthttp.HostClient{Addr: l.http[id%len(l.http)], Dial: func(addr string) (net.Conn, error) {
				return net.DialTimeout("tcp", addr, requestTimeout)
			}}
			defer client.CloseIdleConnections()
			for n := 0; l.ctx.Err() == nil; n++ {
				if _, err := send(client, method, path(id, n)); err == nil {
					l.done.Add(1)
				}
			}
		})
	}
	time.Sleep(*duration)
}

const subscribers, providers = 3000, 30

// fanOut has each provider of a service with many subscribers change once a second. That is nobody's bug, so no
// change may fail. It counts the subscribers that get the last change.
func (l *load) fanOut() {
	const service, lastVersion = "popular", -1
	var subscribed atomic.Int64
	for id := range subscribers {
		gotLast, last := sync.OnceFunc(func() { l.done.Add(1) }), fmt.Appendf(nil, `"v%d"`, lastVersion)
		l.start(id, &leanClient{
			onPush: func(serviceInfo []byte) {
				if bytes.Count(serviceInfo, last) == providers {
					gotLast()
				}
			},
			work: func(ctx context.Context, conn *grpctest.Client) {
				if redo(ctx, func(ctx context.Context) error { return conn.Subscribe(ctx, service) }) {
					subscribed.Add(1)
				}
			},
		})
	}
	proctest.Eventually(l.t, proctest.Timeout, "all have subscribed", func() bool { return subscribed.Load() >= subscribers })
	changes := int(*duration / time.Second)
	for id := range providers {
		l.start(id, &leanClient{work: func(ctx context.Context, conn *grpctest.Client) {
			for version := changes; version >= lastVersion; version-- {
				if err := call(ctx, register(conn, service, id, version)); err != nil && l.ctx.Err() == nil {
					l.t.Errorf("provider %d: %v", id, err)
				}
				if version > lastVersion {
					time.Sleep(time.Second)
				}
			}
		}})
	}
	proctest.Eventually(l.t, *duration+proctest.Timeout, "all have the last change", func() bool { return l.done.Load() == subscribers })
}
