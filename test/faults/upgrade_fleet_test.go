//go:build (ci || full) && linux

package faults

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/bench"
	"nactor/internal/naming"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/tier"
)

// beatingFleet is a fleet that sends heartbeats every five seconds, as real clients do, while its
// instance lists are checked on all nodes.
type beatingFleet struct {
	fleet
	u        *upgrade
	lastBeat []atomic.Int64 // by instance: when its last acknowledged heartbeat was sent
	quit     chan struct{}
	wg       sync.WaitGroup

	beats, failedBeats, lists, flaps atomic.Int64
	late                             atomic.Int64 // heartbeats sent so late that the instance may be unhealthy
	lastFlap                         atomic.Pointer[string]
}

// params returns the query parameters of instance i.
func (b *beatingFleet) params(i int) string {
	return fmt.Sprintf("serviceName=DEFAULT_GROUP%%40%%40beating-%d&ip=10.201.0.%d&port=8080", i%b.services, i/b.services+1)
}

func (b *beatingFleet) begin(t *testing.T) {
	b.lastBeat, b.quit = make([]atomic.Int64, b.size()), make(chan struct{})
	load := bench.Load{Addr: b.u.nodes[0].addr, Connections: 16, Count: b.size(), Request: func(i int) []byte {
		body := b.params(i)
		b.lastBeat[i].Store(int64(b.u.history.Now()))
		return fmt.Appendf(nil, "POST /nacos/v1/ns/instance HTTP/1.1\r\nHost: fleet\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}}
	if o, err := load.Run(context.Background()); err != nil || o.Errors > 0 {
		t.Fatalf("%d of %d registrations failed: %v %v", o.Errors, o.Requests, err, o.FirstError)
	}
	const clients = 32
	for c := range clients {
		b.wg.Go(func() {
			period := naming.DefaultBeatInterval
			for next := time.Now(); ; next = next.Add(period) {
				for i := c; i < b.size(); i += clients {
					due := next.Add(period * time.Duration(i) / time.Duration(b.size()))
					if !loadtest.Pause(time.Until(due), b.quit) {
						return
					}
					b.beat(i)
				}
			}
		})
	}
	t.Cleanup(b.stop)
	b.u.runLoad(2 * loadtest.ListedAfter) // let the registrations reach all nodes
	for _, n := range b.u.nodes {
		b.wg.Go(func() { b.watch(n) })
	}
}

func (b *beatingFleet) stop() {
	select {
	case <-b.quit:
	default:
		close(b.quit)
	}
	b.wg.Wait()
}

// beat sends a heartbeat, trying each node in turn until one responds.
func (b *beatingFleet) beat(i int) {
	nodes := b.u.nodes
	for j := range nodes {
		call := b.u.history.Now()
		err := nodes[(i+j)%len(nodes)].api.Do(http.MethodPut, "/v1/ns/instance/beat?"+b.params(i), []byte{}, loadtest.WriteTimeout, nil)
		if err == nil {
			b.beats.Add(1)
			b.lastBeat[i].Store(int64(call))
			return
		}
	}
	b.failedBeats.Add(1)
}

// watch repeatedly lists all services on a node. Each instance must be listed and healthy, unless
// its heartbeats were late.
func (b *beatingFleet) watch(n *node) {
	tick := time.NewTicker(4 * time.Millisecond)
	defer tick.Stop()
	for s := 0; ; s = (s + 1) % b.services {
		select {
		case <-tick.C:
		case <-b.quit:
			return
		}
		var list struct {
			Hosts []struct{ Healthy bool }
		}
		begun := b.u.history.Now()
		if err := n.api.Get(fmt.Sprintf("/v1/ns/instance/list?serviceName=beating-%d", s), &list); err != nil {
			if !loadtest.Pause(50*time.Millisecond, b.quit) { // the node is being replaced; the main load checks availability
				return
			}
			continue
		}
		b.lists.Add(1)
		healthy := 0
		for _, h := range list.Hosts {
			if h.Healthy {
				healthy++
			}
		}
		if healthy == b.instances {
			continue
		}
		for i := s; i < b.size(); i += b.services {
			if begun-loadtest.Instant(b.lastBeat[i].Load()) > naming.DefaultBeatTimeout-loadtest.Margin {
				b.late.Add(1)
				healthy++
			}
		}
		if healthy < b.instances {
			b.flaps.Add(1)
			lastFlap := fmt.Sprintf("%v at %v: service %d has %d instances, %d of %d healthy or late", n, begun, s, len(list.Hosts), healthy, b.instances)
			b.lastFlap.Store(&lastFlap)
		}
	}
}

// 14,000 instances send heartbeats while the cluster is upgraded, downgraded and upgraded again.
// None of them disappears or becomes unhealthy.
func TestUpgradeFleet(t *testing.T) {
	tier.Full(t) // serial: it needs the CPUs
	light := mixedPlan
	light.Services, light.Instances, light.PersistentServices, light.PersistentInstances, light.Lists = 40, 300, 5, 20, 50
	u := beginUpgrade(t, "14,000 instances with heartbeats", light)
	b := &beatingFleet{fleet: fleet{1400, 10}, u: u}
	b.begin(t)
	u.runLoad(10 * time.Second)
	stage := func(name string, f func()) {
		u.stage(name, func() { f(); u.runLoad(10 * time.Second) })
	}
	stage("upgrade", func() {
		for _, n := range u.nodes {
			u.replace(n, false)
		}
		u.awaitUpgrade()
	})
	stage("downgrade one node", func() { u.replace(u.nodes[1], true); u.awaitDowngrade() })
	stage("upgrade again", func() { u.replace(u.nodes[1], false); u.awaitUpgrade() })
	stage("closed", func() { u.closeDoubleWrite(u.nodes[0]) })
	b.stop()
	if lastFlap := b.lastFlap.Load(); lastFlap != nil {
		t.Log(*lastFlap)
	}
	u.expect(b.flaps.Load() == 0, "lists in which a live instance is missing or unhealthy", fmt.Sprintf("%d of %d", b.flaps.Load(), b.lists.Load()), "0")
	u.expect(b.failedBeats.Load() == 0, "heartbeats that failed on all nodes", fmt.Sprintf("%d of %d", b.failedBeats.Load(), b.beats.Load()), "0")
	u.expect(b.late.Load()*100 < b.lists.Load(), "lists excused because the test itself sent heartbeats late", fmt.Sprint(b.late.Load()), "< 1%")
	u.finish()
}
