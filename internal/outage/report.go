package outage

import (
	"cmp"
	"encoding/json"
	"slices"

	"nactor/internal/naming"
)

// Limits on a report.
const (
	maxDetails = 50_000 // consumers, and likewise configs and hosts
	maxReport  = 16 << 20
)

// report has a node's records. The zero version matches none.
type report struct {
	Version uint64          `json:"version,omitempty"`
	Records json.RawMessage `json:"records,omitempty"` // absent if the requester has this version

	// A delta has only the records that have changed since the requester's version.
	Delta   bool         `json:"delta,omitempty"`
	Removed []naming.Key `json:"removed,omitempty"`
}

// request asks for another node's report.
type request struct {
	Version uint64 `json:"version"` // that the requester has
	All     bool   `json:"all"`     // include the losses that are no longer reported
}

// response is the answer to a [request].
type response struct {
	Report     *report     `json:"report"` // nil if the node is not ready
	Synced     bool        `json:"synced"` // the report is not just what the node had before it was ready
	Conditions []Condition `json:"conditions"`
}

// detailLimit returns how many items each list in one of n records may have.
func detailLimit(n int) int {
	return min(max(1, maxDetails/max(1, n)), max(maxConsumers, maxConfigs, maxHosts))
}

// encode encodes some of a report's total records. If they are too large, it prefers those with consumers.
func encode(list []*record, total int) []byte {
	slices.SortFunc(list, func(a, b *record) int { return cmp.Compare(len(b.Consumers), len(a.Consumers)) })
	limit := detailLimit(total)
	records := make([]record, len(list))
	for i, r := range list {
		records[i] = *r
		records[i].Configs = first(r.Configs, limit)
		records[i].Hosts = first(r.Hosts, limit)
	}
	for {
		encoded, _ := json.Marshal(records) // cannot fail for strings, numbers and current times
		if len(encoded) <= maxReport {
			return encoded
		}
		records = records[:len(records)/2]
	}
}

func (t *Tracker) publish(own map[naming.Key]*record, ready bool) {
	changed := t.journal.apply(own)
	if wasReady := t.ready.Swap(ready); ready && (changed || !wasReady) {
		t.unsaved.Send()
	}
}

// Answer responds to another node's request; see [Peer].
func (t *Tracker) Answer(query []byte) []byte {
	var q request
	_ = json.Unmarshal(query, &q) // the zero request gets the report
	out := response{Synced: t.synced.Load(), Conditions: t.cfg.Conditions()}
	switch {
	case !t.ready.Load() || !t.cfg.Ready():
	case q.All:
		all := t.allRecords()
		out.Report = &report{Records: encode(all, len(all))}
	default:
		out.Report = t.journal.report(q)
	}
	encoded, _ := json.Marshal(out) // as in encode
	return encoded
}

// allRecords returns the records of all losses, without their consumers.
func (t *Tracker) allRecords() (all []*record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.losses {
		r := l.record
		r.Consumers, r.MoreConsumers = nil, false
		all = append(all, &r)
	}
	return all
}
