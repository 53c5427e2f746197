package naming

import (
	"reflect"
	"testing"
)

// The other data model has all that the serving one has, also after a downgrade.
func TestConversionKeepsEverything(t *testing.T) {
	east := &Instance{IP: "127.0.0.1", Port: 80, Cluster: "east", Enabled: true}
	twin := &Instance{IP: "127.0.0.1", Port: 80, Cluster: "west", Enabled: true}
	for _, instances := range [][]*Instance{{east}, {east, twin}} {
		v1 := &View{
			Key: Key{Name: "orders"}, Revision: 7, DataModel: V1, Meta: &ServiceMeta{ProtectThreshold: 0.5},
			Overrides: map[Addr]*Override{east.Addr(): {Weight: 2}}, Publications: Publications{{}},
		}
		v1.SetInstances(instances)
		fields := func(v *View) []any { return []any{v.Key, v.Revision, v.Meta, v.Overrides, v.Publications, v.All()} }
		for model, v := range map[DataModel]*View{V2: v1.As(V2), V1: v1.As(V2).As(V1)} {
			if got, want := fields(v), fields(v1); v.DataModel != model || !reflect.DeepEqual(got, want) {
				t.Errorf("got %v with %v, want %v with %v", v.DataModel, got, model, want)
			}
		}
	}
}
