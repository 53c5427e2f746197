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

// modes continuously samples the mode (1.X or 2.0) of each 2.X node.
type modes struct {
	history *loadtest.History
	quit    chan struct{}
	wg      sync.WaitGroup

	mu      sync.Mutex
	samples []modeSample // in the order of their responses
}

// modeSample is what a node reported about itself and the cluster.
type modeSample struct {
	node      int
	call, ret loadtest.Instant
	upgraded  bool // it runs as 2.0
	epoch     int  // of the cluster, as it knows
	mode      string
	double    bool
}

const (
	modeEvery = 100 * time.Millisecond
	// maxModeSkew is how long connected nodes may be in different modes.
	maxModeSkew = time.Second
)

func (c *cluster) watchModes() *modes {
	m := &modes{history: c.history, quit: make(chan struct{})}
	c.t.Cleanup(m.stop)
	for _, n := range c.nodes {
		m.watch(n)
	}
	return m
}

// watch samples a node. 1.X nodes and nodes that are down yield no samples.
func (m *modes) watch(n *node) {
	m.wg.Go(func() {
		for loadtest.Pause(modeEvery, m.quit) {
			s := modeSample{node: n.id, call: m.history.Now()}
			counts, err := n.api.counts()
			if err != nil {
				continue
			}
			s.ret, s.upgraded = m.history.Now(), counts.Upgraded
			s.epoch = -1
			if x, err := n.api.explain(); err == nil && x.Mode != "" { // else: who is asked has just begun
				s.epoch, s.mode, s.double = x.Epoch, x.Mode, x.DoubleWrite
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

func (m *modes) stop() {
	select {
	case <-m.quit:
	default:
		close(m.quit)
	}
	m.wg.Wait()
}

// newest returns the largest epoch that any node has reported.
func (m *modes) newest() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	epoch := 0
	for _, s := range m.samples {
		epoch = max(epoch, s.epoch)
	}
	return epoch
}

// check reports violations: an epoch that decreased or had two modes, or nodes in different modes
// for too long. apart is the longest such period.
func (m *modes) check() (wrong []string, apart time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := map[int]modeSample{}
	said := map[int]string{}
	for _, s := range m.samples {
		if s.epoch < 0 {
			continue
		}
		if before, ok := last[s.node]; ok && s.epoch < before.epoch {
			wrong = append(wrong, fmt.Sprintf("node %d tells of epoch %d at %v and of %d at %v", s.node, before.epoch, before.ret, s.epoch, s.ret))
		}
		last[s.node] = s
		means := fmt.Sprintf("%s, double write %v", s.mode, s.double)
		if other, ok := said[s.epoch]; ok && other != means {
			wrong = append(wrong, fmt.Sprintf("epoch %d is %s, says node %d at %v; it was %s", s.epoch, means, s.node, s.ret, other))
		}
		said[s.epoch] = means
	}
	return append(wrong, m.splits(&apart)...), apart
}

// splits finds nodes that are still in the old mode although they could have learned that another
// node has changed.
func (m *modes) splits(apart *time.Duration) (wrong []string) {
	// The first node that is seen to go another way opens a gap. Each node that is seen on the
	// old way after that widens it.
	type change struct {
		at   loadtest.Instant
		node int
		to   bool
	}
	var open *change
	now, heard := map[int]bool{}, map[int]loadtest.Instant{}
	agreed := false // all that were heard of lately went the same way
	common := false
	for _, s := range m.samples {
		before, known := now[s.node]
		now[s.node], heard[s.node] = s.upgraded, s.ret
		maps.DeleteFunc(now, func(node int, _ bool) bool { return s.ret-heard[node] > maxModeSkew })
		switch {
		case open == nil && agreed && s.upgraded != common && known && before != s.upgraded:
			open = &change{s.ret, s.node, s.upgraded}
		case open != nil && s.upgraded != open.to && s.call > open.at:
			if m.excused(s, open.node) {
				break
			}
			gap := s.call - open.at
			*apart = max(*apart, gap)
			if s.call > m.history.After(open.at, maxModeSkew) {
				wrong = append(wrong, fmt.Sprintf("node %d is upgraded: %v at %v; node %d had changed at %v", s.node, s.upgraded, s.call, open.node, open.at))
			}
		}
		values := map[bool]bool{}
		for _, v := range now {
			values[v] = true
		}
		if agreed = len(values) == 1; agreed {
			common, open = s.upgraded, nil
		}
	}
	return slices.Compact(wrong)
}

// excused reports whether a node may lag behind another because they are partitioned or it has just
// restarted.
func (m *modes) excused(s modeSample, other int) bool {
	return m.history.Partitioned(s.node, other, s.call-modeSettle, s.ret) ||
		m.history.WasDown(s.node, s.call-modeEvery, s.ret) || m.history.WasDown(other, s.call-modeEvery, s.ret)
}

// modeSettle is how long modes may differ after a partition heals.
const modeSettle = 2 * time.Second

// report records the result in the table. epochs is the expected number of decisions.
func (m *modes) report(t testing.TB, fault string, epochs int) {
	t.Helper()
	for end := time.Now().Add(proctest.Timeout); m.newest() < epochs && time.Now().Before(end); {
		time.Sleep(modeEvery) // the last decision may be newer than the last sample
	}
	m.stop()
	wrong, apart := m.check()
	for _, s := range wrong[:min(len(wrong), 4)] {
		t.Error(s)
	}
	results.expect(t, len(wrong) == 0, fault, "nodes go by different logics for at most", loadtest.Short(apart).String(), "≤ "+maxModeSkew.String())
	newest := m.newest()
	results.expect(t, newest == epochs, fault, "decisions of the cluster", fmt.Sprint(newest), fmt.Sprint(epochs))
}
