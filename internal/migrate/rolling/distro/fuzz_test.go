package distro_test

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/mirror"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/randtest"
)

// Any request body is either parsed or rejected; none causes a panic.
func FuzzRequests(f *testing.F) {
	for _, r := range distro.Recording(f) {
		f.Add([]byte(r.Body))
	}
	f.Add([]byte{0x1f, 0x8b, 8, 0})
	f.Add(distro.EncodeStrings([]string{"a", "b"}))
	f.Fuzz(func(t *testing.T, body []byte) {
		if d, err := distro.ParseDatums(body); err == nil {
			m := &mirror.Mirror{}
			if err := m.Put(d); err != nil {
				t.Fatal(err)
			}
			for k, list := range d {
				if v := m.View(k); v == nil && len(list) > 0 || v != nil && len(v.Instances) != len(list) {
					t.Fatalf("%d instances became %+v", len(list), v)
				}
			}
		}
		distro.ParseChecksums(body)
		distro.ParseKeys(body)
		distro.ParseStatus(body)
		distro.ParseResponse(body)
	})
}

// Datums survive a round trip and are encoded in pure ASCII.
func TestDatumsRoundTrip(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		v := &naming.View{Key: namingtest.Keys().Draw(t, "key"), Instances: rapid.SliceOfN(namingtest.Instances(namingtest.Addrs()), 1, 4).Draw(t, "instances")}
		v.Key.Name += rapid.SampledFrom([]string{"", "ü", "𝄞"}).Draw(t, "letter")
		var want []*naming.Instance
		for _, in := range v.Instances {
			if in.Ephemeral {
				plain := *in
				plain.Client = nil // Nacos 1.x has no connections
				want = append(want, &plain)
			}
		}
		b, err := json.Marshal(distro.Datums{v.Key: distro.InstancesOf(v)})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range b {
			if c >= utf8.RuneSelf {
				t.Fatalf("not ASCII: %s", b)
			}
		}
		d, err := distro.ParseDatums(b)
		if err != nil {
			t.Fatal(err)
		}
		var got []*naming.Instance
		for i := range d[v.Key] {
			got = append(got, d[v.Key][i].ToNaming())
		}
		if len(got) != len(want) {
			t.Fatalf("%d instances came back as %d", len(want), len(got))
		}
		for i := range want {
			if !got[i].Same(want[i]) {
				t.Fatalf("%+v came back as %+v", want[i], got[i])
			}
		}
	})
}
