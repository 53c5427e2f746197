package wire

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"testing"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

func TestListV1(t *testing.T) {
	golden(t, "list_1x_unknown", AppendListV1(nil, key, nil, query("a,b")))
	v := view(instance("1.1.1.1", "DEFAULT", true, naming.Pair{Key: "app", Value: "shop"}), instance("2.2.2.2", "other", false))
	v.Meta = &naming.ServiceMeta{}
	golden(t, "list_1x", AppendListV1(nil, key, v, query("")))
	q := query("other")
	q.HealthyOnly = true
	golden(t, "list_1x_protected", AppendListV1(nil, key, v, q))
	golden(t, "list_1x_empty", AppendListV1(nil, key, v, query("none")))
}

func TestList142(t *testing.T) {
	query142 := func(clusters string) Query142 { return Query142{Query: query(clusters), Env: "e"} }
	golden(t, "list_142_unknown", AppendList142(nil, key, nil, query142("a,b")))
	disabled := instance("3.3.3.3", "other", true)
	disabled.Enabled = false
	v := view(instance("1.1.1.1", "DEFAULT", true), instance("2.2.2.2", "other", false), disabled)
	v.Meta = &naming.ServiceMeta{ProtectThreshold: 0.4, Metadata: naming.NewMetadata(naming.Pair{Key: "k", Value: "v"})}
	golden(t, "list_142", AppendList142(nil, key, v, query142("")))
	q := query142("DEFAULT")
	q.Grouped = true
	golden(t, "list_142_grouped", AppendList142(nil, key, v, q))
	q = query142("")
	q.HealthyOnly = true
	golden(t, "list_142_healthy", AppendList142(nil, key, v, q))
	golden(t, "list_142_empty", AppendList142(nil, key, v, query142("none")))
	// Counting the disabled instance, one of two is healthy, which is above 0.4. Without it, none
	// is.
	golden(t, "list_142_disabled", AppendList142(nil, key, v, query142("other")))
	v = view(v.Instances...)
	v.Meta = &naming.ServiceMeta{ProtectThreshold: 0.5}
	q.Clusters = "other"
	golden(t, "list_142_protected", AppendList142(nil, key, v, q))
}

// The cached rendering equals a fresh one, whatever was queried before.
func TestListCacheV1(t *testing.T) {
	disabled := instance("3.3.3.3", "a", true)
	disabled.Enabled = false
	for _, list := range [][]*naming.Instance{
		{},
		{instance("1.1.1.1", "a", true), instance("2.2.2.2", "b", false), disabled},
		{instance("2.2.2.2", "b", false)},
		{disabled},
	} {
		cached := view(list...)
		cached.Meta = &naming.ServiceMeta{ProtectThreshold: 0.5}
		for range 2 {
			for _, clusters := range []string{"", "a", "b", "c"} {
				for _, healthy := range []bool{false, true} {
					for _, grouped := range []bool{false, true} {
						fresh := view(list...)
						fresh.Meta = cached.Meta
						q := Query142{Query: query(clusters), Grouped: grouped}
						q.HealthyOnly = healthy
						if got, want := AppendList142(nil, key, cached, q), AppendList142(nil, key, fresh, q); !bytes.Equal(got, want) || !json.Valid(got) {
							t.Errorf("1.4.2, %+v:\ngot  %s\nwant %s", q, got, want)
						}
						if got, want := AppendListV1(nil, key, cached, q.Query), AppendListV1(nil, key, fresh, q.Query); !bytes.Equal(got, want) || !json.Valid(got) {
							t.Errorf("1.X mode, %+v:\ngot  %s\nwant %s", q, got, want)
						}
					}
				}
			}
		}
	}
}

