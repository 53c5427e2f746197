package backup

import (
	"testing"

	"nactor/internal/naming"
)

// Instances mirrored by a bridge disappear when the bridge stops, so a backup must not make them
// permanent.
func TestServiceOfOmitsMirroredInstances(t *testing.T) {
	own := &naming.Instance{IP: "10.0.0.1", Port: 80}
	mirrored := &naming.Instance{IP: "10.0.0.2", Port: 80, Metadata: naming.MetadataOf(map[string]string{naming.MetaBridge: "a"})}
	s := ServiceOf(naming.Key{}, naming.ServiceMeta{}, []*naming.Instance{own, mirrored})
	if len(s.Instances) != 1 || s.Instances[0].IP != own.IP {
		t.Errorf("the instances are %+v", s.Instances)
	}
}
