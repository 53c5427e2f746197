package nacos

import (
	"strings"
	"testing"

	"nactor/internal/naming"
)

func TestTooManyInstancesAreReported(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "SHOP", Name: "orders"}
	p := &grpcPublisher{slots: map[naming.Key][]*naming.Instance{key: make([]*naming.Instance, maxConns)}}
	if err := p.Problem(); err != nil {
		t.Error(err)
	}
	p.slots[key] = append(p.slots[key], &naming.Instance{})
	if err := p.Problem(); err == nil || !strings.Contains(err.Error(), "orders") {
		t.Errorf("Problem() = %v, want an error that names the service", err)
	}
}
