package server

import (
	"context"
	"reflect"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

// inspectable is an owner that maintains one data model.
type inspectable struct {
	*namingtest.Oracle
	model naming.DataModel
}

func (o inspectable) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	switch q, ok := cmd.(naming.Inspect); {
	case !ok:
		return o.Oracle.Do(ctx, key, cmd)
	case q.DataModel != o.model:
		return naming.Result{}, nil
	}
	return naming.Result{View: o.View(key)}, nil
}

// An empty service is visible only on the nodes where it recently had instances, so a restarted
// node and its peers disagree on whether it exists.
func TestPutServiceThatOnlySomeNodesKnow(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "orders"}
	empty := backup.ServiceOf(key, naming.ServiceMeta{}, nil)
	configured, overridden := *empty, *empty
	configured.ProtectThreshold = 0.5
	configured.Clusters = []backup.Cluster{{Name: "A", CheckPort: 81, Checker: backup.Checker{Type: "NONE"}}}
	overridden.Overrides = []backup.Instance{{IP: "127.0.0.1", Port: 1, Cluster: "DEFAULT", Weight: 5}}
	for _, knownTo := range []string{"owner", "replica"} {
		for name, s := range map[string]*backup.Service{"empty": empty, "configured": &configured, "overridden": &overridden} {
			t.Run(knownTo+"/"+name, func(t *testing.T) {
				nodes := map[string]*namingtest.Oracle{"owner": namingtest.NewOracle(naming.V2), "replica": namingtest.NewOracle(naming.V2)}
				in := &naming.Instance{IP: "127.0.0.1", Port: 1, Cluster: "DEFAULT", Weight: 1, Ephemeral: true}
				for _, cmd := range []naming.Command{naming.Register{Instance: in}, naming.Deregister{Addr: in.Addr(), Ephemeral: true}} {
					if _, err := nodes[knownTo].Do(t.Context(), key, cmd); err != nil {
						t.Fatal(err)
					}
				}
				server := &Server{Registry: inspectable{nodes["owner"], naming.V2}, Reader: nodes["replica"]}
				if result, err := server.Put(t.Context(), &backup.Object{Service: s}, PutOptions{}); err != nil || len(result.Differs) > 0 {
					t.Fatalf("%+v, %v", result, err)
				}
				v := nodes["owner"].View(key)
				if v == nil || v.Meta == nil || !reflect.DeepEqual(*v.Meta, s.Meta()) || len(v.Overrides) != len(s.Overrides) {
					t.Errorf("the owner has %+v", v)
				}
			})
		}
	}
}

// The replica may not have a service yet that somebody has just created.
func TestPutServiceKeepsNewSettings(t *testing.T) {
	for _, model := range []naming.DataModel{naming.V1, naming.V2} {
		for overwrite, want := range map[bool]float64{false: 0.25, true: 0.5} {
			owner := namingtest.NewOracle(model)
			s := &backup.Service{Namespace: "public", Group: "g", Name: "orders", ProtectThreshold: 0.5}
			if _, err := owner.Do(t.Context(), s.Key(), naming.CreateService{Meta: naming.ServiceMeta{ProtectThreshold: 0.25}}); err != nil {
				t.Fatal(err)
			}
			server := &Server{Registry: inspectable{owner, model}, Reader: namingtest.NewOracle(model)}
			result, err := server.Put(t.Context(), &backup.Object{Service: s}, PutOptions{Overwrite: overwrite})
			got := float64(owner.View(s.Key()).Meta.ProtectThreshold)
			if err != nil || got != want || result.Outcome == backup.Created || (len(result.Differs) == 0) != overwrite {
				t.Errorf("%v, overwrite %t: threshold %v, want %v; %+v, %v", model, overwrite, got, want, result, err)
			}
		}
	}
}

func TestPutServiceWithRejectedName(t *testing.T) {
	registry := namingtest.NewOracle(naming.V1)
	s := &backup.Service{Namespace: "public", Group: "g", Name: "a b"}
	_, want := registry.Do(t.Context(), s.Key(), naming.CreateService{})
	_, err := (&Server{Registry: inspectable{registry, naming.V1}, Reader: registry}).Put(t.Context(), &backup.Object{Service: s}, PutOptions{})
	if want == nil || err == nil || !strings.Contains(err.Error(), want.Error()) {
		t.Errorf("got %v, want %v", err, want)
	}
}
