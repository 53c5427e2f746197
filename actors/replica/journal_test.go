package replica

import (
	"testing"

	"nactor/internal/naming"
)

func TestJournalRecordsOnlyForItsReader(t *testing.T) {
	r := newRig(naming.V2)
	set := func(name string, meta *naming.ServiceMeta) {
		service := naming.Key{Namespace: key.Namespace, Group: key.Group, Name: name}
		r.Apply([]naming.Record{{Kind: naming.RecordService, Key: service, Service: meta, Delete: meta == nil}})
	}
	r.Apply([]naming.Record{persistent("127.0.0.1", "a")})
	if keys, complete := r.TakeNameChanges(key.Namespace); complete || len(keys) > 0 {
		t.Errorf("before the first call, it has recorded %v", keys)
	}
	r.Apply([]naming.Record{persistent("127.0.0.2", "a")})
	if r.NamesChanged() {
		t.Error("it has recorded a registration in an existing service")
	}
	for range 10 {
		set("flapping", &naming.ServiceMeta{})
		set("flapping", nil)
	}
	if keys, complete := r.TakeNameChanges(key.Namespace); complete || len(keys) > 0 {
		t.Errorf("while its reader was away, it has grown to %d keys", len(keys))
	}
}
