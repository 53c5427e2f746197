package backup

import (
	"testing"

	"nactor/internal/naming"
)

// What a bridge has registered at a server goes when the bridge ends. Who copies the server does not make it stay.
func TestServiceOfLeavesOutCopiesOfABridge(t *testing.T) {
	own := &naming.Instance{IP: "10.0.0.1", Port: 80}
	copied := &naming.Instance{IP: "10.0.0.2", Port: 80, Metadata: naming.MetadataOf(map[string]string{naming.MetaBridge: "a"})}
	s := ServiceOf(naming.Key{}, naming.ServiceMeta{}, []*naming.Instance{own, copied})
	if len(s.Instances) != 1 || s.Instances[0].IP != own.IP {
		t.Errorf("the instances are %+v", s.Instances)
	}
}
