package server

import (
	"reflect"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

// An empty service is visible only on the nodes where it recently had instances, so a restarted
// node and its peers disagree on whether it exists.
func TestPutServiceThatOnlySomeNodesKnow(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "orders"}
	empty := backup.ServiceOf(key, naming.ServiceMeta{}, nil)
	configured, overridden := *empty, *empty
	configured.ProtectThreshold = 0.5
	configured.Clusters = []backup.Cluster{{Name: "A", CheckPort: 81, Checker: backup.Checker{Type: "NONE"}}}
	overridden.Overrides = []backup.Instance{{IP: "127.0.0.1", Port: 1, Cluster: "DEFAULT", Weight: 5}}
	for _, knower := range []string{"owner", "replica"} {
		for name, s := range map[string]*backup.Service{"empty": empty, "configured": &configured, "overridden": &overridden} {
			t.Run(knower+"/"+name, func(t *testing.T) {
				nodes := map[string]*namingtest.Oracle{"owner": namingtest.NewOracle(naming.V2), "replica": namingtest.NewOracle(naming.V2)}
				in := &naming.Instance{IP: "127.0.0.1", Port: 1, Cluster: "DEFAULT", Weight: 1, Ephemeral: true}
				for _, cmd := range []naming.Command{naming.Register{Instance: in}, naming.Deregister{Addr: in.Addr(), Ephemeral: true}} {
					if _, err := nodes[knower].Do(t.Context(), key, cmd); err != nil {
						t.Fatal(err)
					}
				}
				server := &Server{Registry: nodes["owner"], Reader: nodes["replica"]}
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

func TestPutServiceWithRejectedName(t *testing.T) {
	registry := namingtest.NewOracle(naming.V1)
	s := &backup.Service{Namespace: "public", Group: "g", Name: "a b"}
	_, want := registry.Do(t.Context(), s.Key(), naming.CreateService{})
	_, err := (&Server{Registry: registry, Reader: registry}).Put(t.Context(), &backup.Object{Service: s}, PutOptions{})
	if want == nil || err == nil || !strings.Contains(err.Error(), want.Error()) {
		t.Errorf("got %v, want %v", err, want)
	}
}
