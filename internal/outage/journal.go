package outage

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"nactor/internal/naming"
)

// maxVersions is how far a node can lag, and still get only the changes.
const maxVersions = 10

// journal holds the records that this node reports, and which of them its latest versions changed.
// It is safe for concurrent use.
type journal struct {
	mu      sync.Mutex
	records map[naming.Key]*record // immutable
	version uint64
	changes [][]naming.Key // by version, ending with the current one
	encoded []byte         // all records; nil until they are needed
}

// newJournal begins at a random version, so that those from before a restart match none.
func newJournal() *journal {
	return &journal{records: map[naming.Key]*record{}, version: 1 + rand.Uint64N(1<<63)}
}

// apply sets records, or removes those that are nil. It reports whether that has made a new version.
func (j *journal) apply(records map[naming.Key]*record) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	limit := detailLimit(len(j.records))
	var changed []naming.Key
	for key, r := range records {
		switch {
		case r.equal(j.records[key]):
			continue
		case r == nil:
			delete(j.records, key)
		default:
			j.records[key] = r
		}
		changed = append(changed, key)
	}
	if len(changed) == 0 {
		return false
	}
	j.version++
	j.encoded = nil
	j.changes = append(j.changes, j.appendTrimmed(changed, limit))
	j.changes = slices.Delete(j.changes, 0, max(0, len(j.changes)-maxVersions))
	return true
}

// appendTrimmed appends the services whose details were cut to an earlier limit, if that has risen.
func (j *journal) appendTrimmed(list []naming.Key, limit int) []naming.Key {
	if detailLimit(len(j.records)) <= limit {
		return list
	}
	for key, r := range j.records {
		if max(len(r.Configs), len(r.Hosts)) > limit {
			list = append(list, key)
		}
	}
	return list
}

// report returns what a requester lacks.
func (j *journal) report(q request) *report {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch lag := j.version - q.Version; {
	case lag == 0:
		return &report{Version: j.version}
	case lag <= uint64(len(j.changes)):
		return j.delta(j.changes[len(j.changes)-int(lag):])
	case j.encoded == nil:
		j.encoded = encode(slices.Collect(maps.Values(j.records)), len(j.records))
	}
	return &report{Version: j.version, Records: j.encoded}
}

func (j *journal) delta(changes [][]naming.Key) *report {
	changed := keySet{}
	for _, keys := range changes {
		changed.addAll(slices.Values(keys))
	}
	out := &report{Version: j.version, Delta: true}
	var records []*record
	for key := range changed {
		if r := j.records[key]; r != nil {
			records = append(records, r)
		} else {
			out.Removed = append(out.Removed, key)
		}
	}
	out.Records = encode(records, len(j.records))
	return out
}
