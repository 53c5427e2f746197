package mcp

import (
	"slices"
	"testing"

	"nactor/internal/configs"
)

func TestCloneStaysInItsNamespace(t *testing.T) {
	r := newRig(t)
	d := draft("a", "1", "81")
	gateway := func(namespace string) front {
		return front{Kind: reference, Data: []byte(encode(serviceRef{Namespace: namespace, Group: "G", Name: "gateway"}))}
	}
	d.Server.Remote = &remote{Fronts: []front{gateway("public"), gateway("shared")}}
	r.release(d)
	r.namespace = "test"
	for _, k := range r.Configs.Keys(func(configs.Key) bool { return true }) {
		c, err := r.Configs.Read(configs.Name{Key: k})
		r.must(err)
		r.publish(k.Group, k.DataID, c.Content)
	}
	r.expect("a", "", "1 of 1*")
	key, err := r.Service("a", "1")
	r.must(err)
	clone, err := r.Get(Selector{Name: "a"})
	r.must(err)
	refs := clone.Remote
	got := []string{key.Namespace, refs.Service.Namespace, refs.Fronts[0].service().Namespace, refs.Fronts[1].service().Namespace}
	if want := []string{"test", "test", "test", "shared"}; !slices.Equal(got, want) {
		t.Errorf("providers, the backend and the gateways are in %v, want %v", got, want)
	}
}
