package naming

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"nactor/internal/errdefs"
)

func TestParseMetadata(t *testing.T) {
	m := func(kv ...string) Metadata {
		var pairs []Pair
		for i := 0; i < len(kv); i += 2 {
			pairs = append(pairs, Pair{kv[i], kv[i+1]})
		}
		return NewMetadata(pairs...)
	}
	good := []struct {
		in   string
		want Metadata
	}{
		{"", m()},
		{" \t ", m()},
		{"{}", m()},
		{" { } ", m()},
		{"null", m()},
		{`{"b":"2","a":"1"}`, m("a", "1", "b", "2")},
		{`{"a":1,"b":1.50,"c":true,"d":false,"e":-1e3}`, m("a", "1", "b", "1.50", "c", "true", "d", "false", "e", "-1e3")},
		{`{"a":null,"b":"x"}`, m("b", "x")},
		{`{"a":"1","a":"2"}`, m("a", "2")},
		{`{"a":"1","a":null}`, m()},
		{`{"a":"\u00e9\n\"","\u0062":""}`, m("a", "é\n\"", "b", "")},
		{`{"huge":123456789012345678901234567890}`, m("huge", "123456789012345678901234567890")},
		{"a=1", m("a", "1")},
		{"b=2,a=1,", m("a", "1", "b", "2")},
		{"a=1,a=2", m("a", "2")},
		{" a = 1 ", m(" a ", " 1 ")},
		{"=v", m("", "v")},
		{"a=b=", m("a", "b")},
		{",", m()},
		{"é=ü", m("é", "ü")},
	}
	for _, tt := range good {
		got, err := ParseMetadata(tt.in)
		if err != nil || !got.Equal(tt.want) {
			t.Errorf("ParseMetadata(%q) = %v, %v; want %v", tt.in, got, err, tt.want)
		}
	}
	bad := []string{
		"a", "a=", "a=b,c", "a=b=c", ",a=b", "=", "[]", `"a"`, "1",
		`{"a":{"b":"c"}}`, `{"a":["b"]}`, `{"a":"b"`, `{"a":"b"} x`, `{"a":"b",}`, `{"a" "b"}`, `{a:"b"}`,
		`{"a":tru}`, `{"a":01}`, `{"a":+1}`, `{"a":NaN}`, `{"a":"\x"}`, "{\"a\":\"\n\"}", "\ufeff{\"a\":\"1\"}",
		"{", `{"`, `{"a`, `{"a":`, `{"a":"`, `{"a":"\`, strings.Repeat("{", 100_000),
	}
	for _, in := range bad {
		got, err := ParseMetadata(in)
		if errdefs.KindOf(err) != errdefs.KindRejected {
			t.Errorf("ParseMetadata(%.40q) = %v, %v; want a rejection", in, got, err)
		} else if want := "metadata format incorrect:" + in; len(in) < maxEcho && err.Error() != want {
			t.Errorf("ParseMetadata(%q): %q, want %q", in, err, want)
		}
	}
}

// The fast path either agrees with encoding/json or declines the input.
func TestPlainObject(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	literals := []string{`"a"`, `"b"`, `"1"`, `""`, `"é"`, `" "`, `"{"`}
	noise := []string{"", "", " ", "\n", "{", "}", `"`, `\`, `\n`, "\x01", "\xff", ":", ",", "1", "null", `{"a":"1"}`}
	fast := 0
	for range 10_000 {
		s := `{` + literals[random.IntN(len(literals))] + `:` + literals[random.IntN(len(literals))]
		for range random.IntN(4) {
			s += `,` + literals[random.IntN(len(literals))] + `:` + literals[random.IntN(len(literals))]
		}
		s += `}`
		at := random.IntN(len(s) + 1)
		s = s[:at] + noise[random.IntN(len(noise))] + s[at:]
		pairs, ok := plainObject(nil, s)
		if !ok {
			continue
		}
		fast++
		if want, valid := parseAnyObject(s); !valid || !NewMetadata(pairs...).Equal(want) {
			t.Fatalf("%q: %v, by encoding/json %v, %v", s, pairs, want, valid)
		}
	}
	if fast < 1000 {
		t.Errorf("only %d plain objects: the test proves nothing", fast)
	}
	for _, s := range []string{`{"preserved.register.source":"SPRING_CLOUD"}`, ` { "a" : "1", "é" : "中" } `} {
		if _, ok := plainObject(nil, s); !ok {
			t.Errorf("%s missed the fast path", s)
		}
	}
}

func FuzzMetadata(f *testing.F) {
	for _, s := range []string{
		`{}`, `{"preserved.register.source":"SPRING_CLOUD"}`, `{"a":"1","b":null,"c":2}`, "k1=v1,k2=v2", "a=b=", `{"a":"\ud800"}`, `{"a":{"b":1}}`,
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		parsed, err := ParseMetadata(s)
		if err != nil {
			if len(err.Error()) > 2*maxEcho {
				t.Errorf("error of %d bytes", len(err.Error()))
			}
			return
		}
		m := parsed.Pairs()
		for i := range m {
			if i > 0 && m[i-1].Key >= m[i].Key {
				t.Fatalf("%q: keys not in order: %v", s, m)
			}
			if utf8.ValidString(s) && (!utf8.ValidString(m[i].Key) || !utf8.ValidString(m[i].Value)) {
				t.Fatalf("%q: not UTF-8: %v", s, m)
			}
		}
		if len(m) > len(s) {
			t.Fatalf("%q: %d pairs", s, len(m))
		}
	})
}

func BenchmarkParseMetadata(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		if _, err := ParseMetadata(`{"preserved.register.source":"SPRING_CLOUD","version":"1.0","zone":"a"}`); err != nil {
			b.Fatal(err)
		}
	}
}
