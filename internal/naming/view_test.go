package naming

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// view parses a spec such as "a+ b- DEFAULT+!": instances 0, 1 and 2 in clusters a, b and DEFAULT,
// each healthy (+) or unhealthy (-), and optionally disabled (!).
func view(spec string, meta *ServiceMeta) *View {
	v := &View{Meta: meta}
	for i, f := range strings.Fields(spec) {
		v.Instances = append(v.Instances, &Instance{
			IP: string(rune('0' + i)), Cluster: strings.TrimRight(f, "+-!"), Enabled: !strings.HasSuffix(f, "!"), Healthy: strings.Contains(f, "+"),
		})
	}
	return v
}

func TestSelect(t *testing.T) {
	meta := func(threshold float64) *ServiceMeta { return &ServiceMeta{ProtectThreshold: threshold} }
	for _, tt := range []struct {
		name        string
		spec        string
		meta        *ServiceMeta
		clusters    []string
		healthyOnly bool
		want        string
		protected   bool
		all         bool
	}{
		{"no instances", "", meta(1), nil, true, "", false, true},
		{"no instances in the cluster", "a+", meta(1), []string{"b"}, true, "", false, false},
		{"everything", "a+ b-", nil, nil, false, "01", false, true},
		{"healthy only", "a+ b- c+", nil, nil, true, "02", false, false},
		{"healthy only, and all are", "a+ b+", nil, nil, true, "01", false, true},
		{"one cluster", "a+ b+ a-", nil, []string{"a"}, false, "02", false, false},
		{"two clusters, one unknown", "a+ b+ c+", nil, []string{"a", "x", "c"}, false, "02", false, false},
		{"disabled", "a+! b+ a-! b-", nil, nil, false, "13", false, false},
		{"all disabled", "a+! a+!", meta(1), nil, false, "", false, false},
		{"disabled do not count", "a+! a+! b+ b-", meta(0.5), nil, true, "23", true, false},
		{"at the threshold", "a+ b-", meta(0.5), nil, true, "01", true, false},
		{"above it", "a+ b+ c-", meta(0.5), nil, true, "01", false, false},
		{"threshold 0, one healthy", "a+ b-", meta(0), nil, true, "0", false, false},
		{"threshold 0, none healthy", "a- b-", meta(0), nil, true, "01", true, false},
		{"no service metadata", "a- b-", nil, nil, true, "", false, false},
		{"threshold 1, all healthy", "a+ b+", meta(1), nil, false, "01", true, false},
		{"a negative threshold is 0", "a- b-", meta(-1), nil, false, "01", true, false},
		{"a threshold of NaN protects nothing", "a- b-", meta(math.NaN()), nil, true, "", false, false},
		{"protection considers only the requested clusters", "a+ a+ b-", meta(0.5), []string{"b"}, true, "2", true, false},
		{"thresholds are floats in Java", "a+ a+ a+ a+ a+ a+ a+ b- b- b-", meta(0.7), nil, true, "0123456789", true, false},
	} {
		v := view(tt.spec, tt.meta)
		before := slices.Clone(v.Instances)
		sel := v.Select(tt.clusters, tt.healthyOnly)
		got := ""
		for _, in := range sel.Instances {
			got += in.IP
		}
		if got != tt.want || sel.Protected != tt.protected || sel.All != tt.all {
			t.Errorf("%s: %q, protected %v, all %v; want %q, %v, %v", tt.name, got, sel.Protected, sel.All, tt.want, tt.protected, tt.all)
		}
		if !slices.Equal(v.Instances, before) {
			t.Errorf("%s: the view was changed", tt.name)
		}
	}
}

