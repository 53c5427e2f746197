package sim

import (
	"fmt"
	"time"
)

// Round trips.
const (
	betweenZones  = 2 * time.Millisecond
	betweenCities = 35 * time.Millisecond
)

// zones splits the nodes into two zones and a far site of one node, such as 2+2+1.
func (w *world) zones() (a, b []string, far string) {
	last := len(w.names) - 1
	return w.names[:last/2], w.names[last/2 : last], w.names[last]
}

// spread puts distances between the zones.
func (w *world) spread(toFar time.Duration) {
	a, b, far := w.zones()
	eachLink(a, b, func(from, to string) { w.net.Distance(from, to, betweenZones) })
	for _, name := range w.others(far) {
		w.net.Distance(name, far, toFar)
	}
}

func eachLink(a, b []string, f func(from, to string)) {
	for _, from := range a {
		for _, to := range b {
			f(from, to)
		}
	}
}

// drawLayout spreads the nodes of two random runs in three. The far node is mostly remote, and any other may be.
func (w *world) drawLayout() {
	if w.rand.IntN(3) == 0 {
		return
	}
	_, _, far := w.zones()
	distance := w.randDuration(betweenZones, 2*betweenCities)
	w.spread(distance)
	w.trace("%s is %v away", far, distance)
	for _, name := range w.names {
		unusual := w.rand.IntN(5) == 0
		w.flags[name] = flags{remote: (name == far) != unusual}
		w.trace("%s is remote: %t", name, w.flags[name].remote)
	}
}

var zoneFaults = []fault{{"cut between zones", func(w *world) string {
	f := w.randFirewall(allPorts...)
	d := w.randLongDuration()
	w.chooseBuffering()
	w.begin(linkCut, "")
	a, b, _ := w.zones()
	eachLink(a, b, func(from, to string) { w.block(from, to, f) })
	w.healAfter(d)
	return fmt.Sprintf("%v to %v for %v: %+v", a, b, d, f)
}}}
