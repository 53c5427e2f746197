package faults

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// modeWatcher continuously samples the mode (1.X or 2.0) of each 2.X node.
type modeWatcher struct {
	history *loadtest.History
	quit    chan struct{}
	wg      sync.WaitGroup

	mu      sync.Mutex
	samples []modeSample // in the order of their responses
}

// modeSample is what a node reported about itself and the cluster.
type modeSample struct {
	node        int
	call, ret   loadtest.Instant
	upgraded    bool // the node runs as 2.0
	epoch       int  // the cluster epoch known to the node; -1 if unknown
	mode        string
	doubleWrite bool
}

const (
	sampleInterval = 100 * time.Millisecond
	// maxModeSkew is how long connected nodes may be in different modes.
	maxModeSkew = time.Second
)

func (c *cluster) watchModes() *modeWatcher {
	m := &modeWatcher{history: c.history, quit: make(chan struct{})}
	c.t.Cleanup(m.stop)
	for _, n := range c.nodes {
		m.watch(n)
	}
	return m
}

// watch samples a node. 1.X nodes and nodes that are down yield no samples.
func (m *modeWatcher) watch(n *node) {
	m.wg.Go(func() {
		for loadtest.Pause(sampleInterval, m.quit) {
			s := modeSample{node: n.id, call: m.history.Now()}
			counts, err := n.api.metrics()
			if err != nil {
				continue
			}
			s.ret, s.upgraded = m.history.Now(), counts.Upgraded
			s.epoch = -1
			if x, err := n.api.explain(); err == nil && x.Mode != "" { // otherwise the responding node has just started
				s.epoch, s.mode, s.doubleWrite = x.Epoch, x.Mode, x.DoubleWrite
			}
			if n.old.Load() {
				continue
			}
			m.mu.Lock()
			m.samples = append(m.samples, s)
			m.mu.Unlock()
		}
	})
}

func (m *modeWatcher) stop() {
	select {
	case <-m.quit:
	default:
		close(m.quit)
	}
	m.wg.Wait()
}

// latestEpoch returns the highest epoch that any node has reported.
func (m *modeWatcher) latestEpoch() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	epoch := 0
	for _, s := range m.samples {
		epoch = max(epoch, s.epoch)
	}
	return epoch
}

// check reports violations: an epoch that decreased or had two modes, or nodes in different modes
// for too long. skew is the longest such period.
func (m *modeWatcher) check() (violations []string, skew time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := map[int]modeSample{}
	meanings := map[int]string{}
	for _, s := range m.samples {
		if s.epoch < 0 {
			continue
		}
		if before, ok := last[s.node]; ok && s.epoch < before.epoch {
			violations = append(violations, fmt.Sprintf("node %d reports epoch %d at %v and epoch %d at %v", s.node, before.epoch, before.ret, s.epoch, s.ret))
		}
		last[s.node] = s
		meaning := fmt.Sprintf("%s, double write %v", s.mode, s.doubleWrite)
		if other, ok := meanings[s.epoch]; ok && other != meaning {
			violations = append(violations, fmt.Sprintf("epoch %d is %s according to node %d at %v; it was %s", s.epoch, meaning, s.node, s.ret, other))
		}
		meanings[s.epoch] = meaning
	}
	return append(violations, m.checkSkew(&skew)...), skew
}

// checkSkew finds nodes that are still in the old mode although they could have learned that
// another node has changed.
func (m *modeWatcher) checkSkew(skew *time.Duration) (violations []string) {
	// The skew starts when the first node is sampled in a new mode. Each later sample of a node in
	// the old mode extends it.
	type change struct {
		at   loadtest.Instant
		node int
		to   bool
	}
	var pending *change
	current, lastSeen := map[int]bool{}, map[int]loadtest.Instant{}
	agreed := false // all recently sampled nodes are in the same mode
	common := false
	for _, s := range m.samples {
		before, known := current[s.node]
		current[s.node], lastSeen[s.node] = s.upgraded, s.ret
		maps.DeleteFunc(current, func(node int, _ bool) bool { return s.ret-lastSeen[node] > maxModeSkew })
		switch {
		case pending == nil && agreed && s.upgraded != common && known && before != s.upgraded:
			pending = &change{s.ret, s.node, s.upgraded}
		case pending != nil && s.upgraded != pending.to && s.call > pending.at:
			if m.excused(s, pending.node) {
				break
			}
			gap := s.call - pending.at
			*skew = max(*skew, gap)
			if s.call > m.history.After(pending.at, maxModeSkew) {
				violations = append(violations, fmt.Sprintf("node %d is upgraded: %v at %v; node %d had changed at %v", s.node, s.upgraded, s.call, pending.node, pending.at))
			}
		}
		values := map[bool]bool{}
		for _, v := range current {
			values[v] = true
		}
		if agreed = len(values) == 1; agreed {
			common, pending = s.upgraded, nil
		}
	}
	return slices.Compact(violations)
}

// excused reports whether a node may lag behind another because they are partitioned or it has just
// restarted.
func (m *modeWatcher) excused(s modeSample, other int) bool {
	return m.history.Partitioned(s.node, other, s.call-modeSettle, s.ret) ||
		m.history.WasDown(s.node, s.call-sampleInterval, s.ret) || m.history.WasDown(other, s.call-sampleInterval, s.ret)
}

// modeSettle is how long modes may differ after a partition heals.
const modeSettle = 2 * time.Second

// report records the result in the table. epochs is the expected number of decisions.
func (m *modeWatcher) report(t testing.TB, fault string, epochs int) {
	t.Helper()
	for end := time.Now().Add(proctest.Timeout); m.latestEpoch() < epochs && time.Now().Before(end); {
		time.Sleep(sampleInterval) // the last decision may be newer than the last sample
	}
	m.stop()
	violations, skew := m.check()
	for _, s := range violations[:min(len(violations), 4)] {
		t.Error(s)
	}
	results.expect(t, len(violations) == 0, fault, "longest time that nodes were in different modes", loadtest.Short(skew).String(), "≤ "+maxModeSkew.String())
	newest := m.latestEpoch()
	results.expect(t, newest == epochs, fault, "decisions of the cluster", fmt.Sprint(newest), fmt.Sprint(epochs))
}
