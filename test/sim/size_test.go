package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// TestSizes measures traffic, replication latency and failover time with 3 to 25 nodes.
func TestSizes(t *testing.T) {
	tier.Full(t)
	const registrations = 200
	for _, size := range []int{3, 5, 9, 15, 25} {
		var names []string
		for i := range size {
			names = append(names, fmt.Sprintf("n%02d", i))
		}
		inWorld(t, 1, names, func(w *world) {
			w.startAll()
			time.Sleep(time.Minute) // let the membership settle
			traffic := func(during func()) simnet.Stats {
				before := w.net.Stats()
				during()
				after := w.net.Stats()
				return simnet.Stats{Messages: after.Messages - before.Messages, Bytes: after.Bytes - before.Bytes}
			}
			idleRate := traffic(func() { time.Sleep(10 * time.Second) }).Bytes / 10

			var ackTimes, replicationTimes []time.Duration
			begun := time.Now()
			sent := traffic(func() {
				for i := range registrations {
					key, ip, sentAt := serviceKey(fmt.Sprintf("s%d", i%20)), fmt.Sprintf("10.0.%d.%d", i/200, i%200+1), time.Now()
					w.register(w.node(names[i%size]), key, ip)
					ackTimes = append(ackTimes, time.Since(sentAt))
					for !w.healthyEverywhere(key, ip) {
						time.Sleep(time.Millisecond)
					}
					replicationTimes = append(replicationTimes, time.Since(sentAt))
				}
			})
			sent.Bytes -= int(time.Since(begun).Seconds() * float64(idleRate))

			dead := names[size-1]
			w.net.Pause(dead) // like a power failure: no messages, and its connections stay open
			key := slices.IndexFunc(keys(1000), func(k naming.Key) bool { return w.node(dead).Services.Owner(k) == dead })
			orphan := keys(1000)[key]
			failover := w.within(time.Minute, "all nodes have reassigned the dead node's services", func() bool {
				return !slices.ContainsFunc(w.serving(), func(n *node) bool { return n.name != dead && n.Services.Owner(orphan) == dead })
			})
			if failover > failoverLimit {
				t.Errorf("%d nodes: failover took %v", size, failover)
			}
			slices.Sort(ackTimes)
			slices.Sort(replicationTimes)
			t.Logf("%2d nodes: registration acknowledged after %v, on all nodes after %v (slowest %v), %d bytes between nodes; failover after %v; %d bytes per second from each idle node",
				size, ackTimes[registrations/2].Round(100*time.Microsecond), replicationTimes[registrations/2].Round(100*time.Microsecond), replicationTimes[registrations-1].Round(100*time.Microsecond),
				sent.Bytes/registrations, failover.Round(10*time.Millisecond), idleRate/size)
		})
	}
}
