package outage

import (
	"cmp"
	"encoding/json"
	"hash/fnv"
	"slices"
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
func detailLimit(n int) int { return max(1, maxDetails/max(1, n)) }

// encode returns the same bytes for the same records. If there are too many, it prefers those with
// consumers.
func (t *Tracker) encode(records []record) []byte {
	slices.SortFunc(records, func(a, b record) int {
		return cmp.Or(cmp.Compare(len(b.Consumers), len(a.Consumers)), a.Service.Compare(b.Service))
	})
	records = append([]record{}, first(records, t.cfg.MaxLosses)...)
	limit := detailLimit(len(records))
	for i := range records {
		r := &records[i]
		r.Configs, r.Hosts = first(r.Configs, limit), first(r.Hosts, limit)
	}
	for {
		encoded, _ := json.Marshal(records) // cannot fail for strings, numbers and current times
		if len(encoded) <= maxReport {
			return encoded
		}
		records = records[:len(records)/2]
	}
}

func (t *Tracker) publish(own []record, ready bool) {
	if !ready {
		t.report.Store(nil)
		return
	}
	next, sum := &report{Records: t.encode(own)}, fnv.New64a()
	sum.Write(next.Records)
	next.Version = sum.Sum64()
	if last := t.report.Swap(next); last == nil || last.Version != next.Version {
		t.unsaved.Send()
	}
}

// Answer responds to another node's request; see [Peer].
func (t *Tracker) Answer(query []byte) []byte {
	var q request
	_ = json.Unmarshal(query, &q) // the zero request gets the report
	out := response{Report: t.report.Load(), Synced: t.synced.Load(), Conditions: t.cfg.Conditions()}
	switch {
	case out.Report == nil:
	case !t.cfg.Ready():
		out.Report = nil
	case q.All:
		out.Report = &report{Records: t.encode(t.allRecords())}
	case q.Version == out.Report.Version:
		out.Report = &report{Version: q.Version}
	}
	encoded, _ := json.Marshal(out) // as in encode
	return encoded
}

// allRecords returns the records of all losses, without their consumers.
func (t *Tracker) allRecords() (all []record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.losses {
		r := l.record
		r.Consumers, r.MoreConsumers = nil, false
		all = append(all, r)
	}
	return all
}
