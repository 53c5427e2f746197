package naming

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"

	"nactor/test/harness/randtest"
)

// Metadata behaves like a map.
func TestMetadataAgainstMaps(t *testing.T) {
	rng := randtest.New(t)
	values := []string{"", "0", "1", strings.Repeat("x", 127), strings.Repeat("x", 128), strings.Repeat("x", 1<<14)} // lengths of 1 to 3 bytes
	random := func() map[string]string {
		m := map[string]string{}
		for range rng.IntN(6) {
			m[string(rune('a'+rng.IntN(6)))] = values[rng.IntN(len(values))]
		}
		return m
	}
	for range 2000 {
		a, b := random(), random()
		x, y := MetadataOf(a), MetadataOf(b)
		if !maps.Equal(x.Map(), a) {
			t.Fatalf("%v became %v", a, x)
		}
		pairs := x.Pairs()
		if x.Len() != len(a) || x.Empty() != (len(a) == 0) {
			t.Fatalf("%v has %d pairs", x, x.Len())
		}
		for i, p := range pairs {
			if i > 0 && pairs[i-1].Key >= p.Key {
				t.Fatalf("not sorted: %v", x)
			}
			if v, ok := x.Get(p.Key); !ok || v != p.Value {
				t.Fatalf("Get(%q) of %v: %q, %v", p.Key, x, v, ok)
			}
		}
		if x.Equal(y) != maps.Equal(a, b) {
			t.Fatalf("%v equals %v: %v", x, y, x.Equal(y))
		}
		byPair := func(p, q Pair) int { return cmp.Or(strings.Compare(p.Key, q.Key), strings.Compare(p.Value, q.Value)) }
		if got, want := x.compare(y), slices.CompareFunc(pairs, y.Pairs(), byPair); cmp.Compare(got, 0) != want {
			t.Fatalf("%v compared with %v: %d, want %d", x, y, got, want)
		}
		merged, without := maps.Clone(a), maps.Clone(a)
		maps.Copy(merged, b)
		maps.DeleteFunc(without, func(k, _ string) bool { _, ok := b[k]; return ok })
		if got := x.Merge(y); !got.Equal(MetadataOf(merged)) {
			t.Fatalf("%v merged with %v: %v", x, y, got)
		}
		if got := x.Without(y); !got.Equal(MetadataOf(without)) {
			t.Fatalf("%v without %v: %v", x, y, got)
		}
		if !maps.Equal(x.Map(), a) || !maps.Equal(y.Map(), b) {
			t.Fatal("an operand was changed")
		}
	}
}

// A batch edit calls Without for each instance of a service, in its grain.
func TestWithoutCopiesNoDroppedKeys(t *testing.T) {
	many := map[string]string{}
	for i := range 1000 {
		many[strconv.Itoa(i)] = ""
	}
	drop, m := MetadataOf(many), NewMetadata(Pair{"999", "x"})
	if n := testing.AllocsPerRun(10, func() { m.Without(drop) }); n > 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}

// Equal metadata shares its memory, and never gets the content of other metadata.
func TestMetadataIsShared(t *testing.T) {
	shared := func(a, b Metadata) bool { return unsafe.StringData(a.packed) == unsafe.StringData(b.packed) }
	for i := range 1000 { // more than the cache holds
		pairs := []Pair{{"key", strconv.Itoa(i)}, {"zone", "a"}}
		if first, second := NewMetadata(pairs...), NewMetadata(pairs...); !slices.Equal(first.Pairs(), pairs) || !shared(first, second) {
			t.Fatalf("%q: %v, %v", pairs, first, second)
		}
	}
	long := Pair{"key", strings.Repeat("x", maxInterned)}
	if first, second := NewMetadata(long), NewMetadata(long); first != second || shared(first, second) {
		t.Error("long metadata is cached")
	}
}

func TestMetadataKeepsItsStoredJSON(t *testing.T) {
	for text, m := range map[string]Metadata{`null`: {}, `[{"Key":"a","Value":"1"}]`: NewMetadata(Pair{"a", "1"})} {
		var read Metadata
		written, err := json.Marshal(m)
		if err = errors.Join(err, json.Unmarshal([]byte(text), &read)); err != nil || string(written) != text || read != m {
			t.Errorf("%s: wrote %s, read %v: %v", text, written, read, err)
		}
	}
}

