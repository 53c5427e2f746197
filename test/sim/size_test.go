package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/test/proctest"

	"nactor/cluster/simnet"
	"nactor/internal/naming"
)

// TestSizes measures what a cluster costs, and how soon it does what it promises, with 3 to 25 nodes. docs/sizing.md has the table.
func TestSizes(t *testing.T) {
	proctest.Long(t)
	const registrations = 200
	for _, size := range []int{3, 5, 9, 15, 25} {
		var names []string
		for i := range size {
			names = append(names, fmt.Sprintf("n%02d", i))
		}
		inWorld(t, 1, names, func(w *world) {
			w.startAll()
			time.Sleep(time.Minute) // until all have met
			traffic := func(during func()) simnet.Stats {
				before := w.net.Stats()
				during()
				after := w.net.Stats()
				return simnet.Stats{Messages: after.Messages - before.Messages, Bytes: after.Bytes - before.Bytes}
			}
			rest := traffic(func() { time.Sleep(10 * time.Second) }).Bytes / 10

			var answers, spreads []time.Duration
			begun := time.Now()
			sent := traffic(func() {
				for i := range registrations {
					key, ip, asked := serviceKey(fmt.Sprintf("s%d", i%20)), fmt.Sprintf("10.0.%d.%d", i/200, i%200+1), time.Now()
					w.register(w.node(names[i%size]), key, ip)
					answers = append(answers, time.Since(asked))
					for !w.everywhere(key, ip) {
						time.Sleep(time.Millisecond)
					}
					spreads = append(spreads, time.Since(asked))
				}
			})
			sent.Bytes -= int(time.Since(begun).Seconds() * float64(rest))

			dead := names[size-1]
			w.net.Pause(dead) // like a machine without power: it says nothing, and its connections stay
			key := slices.IndexFunc(keys(1000), func(k naming.Key) bool { return w.node(dead).services.Owner(k) == dead })
			orphan := keys(1000)[key]
			takeOver := w.within(time.Minute, "the services of a node that is gone have another owner everywhere", func() bool {
				return !slices.ContainsFunc(w.serving(), func(n *node) bool { return n.name != dead && n.services.Owner(orphan) == dead })
			})
			if takeOver > failoverLimit {
				t.Errorf("%d nodes: one that was gone was missed for %v", size, takeOver)
			}
			slices.Sort(answers)
			slices.Sort(spreads)
			t.Logf("%2d nodes: registration answered after %v, on all nodes after %v (slowest %v), %d bytes between nodes; take-over after %v; %d bytes a second from each node at rest",
				size, answers[registrations/2].Round(100*time.Microsecond), spreads[registrations/2].Round(100*time.Microsecond), spreads[registrations-1].Round(100*time.Microsecond),
				sent.Bytes/registrations, takeOver.Round(10*time.Millisecond), rest/size)
		})
	}
}
