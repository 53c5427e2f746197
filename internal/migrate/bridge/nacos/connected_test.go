package nacos

import (
	"strings"
	"testing"

	"nactor/internal/naming"
)

func TestTooManyInstancesAreNoSecret(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "SHOP", Name: "orders"}
	p := &connected{places: map[naming.Key][]*naming.Instance{key: make([]*naming.Instance, maxLanes)}}
	if err := p.Problem(); err != nil {
		t.Error(err)
	}
	p.places[key] = append(p.places[key], &naming.Instance{})
	if err := p.Problem(); err == nil || !strings.Contains(err.Error(), "orders") {
		t.Errorf("the problem is %v", err)
	}
}
