package backend

import (
	"slices"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"nactor/actors/query"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
)

func TestRolloutListenersOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := configs.Key{Group: "G", DataID: "a"}
		newCenter := func() *center.Service {
			s, err := center.New(center.Config{Store: &configstest.Memory{}})
			if err == nil {
				err = s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "one"})
			}
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		listen := func(s *center.Service, app string, keys ...configs.Key) *center.Listener {
			l := s.Listen(configs.Caller{IP: "127.0.0.5"}, func(configs.Key) {})
			l.Declare(app)
			for _, k := range keys {
				if _, err := l.Add(k, configs.MD5("one")); err != nil {
					t.Fatal(err)
				}
			}
			return l
		}
		local, remote := newCenter(), newCenter()
		listen(local, "", key)
		listen(remote, "unknown", key)
		listen(remote, "named", key)
		listen(remote, "", key, configs.Key{Group: "G", DataID: "b"})
		listen(remote, "", key).Close()
		listen(remote, "", key).Abort()

		var self *query.Querier
		peer := query.New(query.Config{Send: func(_, _ string, m proto.Message) { self.Receive("peer", m) }})
		ConfigListeners(remote, peer)
		self = query.New(query.Config{
			Nodes: func() []string { return []string{"peer", "silent"} },
			Send: func(to, _ string, m proto.Message) {
				if to == "peer" {
					peer.Receive("self", m)
				}
			},
		})
		all := RolloutCluster{Configs: local, Querier: self, AddrOf: func(node string) string { return node }}.Listeners(t.Context(), key)
		kinds := map[uint64]bool{}
		for _, p := range all.Processes {
			kinds[p.Kind] = true
		}
		if len(all.Processes) != 4 || len(kinds) != 3 || len(all.Exits) != 1 ||
			!slices.Equal(all.Silent, []string{"silent"}) {
			t.Errorf("%+v", all)
		}
	})
}
