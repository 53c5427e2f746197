package reconcile

import (
	"slices"
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

func TestDiff(t *testing.T) {
	metadata := naming.MetadataOf(map[string]string{"k": "v"})
	service := func() *naming.View {
		return &naming.View{
			Meta:      &naming.ServiceMeta{Clusters: []naming.ClusterMeta{clusterOrDefault(nil, "c")}},
			Instances: []*naming.Instance{{IP: "a", Weight: 1, Ephemeral: true}, {IP: "a", Weight: 2}, {IP: "b"}},
		}
	}
	for name, tt := range map[string]struct {
		edit         func(v *naming.View)
		want, listed Fields
	}{
		"default settings":    {func(v *naming.View) { v.Meta = nil }, 0, 0},
		"default selector":    {func(v *naming.View) { v.Meta.Selector.Type = "none" }, 0, 0},
		"order at an address": {func(v *naming.View) { slices.Reverse(v.Instances[:2]) }, 0, 0},
		"one of a pair":       {func(v *naming.View) { v.Instances[1].Weight = 1 }, Attributes, Attributes},
		"fewer instances":     {func(v *naming.View) { v.Instances = v.Instances[1:] }, Addresses, Addresses},
		"cluster":             {func(v *naming.View) { v.Instances[2].Cluster = "c" }, Addresses, Addresses},
		"kind":                {func(v *naming.View) { v.Instances[2].Ephemeral = true }, Kind, 0},
		"enabled":             {func(v *naming.View) { v.Instances[2].Enabled = true }, Attributes, Attributes},
		"instance metadata":   {func(v *naming.View) { v.Instances[2].Metadata = metadata }, Attributes, Attributes},
		"health":              {func(v *naming.View) { v.Instances[2].Healthy = true }, Health, Health},
		"service metadata":    {func(v *naming.View) { v.Meta.Metadata = metadata }, Settings, Settings},
		"threshold":           {func(v *naming.View) { v.Meta.ProtectThreshold = 1 }, Settings, 0},
		"check port":          {func(v *naming.View) { v.Meta.Clusters[0].CheckPort = 1 }, Checks, 0},
		"cluster metadata":    {func(v *naming.View) { v.Meta.Clusters[0].Metadata = metadata }, ClusterMetadata, 0},
	} {
		a, b := service(), service()
		tt.edit(b)
		if got := Diff(a, b, 0); got != tt.want || Diff(b, a, 0) != got || Diff(a, b, tt.want) != 0 {
			t.Errorf("%s: got %b, want %b in both directions, and none if it is ignored", name, got, tt.want)
		}
		if got := DiffLists(nacosclient.ListOf(a), nacosclient.ListOf(b), 0); got != tt.listed {
			t.Errorf("%s: the lists differ in %b, want %b", name, got, tt.listed)
		}
	}
}

func TestDiffering(t *testing.T) {
	one := nacosclient.ListOf(&naming.View{Instances: []*naming.Instance{{IP: "a"}}})
	a := nacosclient.Lists{{Name: "count"}: one, {Name: "empty"}: {}, {Name: "other count"}: one}
	b := nacosclient.Lists{{Name: "count"}: {Count: 1}, {Name: "only here"}: one, {Name: "other count"}: {Count: 2}}
	if got := Differing(a, b, 0); !slices.Equal(got, []naming.Key{{Name: "other count"}, {Name: "only here"}}) {
		t.Errorf("got %v", got)
	}
}
