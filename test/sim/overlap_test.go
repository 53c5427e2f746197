package sim

import (
	"fmt"
	"slices"
	"time"
)

// overlappingFaults have a second fault begin before the first has ended.
var overlappingFaults = []fault{
	{"overlap of a node and the network", func(w *world) string { return w.overlap(networkFaults) }},
	{"overlap of a node and a port", func(w *world) string { return w.overlap(portFaults) }},
	{"overlap of two nodes", (*world).killTwo},
}

// overlap injects a fault of a node and one of the network, either of them up to 5 s before the other.
func (w *world) overlap(ofNetwork []fault) string {
	nodeFault, networkFault := w.anyFault(nodeFaults), w.anyFault(ofNetwork)
	nodeDelay, networkDelay := w.randDuration(0, 5*time.Second), w.randDuration(0, 5*time.Second)
	// A cut link is a partition while the third node is down, and a node that dies in a partition has
	// the only copy of its side. As with message loss, any node may miss anything until both have ended.
	w.begin(overlapping, "")
	defer w.end(overlapping)

	healed := make(chan struct{})
	w.healed = healed
	var ofTheNetwork string
	w.wg.Go(func() {
		defer close(healed)
		time.Sleep(networkDelay)
		ofTheNetwork = networkFault.run(w)
	})
	time.Sleep(nodeDelay)
	ofTheNode := nodeFault.run(w)
	<-healed
	return fmt.Sprintf("%s (%s) and %s (%s)", nodeFault.name, ofTheNode, networkFault.name, ofTheNetwork)
}

// killTwo takes the quorum away. The nodes return in either order, so the first may lack more than the second.
func (w *world) killTwo() string {
	victims := w.others(w.anyNode())[:2]
	for _, name := range victims {
		w.recordEvent()
		w.kill(name)
		time.Sleep(w.randDuration(time.Second, 15*time.Second))
	}
	if w.rand.IntN(2) == 0 {
		slices.Reverse(victims)
	}
	for _, name := range victims {
		w.restart(name)
	}
	return fmt.Sprintf("%v returned in this order", victims)
}
