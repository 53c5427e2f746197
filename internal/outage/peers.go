package outage

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
)

// Peer is another node.
type Peer struct {
	Address string
	// Ask returns what [Tracker.Answer] returns on that node. It gives up by itself after a few seconds.
	Ask func(ctx context.Context, query []byte) ([]byte, error)
}

const conditionTTL = 30 * time.Second // an overloaded node may miss a few rounds

// peer is what another node has last sent. Its consumers stay for [queryTTL] if it falls silent,
// because they take a while to move to another node.
type peer struct {
	synced     bool
	current    bool // it sent a report in the latest round
	version    uint64
	records    map[naming.Key]*record
	reportedAt time.Time

	conditions  []Condition
	respondedAt time.Time
}

// askPeers returns the responses of the live nodes by address, nil for one that sent none.
func (t *Tracker) askPeers(ctx context.Context, all bool) map[string][]byte {
	var wg sync.WaitGroup
	nodes := t.cfg.Peers()
	responses := make([][]byte, len(nodes))
	slices.SortFunc(nodes, func(a, b Peer) int { return cmp.Compare(a.Address, b.Address) })
	nodes = slices.CompactFunc(nodes, func(a, b Peer) bool { return a.Address == b.Address }) // a node and its replacement
	for i, node := range nodes {
		p := cmp.Or(t.peers[node.Address], &peer{})
		t.peers[node.Address] = p
		wg.Go(func() {
			query, _ := json.Marshal(request{Version: p.version, All: all}) // cannot fail
			responses[i], _ = node.Ask(ctx, query)                          // the node is reported as missing
		})
	}
	wg.Wait()
	byAddress := map[string][]byte{}
	for i, node := range nodes {
		byAddress[node.Address] = responses[i]
	}
	return byAddress
}

// receive stores the responses, and adds the other nodes to status. It returns those with a current report.
func (t *Tracker) receive(responses map[string][]byte, status *Status, now time.Time) (reports []*peer) {
	for address, p := range t.peers {
		encoded, live := responses[address]
		var r response
		switch {
		case json.Unmarshal(encoded, &r) == nil:
			p.synced, p.conditions, p.respondedAt = r.Synced, r.Conditions, now
		case live:
			status.Missing = append(status.Missing, address)
		case now.Sub(p.reportedAt) > queryTTL:
			delete(t.peers, address)
		}
		if live && now.Sub(p.respondedAt) < conditionTTL {
			status.Conditions = append(status.Conditions, p.conditions...)
		}
		p.receive(r.Report, t.dirty, now)
		if p.current {
			reports = append(reports, p)
		}
	}
	slices.Sort(status.Missing)
	slices.SortStableFunc(status.Conditions, func(a, b Condition) int { return cmp.Compare(a.Node, b.Node) })
	return reports
}

// receive takes the report of a round, which may be nil, and marks the services that it affects.
func (p *peer) receive(r *report, dirty keySet, now time.Time) {
	wasCurrent := p.current
	p.current = r != nil && p.store(r, dirty, now)
	expired := now.Sub(p.reportedAt) > queryTTL
	if returned := p.current && !wasCurrent; returned || expired {
		dirty.addAll(maps.Keys(p.records))
	}
	if expired {
		p.records = nil
		p.version = 0
	}
}

// store returns false for a report that it cannot decode.
func (p *peer) store(r *report, dirty keySet, now time.Time) bool {
	if r.Records != nil {
		var list []record
		if json.Unmarshal(r.Records, &list) != nil {
			return false
		}
		previous := p.records
		if !r.Delta || previous == nil {
			dirty.addAll(maps.Keys(previous))
			p.records = make(map[naming.Key]*record, len(list))
		}
		for _, next := range list {
			if last := previous[next.Service]; last != nil && r.Version == 0 { // a report of all losses has no consumers
				next.Consumers, next.MoreConsumers = last.Consumers, last.MoreConsumers
			}
			p.records[next.Service] = &next
			dirty.add(next.Service)
		}
	}
	for _, key := range r.Removed {
		delete(p.records, key)
		dirty.add(key)
	}
	p.version, p.reportedAt = r.Version, now
	return true
}

// remoteConsumers returns the consumers that the other nodes have reported, and whether they have more.
func (t *Tracker) remoteConsumers(l *loss) (list []Consumer, more bool) {
	for _, p := range t.peers {
		if r := p.records[l.Service]; r != nil {
			list, more = append(list, r.Consumers...), more || r.MoreConsumers
		}
	}
	return list, more
}
