package actors_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
)

// On every 2.x node, the counts, the list, the details and the services in only one data model
// describe the same data: also if a 1.x node owns the services, and while they are being repaired.
func TestUpgradeAPIsAgree(t *testing.T) {
	for _, owner := range []string{"a", "old"} {
		synctest.Test(t, func(t *testing.T) {
			all := startNodes(t, func(string, string, proto.Message) bool { return false }, "a", "b", "old")
			for id, n := range all {
				n.Host.SetLayout(naming.Layout{Serves: naming.V1, DoubleWrite: id != "old"})
			}
			all.setTopology(owner, "a", "b", "old")
			time.Sleep(time.Second)
			service := func(name string) naming.Key { return naming.Key{Namespace: "n", Group: "g", Name: name} }
			do := func(name string, cmd naming.Command) {
				t.Helper()
				if _, err := all["b"].Do(t.Context(), service(name), cmd); err != nil {
					t.Fatalf("owner %s: %v", owner, err)
				}
			}
			inV2 := func(cmd naming.Command) naming.Command { return naming.InDataModel{DataModel: naming.V2, Command: cmd} }
			expect := func(want string) {
				t.Helper()
				time.Sleep(100 * time.Millisecond)
				for _, id := range []string{"a", "b"} {
					n := all[id]
					keys, err := n.Querier.ServicesIn(t.Context(), "n", naming.V2)
					repaired, failed := n.Querier.Repaired(t.Context())
					if err != nil || len(failed) > 0 {
						t.Fatal(err, failed)
					}
					var details []string
					instances := 0
					for _, name := range []string{"extra", "grown", "plain", "removed"} {
						v, err := n.Querier.ViewIn(t.Context(), service(name), naming.V2)
						if err != nil || (v != nil) != slices.Contains(keys, service(name)) {
							t.Fatalf("owner %s, node %s: %s is %v (%v), and the list has %v", owner, id, name, v, err, keys)
						}
						if v != nil {
							details, instances = append(details, fmt.Sprint(name, len(v.Instances))), instances+len(v.Instances)
						}
					}
					c := n.Census(repaired)
					got := fmt.Sprint(details, c.OnlyV1, c.OnlyV2, " ephemeral services: ", c.EphemeralV2)
					if got != want || c.V2.Services != len(keys) || c.V2.Ephemeral+c.V2.Persistent != instances {
						t.Errorf("owner %s, node %s: %s, counted %+v; want %s", owner, id, got, c.V2, want)
					}
				}
			}
			for _, name := range []string{"grown", "plain", "removed"} {
				do(name, naming.Register{Instance: instance(1, false)})
			}
			expect("[grown1 plain1 removed1] [] [] ephemeral services: 0")
			do("extra", inV2(naming.Register{Instance: instance(1, true)}))
			do("grown", inV2(naming.Register{Instance: instance(2, false)}))
			do("removed", inV2(naming.Deregister{Addr: instance(1, false).Addr()}))
			do("removed", inV2(naming.RemoveService{}))
			expect("[extra1 grown2 plain1] [n##g@@removed] [n##g@@extra] ephemeral services: 1")
			time.Sleep(fsm.RepairTime + time.Second)
			expect("[grown1 plain1 removed1] [] [] ephemeral services: 0")
		})
	}
}
