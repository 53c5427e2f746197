package naming

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
)

// Pair is one entry of [Metadata].
type Pair struct{ Key, Value string }

// Metadata is a set of string pairs, sorted by key and without duplicates. The zero value is empty, and
// equal sets are ==. Immutable.
type Metadata struct {
	// packed has the keys and values in turn, each after its length as a varint. A slice of pairs would
	// take twice the memory, and give the garbage collector 40 pointers for each Dubbo provider.
	packed string
}

// NewMetadata returns the set of the given pairs, and shares no memory with them. If a key is repeated,
// the last value wins.
func NewMetadata(pairs ...Pair) Metadata {
	order := make([]int, 0, usualPairs) // cheaper to move than the pairs
	for i := range pairs {
		order = append(order, i)
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(strings.Compare(pairs[a].Key, pairs[b].Key), b-a) })
	packed := make([]byte, 0, maxInterned)
	for n, i := range order {
		if p := pairs[i]; n == 0 || p.Key != pairs[order[n-1]].Key {
			packed = appendPacked(appendPacked(packed, p.Key), p.Value)
		}
	}
	return Metadata{intern(packed)}
}

// usualPairs is how many pairs fit into a buffer on the stack.
const usualPairs = 32

func appendPacked(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// cutPacked returns the first string in packed, and the rest.
func cutPacked(packed string) (s, rest string) {
	n, i := 0, 0
	for more := true; more; i++ {
		n, more = n|int(packed[i]&0x7f)<<(7*i), packed[i] >= 0x80
	}
	return packed[i : i+n], packed[i+n:]
}

// interned holds recent metadata. The instances of an application often have equal metadata, and
// sharing it saves a quarter of their memory.
var interned [256]atomic.Pointer[string]

var internSeed = maphash.MakeSeed()

// maxInterned is the size limit, in bytes, for shared metadata.
const maxInterned = 1 << 10

func intern(packed []byte) string {
	if len(packed) == 0 || len(packed) > maxInterned {
		return string(packed)
	}
	slot := &interned[maphash.Bytes(internSeed, packed)%uint64(len(interned))]
	s := slot.Load()
	if s == nil || *s != string(packed) {
		s = new(string(packed))
		slot.Store(s)
	}
	return *s
}

// MetadataOf returns m as Metadata.
func MetadataOf(m map[string]string) Metadata {
	pairs := make([]Pair, 0, usualPairs)
	for k, v := range m {
		pairs = append(pairs, Pair{k, v})
	}
	return NewMetadata(pairs...)
}

// All yields the keys and values, sorted by key.
func (m Metadata) All() iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for rest := m.packed; rest != ""; {
			var key, value string
			key, rest = cutPacked(rest)
			value, rest = cutPacked(rest)
			if !yield(key, value) {
				return
			}
		}
	}
}

// Pairs returns the pairs in a new slice, sorted by key.
func (m Metadata) Pairs() (pairs []Pair) {
	for k, v := range m.All() {
		pairs = append(pairs, Pair{k, v})
	}
	return pairs
}

// Get returns the value of key and whether it is present.
func (m Metadata) Get(key string) (string, bool) {
	for k, v := range m.All() {
		if k == key {
			return v, true
		}
	}
	return "", false
}

// Empty reports whether there is no pair.
func (m Metadata) Empty() bool { return m.packed == "" }

// Len returns the number of pairs.
func (m Metadata) Len() (n int) {
	for range m.All() {
		n++
	}
	return n
}

// Size returns the total length of the keys and values.
func (m Metadata) Size() (bytes int) {
	for k, v := range m.All() {
		bytes += len(k) + len(v)
	}
	return bytes
}

// Map returns m as a new map, never nil.
func (m Metadata) Map() map[string]string {
	out := make(map[string]string, m.Len())
	for k, v := range m.All() {
		out[k] = v
	}
	return out
}

// Merge returns the union of m and over. On a conflict, over wins.
func (m Metadata) Merge(over Metadata) Metadata {
	if m.Empty() || over.Empty() {
		return cmp.Or(m, over)
	}
	return NewMetadata(append(m.Pairs(), over.Pairs()...)...)
}

// Without returns m without the keys of drop.
func (m Metadata) Without(drop Metadata) Metadata {
	var kept []Pair
	rest := drop.packed // sorted like m, so one pass is enough
	for key, value := range m.All() {
		isDropped := false
		for rest != "" {
			next, afterKey := cutPacked(rest)
			if next >= key {
				isDropped = next == key
				break
			}
			_, rest = cutPacked(afterKey)
		}
		if !isDropped {
			kept = append(kept, Pair{key, value})
		}
	}
	return NewMetadata(kept...)
}

// Equal reports whether both hold the same pairs.
func (m Metadata) Equal(o Metadata) bool { return m == o }

// compare orders by the first key or value that differs.
func (m Metadata) compare(o Metadata) int {
	a, b := m.packed, o.packed
	for a != "" && b != "" {
		var x, y string
		x, a = cutPacked(a)
		y, b = cutPacked(b)
		if x != y {
			return strings.Compare(x, y)
		}
	}
	return len(a) - len(b)
}

// MarshalJSON returns a list of pairs. That is a stored format: a replacement keeps instances in it until
// the first start.
func (m Metadata) MarshalJSON() ([]byte, error) { return json.Marshal(m.Pairs()) }

// UnmarshalJSON is the inverse of [Metadata.MarshalJSON].
func (m *Metadata) UnmarshalJSON(text []byte) error {
	var pairs []Pair
	err := json.Unmarshal(text, &pairs)
	*m = NewMetadata(pairs...)
	return err
}

// String implements [fmt.Stringer].
func (m Metadata) String() string { return fmt.Sprint(m.Pairs()) }