func TestTimeoutsFitTheInterval(t *testing.T) {
	for _, tt := range []struct {
		bySwitch, interval, unhealthy, deleted int // in seconds; 0 is unset
		wantUnhealthy, wantDeleted             time.Duration
	}{
		{0, 14, 0, 0, 15, 30},
		{0, 15, 0, 0, 45, 90},
		{0, 20, 0, 0, 60, 120},
		{0, 20, 0, 600, 60, 600},
		{0, 45, 90, 0, 90, 270},
		{0, 45, 600, 0, 600, 600},
		{0, 0, 3, 0, 15, 30},
		{60, 0, 0, 0, 180, 360},
		{60, 5, 0, 0, 15, 30},
		{1, 0, 3, 4, 3, 4},
	} {
		set := map[string]string{}
		for key, seconds := range map[string]int{MetaBeatInterval: tt.interval, MetaBeatTimeout: tt.unhealthy, MetaDeleteTimeout: tt.deleted} {
			if seconds != 0 {
				set[key] = strconv.Itoa(seconds * 1000)
			}
		}
		rules, md := Rules{BeatInterval: time.Duration(tt.bySwitch) * time.Second}, MetadataOf(set)
		if unhealthy, deleted := rules.BeatTimeout(md), rules.DeleteTimeout(md); unhealthy != tt.wantUnhealthy*time.Second || deleted != tt.wantDeleted*time.Second {
			t.Errorf("%+v: got %s and %s", tt, unhealthy, deleted)
		}
	}
}

func TestBeatSettings(t *testing.T) {
	for _, tt := range []struct {
		value string
		want  time.Duration
	}{
		{"3000", 3 * time.Second},
		{"4500", 4500 * time.Millisecond},
		{"abc", DefaultBeatTimeout}, // Nacos parses this as 0 and removes the instance
		{"", DefaultBeatTimeout},
		{"3000.5", DefaultBeatTimeout},
		{" 3000", DefaultBeatTimeout},
		{"99999999999999999999", DefaultBeatTimeout},
		{"0", 3 * time.Second},
		{"-1", 3 * time.Second},
		{"-9223372036854775808", 3 * time.Second},
		{"2999", 3 * time.Second},
		{"86400000", 24 * time.Hour},
		{"86400001", 24 * time.Hour},
		{"9223372036854775807", 24 * time.Hour},
	} {
		md := MetadataOf(map[string]string{MetaBeatTimeout: tt.value, MetaDeleteTimeout: tt.value, MetaBeatInterval: "1000"})
		if got := BeatTimeout(md); got != tt.want {
			t.Errorf("beat timeout %q: %v, want %v", tt.value, got, tt.want)
		}
		want := tt.want
		if want == DefaultBeatTimeout {
			want = DefaultDeleteTimeout
		}
		if got := DeleteTimeout(md); got != want {
			t.Errorf("delete timeout %q: %v, want %v", tt.value, got, want)
		}
		if want == DefaultDeleteTimeout {
			want = 0
		}
		md = MetadataOf(map[string]string{MetaBeatInterval: tt.value})
		if got := BeatInterval(md); got != want && max(got, 3*time.Second) != want {
			t.Errorf("interval %q: %v, want %v", tt.value, got, want)
		}
	}
	// The values from Nacos's own test: a client that beats at the interval it is given stays
	// listed.
	short := MetadataOf(map[string]string{MetaBeatInterval: "3", MetaBeatTimeout: "6", MetaDeleteTimeout: "9"})
	if interval := BeatInterval(short); interval != time.Second || BeatTimeout(short) < 3*interval || DeleteTimeout(short) < 3*interval {
		t.Errorf("interval %v, timeouts %v and %v", interval, BeatTimeout(short), DeleteTimeout(short))
	}
	if BeatTimeout(Metadata{}) != 15*time.Second || DeleteTimeout(Metadata{}) != 30*time.Second || BeatInterval(Metadata{}) != 0 {
		t.Error("wrong defaults")
	}
}

func TestOverrideApply(t *testing.T) {
	base := &Instance{IP: "1.1.1.1", Weight: 1, Enabled: true, Healthy: true, Metadata: MetadataOf(map[string]string{"a": "1", "b": "1"})}
	if got := (*Override)(nil).Apply(base); got != base || got.Base() != base {
		t.Errorf("without an override: %+v", got)
	}
	got := (&Override{Weight: 2, Metadata: MetadataOf(map[string]string{"b": "2"})}).Apply(base)
	if got.Weight != 2 || got.Enabled || !got.Healthy || !got.Metadata.Equal(MetadataOf(map[string]string{"a": "1", "b": "2"})) || got.Base() != base {
		t.Errorf("with an override: %+v", got)
	}
	if base.Weight != 1 || !base.Enabled {
		t.Errorf("the base was changed: %+v", base)
	}
}

func TestHandedOverClockIsNotRegularYet(t *testing.T) {
	var c BeatClock
	c.Receive(Instant(time.Second), DefaultBeatTimeout)
	if c.Regular() {
		t.Error("regular after what may have been a registration")
	}
	c.Receive(Instant(6*time.Second), DefaultBeatTimeout)
	if !c.Regular() {
		t.Error("not regular after a timely heartbeat")
	}
}