func TestChecksum(t *testing.T) {
	seen := map[string]string{}
	for what, change := range map[string]func(*naming.Instance, *naming.ServiceMeta){
		"nothing":   func(*naming.Instance, *naming.ServiceMeta) {},
		"health":    func(in *naming.Instance, _ *naming.ServiceMeta) { in.Healthy = false },
		"weight":    func(in *naming.Instance, _ *naming.ServiceMeta) { in.Weight = 2 },
		"cluster":   func(in *naming.Instance, _ *naming.ServiceMeta) { in.Cluster = "c" },
		"threshold": func(_ *naming.Instance, m *naming.ServiceMeta) { m.ProtectThreshold = 1 },
		"checker": func(_ *naming.Instance, m *naming.ServiceMeta) {
			m.Clusters = []naming.ClusterMeta{{Name: "DEFAULT", Checker: naming.HealthChecker{Type: "NONE"}}}
		},
	} {
		in, meta := instance("1.1.1.1", "DEFAULT", true), &naming.ServiceMeta{}
		change(in, meta)
		v := view(in)
		v.Meta = meta
		sum := string(checksum(v))
		if len(sum) != 32 || sum != string(checksum(v)) {
			t.Errorf("%s: %q, then %q", what, sum, checksum(v))
		}
		if other, taken := seen[sum]; taken {
			t.Errorf("changing %s gives the same checksum as changing %s", what, other)
		}
		seen[sum] = what
	}
}

func TestOther1XForms(t *testing.T) {
	golden(t, "beat_unknown_142", AppendBeatUnknown142(nil, 5000))
	v := view(instance("1.1.1.1", "DEFAULT", true))
	v.Meta = &naming.ServiceMeta{Clusters: []naming.ClusterMeta{{Name: "web", CheckPort: 8081, Checker: naming.HealthChecker{Type: "NONE"}}}}
	golden(t, "service_1x", AppendService(nil, key, v, true))
	golden(t, "catalog_service_1x", AppendCatalogService(nil, v, true))
	golden(t, "catalog_instances_1x", AppendCatalogInstances(nil, nil, "list", key, v.Instances, 1, true))
	golden(t, "subscribers_142", AppendSubscribers(nil, []naming.Subscription{{Key: key, Subscriber: naming.Subscriber{
		Addr: netip.MustParseAddrPort("10.0.0.1:54321"), Agent: "Nacos-Go-Client:v1.1.6", App: "unknown",
	}}}, 1, true))
}

func TestFilter(t *testing.T) {
	v := view(instance("1.1.1.1", "DEFAULT", true, naming.Pair{Key: "zone", Value: "a"}))
	v.Meta = &naming.ServiceMeta{Metadata: naming.NewMetadata(naming.Pair{Key: "team", Value: "x"})}
	for s, want := range map[string]bool{
		"": true, `{"type":"none"}`: true, `{"type":"label"}`: true, `{"type":"label","expression":"OTHER.k='v'"}`: true,
		`{"type":"label","expression":"INSTANCE.metadata.zone = 'a'"}`: true, `{"type":"label","expression":"INSTANCE.metadata.zone = 'b'"}`: false,
		`{"type":"label","expression":"SERVICE.metadata.team='x'"}`: true, `{"type":"label","expression":"SERVICE.metadata.zone='a'"}`: false,
	} {
		if f, err := ParseFilter(s); err != nil || f(v) != want {
			t.Errorf("%s: %v, want %t", s, err, want)
		}
	}
	for s, want := range map[string]errdefs.Kind{
		"{": errdefs.KindRejected, "{}": errdefs.KindRejected, `{"type":"x"}`: errdefs.KindInvalid, `{"type":"label","expression":"INSTANCE.a"}`: errdefs.KindRejected,
	} {
		if _, err := ParseFilter(s); errdefs.KindOf(err) != want {
			t.Errorf("%s: %v", s, err)
		}
	}
}

func BenchmarkListV1(b *testing.B) {
	v := viewWithTenInstances()
	v.Meta = &naming.ServiceMeta{}
	var dst []byte
	b.Run("kept", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			dst = AppendListV1(dst[:0], key, v, query(""))
		}
	})
	b.Run("1.4.2", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			dst = AppendList142(dst[:0], key, v, Query142{Query: query(""), Grouped: true})
		}
	})
}
