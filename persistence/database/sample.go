package database

import (
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"nactor/internal/configs"
)

// A change by SQL leaves no history entry. So each poll also compares a few configs with the local
// copy: random ones, which reveal a wholesale change; those that changed last, which a rewind
// undoes; and the last row, which a restore loads last.
const (
	sampleSize = 20
	// sampleBytes bounds the average content per sampled config: a larger one is sampled less often.
	sampleBytes = 64 << 10
)

// sample is what one poll passes to the next.
type sample struct {
	last     configs.Key   // of the row with the highest id
	suspects []configs.Key // they differed, perhaps by a write that the feed had not reached
}

// checkSample reports whether a config has changed without a history entry. announced are those that
// the feed has just named.
func (s *Store) checkSample(q session, announced map[configs.Key]bool) (differs bool, err error) {
	w := &s.watch
	suspects := slices.DeleteFunc(w.sample.suspects, func(k configs.Key) bool { _, ok := announced[k]; return ok })
	w.sample.suspects = nil
	if n, err := s.countDiffering(q, suspects, 1); n > 0 || err != nil {
		return n > 0, err
	}
	keys := append(slices.Clone(w.feed.recent), w.sample.last)
	if w.sample.last, err = q.lastKey(); err != nil {
		return false, err
	}
	keys = s.index.pick(append(keys, w.sample.last))
	if len(keys) == 0 {
		return false, nil
	}
	where, args := whereKeys(keys)
	rows, err := q.summaries(mainTable, "WHERE "+where, args...)
	if err != nil {
		return false, err
	}
	for _, k := range keys {
		want, err := s.expected(k)
		if err != nil {
			return false, err
		}
		matches := slices.ContainsFunc(rows, func(r rowSummary) bool {
			return r.name.Key == k && (want == nil || r.id == want.ID && r.md5 == want.MD5 && r.modified == want.Modified)
		})
		if matches != (want != nil) {
			w.sample.suspects = append(w.sample.suspects, k)
		}
	}
	return false, nil
}

// lastKey returns the key of the config with the highest id.
func (q session) lastKey() (k configs.Key, err error) {
	err = q.each(func(rows cursor) error {
		var dataID, group, tenant string
		err := rows.Scan(&dataID, &group, &tenant)
		k = q.rowKey(dataID, group, tenant)
		return err
	}, "SELECT data_id, group_id, tenant_id FROM config_info ORDER BY id DESC LIMIT 1")
	return k, err
}

// checkEmptied fails if config_info has lost all its rows, until a full comparison has dealt with that.
// The first new row would hide this evidence of a restore.
func (s *Store) checkEmptied(q session) error {
	if rows, err := q.queryInt("SELECT 1 FROM config_info LIMIT 1"); rows > 0 || err != nil {
		return err
	}
	lost := slices.DeleteFunc(s.index.pick(nil), func(k configs.Key) bool { want, _ := s.expected(k); return want == nil })
	if len(lost) >= severalConfigs {
		return errReplaced
	}
	return nil
}

// expected returns what the database should have for a config, according to the local copy.
func (s *Store) expected(k configs.Key) (*configs.Summary, error) {
	e, err := s.copy.Entry(k)
	if e == nil || s.index.hasVanished(k) {
		return nil, err
	}
	return e.Main, err
}

// countDiffering counts the configs that differ from the local copy, until it has found enough. It
// reads their content, because the server's MD5 depends on the table's character set.
func (s *Store) countDiffering(q session, keys []configs.Key, enough int) (n int, err error) {
	for chunk := range slices.Chunk(keys, refreshBatchKeys) {
		found, err := q.readConfigs(mainTable, chunk, false)
		if err != nil {
			return 0, err
		}
		for _, k := range chunk {
			want, err := s.expected(k)
			if err != nil {
				return 0, err
			}
			c := found[configs.Name{Key: k}]
			if (c == nil) != (want == nil) || c != nil && (c.MD5 != want.MD5 || c.Modified != want.Modified || c.ID != want.ID && c.ID != 0) {
				n++ // the copy assigns an id in place of 0
			}
		}
		if n >= enough {
			break
		}
	}
	return n, nil
}

// copyIndex has what the local copy does not record about its configs. It is safe for concurrent use.
type copyIndex struct {
	mu       sync.Mutex
	sizes    map[configs.Key]int  // of the content
	vanished map[configs.Key]bool // they are served although their rows are gone
	// unannounced were found changed without a history entry, so other servers may not know.
	unannounced map[configs.Key]bool
}

func newCopyIndex() *copyIndex {
	return &copyIndex{sizes: map[configs.Key]int{}, unannounced: map[configs.Key]bool{}}
}

// pick returns a sample: the given configs, and random ones of the copy and of the vanished.
func (x *copyIndex) pick(keys []configs.Key) []configs.Key {
	x.mu.Lock()
	defer x.mu.Unlock()
	keys = appendSome(keys, maps.Keys(x.sizes), sampleSize) // a map is iterated from a random position
	keys = appendSome(keys, maps.Keys(x.vanished), sampleSize/4)
	slices.SortFunc(keys, configs.Key.Compare)
	return slices.DeleteFunc(slices.Compact(keys), func(k configs.Key) bool {
		return !isAddressable(k) || rand.N(x.sizes[k]+1) > sampleBytes
	})
}

func appendSome(keys []configs.Key, from iter.Seq[configs.Key], n int) []configs.Key {
	for k := range from {
		if n == 0 {
			break
		}
		n--
		keys = append(keys, k)
	}
	return keys
}

// update records a reload, which has found some rows and removed some configs.
func (x *copyIndex) update(found map[configs.Name]*configs.Config, removed []configs.Name) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for n, c := range found {
		if n.Variant == configs.Main {
			x.sizes[n.Key] = len(c.Content)
			delete(x.vanished, n.Key)
		}
	}
	for _, n := range removed {
		if n.Variant == configs.Main {
			delete(x.sizes, n.Key)
			delete(x.vanished, n.Key)
			delete(x.unannounced, n.Key)
		}
	}
}

// addSizes records the configs that a full comparison has found.
func (x *copyIndex) addSizes(rows []rowSummary) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, r := range rows {
		x.sizes[r.name.Key] = r.size
	}
}

func (x *copyIndex) setVanished(keys []configs.Key) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.vanished = keySet(keys, true)
}

func (x *copyIndex) hasVanished(k configs.Key) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.vanished[k]
}

func (x *copyIndex) countVanished() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.vanished)
}

func (x *copyIndex) markUnannounced(k configs.Key) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.unannounced[k] = true
}

func (x *copyIndex) isUnannounced(k configs.Key) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.unannounced[k]
}

// announced records that configs have a new history entry, which makes every server reload them.
func (x *copyIndex) announced(keys iter.Seq[configs.Key]) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for k := range keys {
		delete(x.unannounced, k)
	}
}
