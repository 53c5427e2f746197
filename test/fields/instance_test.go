// Package fields sends a fully filled instance through the exported copies, comparisons and codecs.
// Packages with private ones have a TestInstanceFields of their own.
package fields

import (
	"encoding/json"
	"testing"

	"nactor/actors/actorpb"
	"nactor/internal/backup"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/persistence/records"
	"nactor/test/harness/fieldtest"
)

var key = naming.Key{Namespace: "public", Group: "g", Name: "s"}

func TestInstanceFields(t *testing.T) {
	t.Run("Same", func(t *testing.T) {
		fieldtest.Compares(t, (*naming.Instance).Same)
	})
	t.Run("SameAttributes", func(t *testing.T) {
		fieldtest.Compares(t, (*naming.Instance).SameAttributes, fieldtest.NonAttributes...)
	})
	t.Run("reconcile", func(t *testing.T) {
		fieldtest.Compares(t, func(a, b *naming.Instance) bool {
			return reconcile.DiffInstance(a, b, 0) == 0
		}, "ID", "Precedence", "Client")
	})
	t.Run("publication", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			return naming.NewPublication(in.Client, naming.Version{}, []*naming.Instance{in}).Instances[0]
		}, "Ephemeral", "Precedence")
	})
	t.Run("forwarded registration", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			cmd, _ := actorpb.FromCommand(1, key, naming.Register{Instance: in}, naming.Version{})
			return cmd.Naming().(naming.Register).Instance
		})
	})
	t.Run("forwarded command", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			return actorpb.FromInstance(in).Naming()
		})
	})
	t.Run("replicated registration", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			in.Ephemeral = true
			r := naming.Registration{Instance: in, Health: naming.Healthy}
			if !in.Healthy {
				r.Health = naming.Unhealthy
			}
			return replicate(t, r).Instance
		}, "Ephemeral")
	})
	t.Run("replicated publication", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			p := naming.Publication{Client: in.Client, Instances: []*naming.Instance{in, in}}
			return replicate(t, p.Registration()).Publication.Instances[1]
		}, "Ephemeral")
	})
	t.Run("store", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			changes, err := records.Plan([]naming.Record{{Kind: naming.RecordInstance, Key: key, Addr: in.Addr(), Instance: in}})
			must(t, err)
			record, _, err := records.RecordOf(changes[0])
			must(t, err)
			return record.Instance
		}, "Ephemeral", "Client")
	})
	t.Run("backup", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			service := backup.ServiceOf(key, naming.ServiceMeta{}, []*naming.Instance{in})
			return throughJSON(t, service.Instances[0]).Instance()
		}, "Ephemeral", "Precedence", "Client")
	})
	t.Run("exchange with Nacos", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			return throughJSON(t, wire.InstanceOf(in)).ToNaming()
		}, "Precedence", "Client")
	})
	t.Run("instance list", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			var listed wire.Instance
			must(t, json.Unmarshal(wire.AppendInstance(nil, key, in, in.Healthy), &listed))
			return listed.ToNaming()
		}, "Precedence", "Client")
	})
	t.Run("instance detail", func(t *testing.T) {
		fieldtest.Encodes(t, func(in *naming.Instance) any {
			return wire.AppendDetail(nil, "service", key, in)
		}, "Enabled", "Ephemeral", "Precedence", "Client")
	})
	t.Run("instance list of 1.4.2", func(t *testing.T) {
		fieldtest.Encodes(t, func(in *naming.Instance) any {
			healthy := &naming.Instance{Cluster: "other", Enabled: true, Healthy: true} // keeps the service unprotected
			var list struct{ Hosts json.RawMessage }
			must(t, json.Unmarshal(wire.AppendList142(nil, key, viewOf(healthy, in), wire.Query142{}), &list))
			return list.Hosts
		}, "Precedence", "Client")
	})
	t.Run("catalog", func(t *testing.T) {
		fieldtest.Encodes(t, func(in *naming.Instance) any {
			return wire.AppendCatalogDetails(nil, nil, []*naming.View{viewOf(in)}, false)
		}, "ID", "Ephemeral", "Precedence", "Client")
	})
}

func viewOf(list ...*naming.Instance) *naming.View { return &naming.View{Key: key, Instances: list} }

func TestOfflineEditReachesOtherNodesAndStore(t *testing.T) {
	in := &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "c", EditedOffline: true}
	changes, err := records.Plan([]naming.Record{in.Record(key)})
	must(t, err)
	record, _, err := records.RecordOf(changes[0])
	must(t, err)
	in.Ephemeral = true
	for name, got := range map[string]*naming.Instance{
		"stored":     record.Instance,
		"forwarded":  actorpb.FromInstance(in).Naming(),
		"replicated": replicate(t, naming.Registration{Instance: in, Health: naming.Healthy}).Instance,
	} {
		if !got.EditedOffline {
			t.Errorf("the %s instance has lost its mark", name)
		}
	}
}

func replicate(t *testing.T, r naming.Registration) naming.Registration {
	_, list, err := actorpb.DecodeService(actorpb.EncodeService(key, []naming.Registration{r}, 0), 0)
	must(t, err)
	return list[0]
}

func throughJSON[T any](t *testing.T, v T) *T {
	b, err := json.Marshal(v)
	must(t, err)
	decoded := new(T)
	must(t, json.Unmarshal(b, decoded))
	return decoded
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
