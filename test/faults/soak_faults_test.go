//go:build (ci || full) && linux

package faults

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/pushtest"
)

// soakOutage is the length of a fault. A node that is paused for 30 s discards its ephemeral
// instances, and would discard leaked ones with them.
const soakOutage = 20 * time.Second

// soakFault is a fault, and the checks that are particular to it.
type soakFault struct {
	name    string
	victims []int // they take turns
	root    bool
	inject  func(*soakRound) // returns when the cluster has recovered
}

var (
	anyNode, restartable = []int{survivor, 1, 2}, []int{1, 2}

	// soakFaults are injected in turn. All overloads hit the survivor, so that what they leak adds up.
	soakFaults = []soakFault{
		{"kill", restartable, false, func(r *soakRound) { r.loseVictim(func() func() { r.victim.kill(); return r.restartVictim }) }},
		{"overload", []int{survivor}, true, (*soakRound).overload},
		{"pause", anyNode, false, func(r *soakRound) { r.loseVictim(func() func() { return r.victim.pause(healLimit) }) }},
		{"restart", restartable, false, func(r *soakRound) { r.loseVictim(func() func() { r.victim.stop(); return r.restartVictim }) }},
		{"slow-disk", anyNode, true, (*soakRound).slowDisk},
		{"partition", anyNode, true, (*soakRound).partitionVictim},
	}

	// A full restart frees what has leaked, so these are only the first and the last fault.
	stopAll = soakFault{"stop-all", anyNode, false, func(r *soakRound) { r.restartAll(false) }}
	killAll = soakFault{"kill-all", anyNode, false, func(r *soakRound) { r.restartAll(true) }}
)

// soakSchedule returns the fault of each round, and the length of a round.
func soakSchedule(duration time.Duration, root bool) (schedule []soakFault, length time.Duration) {
	faults := slices.DeleteFunc(slices.Clone(soakFaults), func(f soakFault) bool { return f.root && !root })
	length = min(longestRound, max(shortestRound, duration/20))
	for i := range max(len(faults), int(duration/length)-2) {
		schedule = append(schedule, faults[i%len(faults)])
	}
	return slices.Concat([]soakFault{stopAll}, schedule, []soakFault{killAll}), length
}

// Half an hour has two full restarts, and each other fault often enough to hit all its victims.
func TestScheduleOfSoak(t *testing.T) {
	schedule, length := soakSchedule(30*time.Minute, true)
	if total := time.Duration(len(schedule)) * length; total != 30*time.Minute {
		t.Errorf("it takes %v", total)
	}
	count := map[string]int{}
	for _, f := range schedule {
		count[f.name]++
	}
	if count[stopAll.name]+count[killAll.name] != 2 {
		t.Errorf("it has %v", count)
	}
	for _, f := range soakFaults {
		if count[f.name] < max(2, len(f.victims)) {
			t.Errorf("it has %s %d times", f.name, count[f.name])
		}
	}
}

// soakRound is a round whose clients are ready for its fault.
type soakRound struct {
	*clientRun
	underLoad        *run
	victim           *node
	others           []*node
	dying1x, dying2x *pushtest.Provider // the fault kills them
}

// movingProvider is the 2.x client that is connected to the victim at first.
const movingProvider = "2.x at the victim"

func (r *soakRound) restartVictim() { r.start(r.victim.id) }

// endure injects a fault for soakOutage, in which two providers die and some nodes must stay ready.
func (r *soakRound) endure(ready []*node, inject func() (end func())) {
	begin := time.Now()
	r.dying1x.MayLinger(soakOutage + healLimit + naming.DefaultDeleteTimeout) // a new owner restarts the timeout
	r.dying1x.Kill()
	end := inject()
	r.stayReady(begin.Add(detectionLimit), ready...)
	r.dying2x.Kill()
	r.stayReady(begin.Add(soakOutage), ready...)
	end()
}

// loseVictim injects a fault in which the victim does not respond.
func (r *soakRound) loseVictim(inject func() (end func())) {
	reconnected, caughtUp := r.Delay(reconnectLimit, subscriberAt(r.victim)), r.Delay(healLimit, pushtest.Node(r.victim.id))
	r.endure(r.others, inject)
	r.heal(reconnected, caughtUp)
}

func (r *soakRound) partitionVictim() {
	node := pushtest.Node(r.victim.id)
	merged, caughtUp := r.Partition(healLimit, node, subscriberAt(r.victim), movingProvider), r.Delay(healLimit, node)
	r.endure(r.others, func() func() { return r.underLoad.partition(map[int]int{r.victim.id: 1}) })
	r.heal(merged, caughtUp)
}

// slowDisk makes each fsync of the victim take a second. It yields, and the others accept writes.
func (r *soakRound) slowDisk() {
	reconnected := r.Delay(reconnectLimit, subscriberAt(r.victim)) // an unready node need not serve queries
	r.endure(r.others, func() func() {
		unready, writable, repair := r.underLoad.stallDisk(r.victim, "1s")
		r.underLoad.withinYieldLimit([]interval{unready}, []interval{writable})
		return repair
	})
	r.heal(reconnected)
}

// restartAll kills or stops all nodes at once. Each lists every live instance as soon as it is ready again.
func (r *soakRound) restartAll(kill bool) {
	var subscribers []string
	for _, n := range r.nodes {
		subscribers = append(subscribers, subscriberAt(n))
	}
	resume := func() {}
	if kill { // it may lose the ephemeral changes of its last milliseconds; configs keep changing
		resume = r.underLoad.load.Quiet(r.t)
		r.underLoad.runLoad(loadtest.ListedAfter)
	}
	reconnected, restored := r.Delay(reconnectLimit, subscribers...), r.history.BeginFullRestart()
	r.shutDown(kill, r.nodes...)
	resume()
	r.Logf("all nodes have exited")
	resumed1x, resumed2x := r.dying1x.KillDuringOutage(), r.dying2x.KillDuringOutage()
	r.underLoad.runLoad(soakOutage)
	r.underLoad.within("all started → all ready", 15*time.Second, justEnded(r.start()))
	r.Logf("all nodes are ready")
	for _, end := range []func(){reconnected, restored, resumed1x, resumed2x} {
		end()
	}
	r.awaitMembers()
	r.stayReady(time.Now().Add(pushtest.AfterOutage), r.nodes...) // what was only restored expires
}
