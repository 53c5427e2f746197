package sim

import (
	"fmt"
	"time"

	"nactor/test/harness/simnet"
)

// portFaults and longFaults outlast the timeouts of ephemeral instances and of their tombstones.
var portFaults = []fault{
	{"long link cut", func(w *world) string { return w.cutRandomLink(allPorts...) }},
	{"actor link cut", func(w *world) string { return w.cutRandomLink(simnet.ActorPort) }},
	{"gossip link cut", func(w *world) string { return w.cutRandomLink(simnet.GossipPort) }},
	{"raft link cut", func(w *world) string { return w.cutRandomLink(simnet.RaftPort) }},
	{"actor port cut", func(w *world) string {
		w.chooseBuffering()
		return w.cutActorPort(w.anyNode(), w.randFirewall(simnet.ActorPort), w.randLongDuration())
	}},
}

var longFaults = []fault{
	{"offline", func(w *world) string {
		w.chooseBuffering()
		return w.takeOffline(w.anyNode(), w.randLongDuration())
	}},
	{"crash loop", func(w *world) string { return w.crashLoop(w.anyNode(), 3+w.rand.IntN(4)) }},
	{"full restart", func(w *world) string {
		return w.restartAll(w.rand.IntN(2) == 0, w.randDuration(time.Second, time.Minute), w.randDuration(0, 20*time.Second))
	}},
}

var allPorts = []simnet.Port{simnet.ActorPort, simnet.GossipPort, simnet.RaftPort, simnet.HTTPPort}

// firewall describes how traffic between two nodes is blocked.
type firewall struct {
	ports    []simnet.Port
	action   simnet.Action
	bothWays bool
}

func (w *world) randFirewall(ports ...simnet.Port) firewall {
	return firewall{ports, []simnet.Action{simnet.Discard, simnet.Refuse}[w.rand.IntN(2)], w.rand.IntN(2) == 0}
}

func (w *world) randLongDuration() time.Duration {
	return w.randDuration(5*time.Second, 90*time.Second)
}

func (w *world) block(from, to string, f firewall) {
	w.trace("block %s to %s: %+v", from, to, f)
	for _, port := range f.ports {
		w.net.Block(from, to, port, f.action)
		if f.bothWays {
			w.net.Block(to, from, port, f.action)
		}
	}
}

// healAfter ends all network faults after d.
func (w *world) healAfter(d time.Duration) {
	time.Sleep(d)
	w.trace("heal")
	w.net.Heal()
	w.end(linkCut, partitioned, portCut, lossy)
}

func (w *world) cutRandomLink(ports ...simnet.Port) string {
	from := w.anyNode()
	w.chooseBuffering()
	return w.cutLink(from, w.others(from)[w.rand.IntN(len(w.names)-1)], w.randFirewall(ports...), w.randLongDuration())
}

// cutLink blocks traffic between two nodes, which both still reach the others.
func (w *world) cutLink(from, to string, f firewall, d time.Duration) string {
	w.begin(linkCut, "")
	w.block(from, to, f)
	w.healAfter(d)
	return fmt.Sprintf("%s to %s for %v: %+v", from, to, d, f)
}

// cutActorPort blocks a node's actor port for all others. Gossip and clients still reach the node.
func (w *world) cutActorPort(name string, f firewall, d time.Duration) string {
	w.begin(portCut, name)
	for _, other := range w.others(name) {
		w.block(other, name, f)
	}
	w.healAfter(d)
	return fmt.Sprintf("%s for %v: %+v", name, d, f)
}

// takeOffline cuts a node off from the other nodes and from its clients.
func (w *world) takeOffline(name string, d time.Duration) string {
	w.trace("%s is offline for %v", name, d)
	w.begin(partitioned, name)
	w.net.Partition([]string{name}, w.others(name))
	w.node(name).offline.Store(true)
	w.healAfter(d)
	w.node(name).offline.Store(false)
	return fmt.Sprintf("%s for %v", name, d)
}

// crashLoop kills a node again and again, sooner than a dead client's instances time out.
func (w *world) crashLoop(name string, times int) string {
	for i := range times {
		if i > 0 {
			time.Sleep(w.randDuration(10*time.Second, 20*time.Second))
		}
		w.recordEvent()
		w.kill(name)
		time.Sleep(w.randDuration(100*time.Millisecond, 5*time.Second))
		w.restart(name)
	}
	return fmt.Sprintf("%s, %d times", name, times)
}