func TestSelectListsAnAddressOnce(t *testing.T) {
	for _, tt := range []struct {
		ephemeral, persistent string  // "+" healthy, "-" not, "!" disabled
		client                *Client // of the ephemeral one
		want                  string
	}{
		{"+", "+", nil, "ephemeral"},
		{"-", "-", nil, "ephemeral"},
		{"-", "+", nil, "persistent"},
		{"+!", "+", nil, "persistent"},
		{"+", "-", MirrorClient("bridge"), "persistent"},
		{"+", "+!", MirrorClient("bridge"), ""},
	} {
		both := view("a"+tt.ephemeral+" a"+tt.persistent, nil)
		both.Instances[0].IP, both.Instances[0].Ephemeral, both.Instances[0].Client = "1", true, tt.client
		if all := len(both.Registered()); all == 2 == tt.client.IsMirror() {
			t.Errorf("%+v: operators see %d", tt, all)
		}
		for range 2 { // in either order
			var got []string
			for _, in := range both.Select(nil, false).Instances {
				got = append(got, map[bool]string{true: "ephemeral", false: "persistent"}[in.Ephemeral])
			}
			slices.Sort(got)
			if strings.Join(got, " ") != tt.want {
				t.Errorf("%+v: %v", tt, got)
			}
			slices.Reverse(both.Instances)
		}
	}
}

func TestProtectsIsSafeFromDivisionByZero(t *testing.T) {
	v := view("", &ServiceMeta{ProtectThreshold: 1})
	if v.Protects(0, 0) {
		t.Error("0 of 0 instances are protected")
	}
}

func TestViewAccessors(t *testing.T) {
	v := view("b+ a- b+!", nil)
	if got := v.Clusters(); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("clusters %v", got)
	}
	if healthy, all := v.Count(); healthy != 2 || all != 3 {
		t.Errorf("%d of %d are healthy", healthy, all)
	}
	for _, tt := range []struct {
		addr Addr
		want *Instance
	}{
		{Addr{IP: "0"}, v.Instances[0]},
		{Addr{IP: "0", Cluster: "b"}, v.Instances[0]},
		{Addr{IP: "0", Cluster: "a"}, nil},
		{Addr{IP: "0", Port: 1}, nil},
		{Addr{IP: "2", Cluster: "b"}, v.Instances[2]},
	} {
		if got := v.Find(tt.addr); got != tt.want {
			t.Errorf("Find(%v) = %v", tt.addr, got)
		}
	}
}

// Filters cannot crowd the unfiltered renderings out of the cache.
func TestRenderingCacheIsBounded(t *testing.T) {
	var v View
	caches := func(key RenderingKey) bool {
		want := fmt.Sprint(key)
		v.CacheRendering(key, Rendering{Bytes: []byte(want)})
		got, found := v.Rendering(key)
		return found && string(got.Bytes) == want
	}
	if caches(RenderingKey{Clusters: strings.Repeat("a", maxClustersLen+1)}) {
		t.Error("a long filter is cached")
	}
	for i := range maxFiltered + 1 {
		if got := caches(RenderingKey{Clusters: fmt.Sprint(i)}); got != (i < maxFiltered) {
			t.Errorf("filter %d is cached: %t", i, got)
		}
	}
	if !caches(RenderingKey{}) || !caches(RenderingKey{Format: 1}) {
		t.Error("an unfiltered rendering is not cached")
	}
}

func TestEphemeralService(t *testing.T) {
	ephemeral, persistent := &Instance{Ephemeral: true}, &Instance{}
	for _, tt := range []struct {
		name string
		view *View
		want bool
	}{
		{"created by a registration", &View{Instances: []*Instance{ephemeral}}, true},
		{"created by a registration, now empty", &View{}, true},
		{"created by an operator", &View{Meta: &ServiceMeta{}}, false},
		{"created by an operator, with an ephemeral instance", &View{Meta: &ServiceMeta{}, Instances: []*Instance{ephemeral}}, true},
		{"one instance is persistent", &View{Instances: []*Instance{ephemeral, persistent}}, false},
	} {
		if got := tt.view.Ephemeral(); got != tt.want {
			t.Errorf("%s: ephemeral %v", tt.name, got)
		}
	}
}
