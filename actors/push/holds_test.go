package push

import (
	"net/netip"
	"testing"

	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/naming/pushhold"
)

func TestHoldsWithoutSubscribersArePruned(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "s"}
	views := replica.New(func() naming.Instant { return 1 }, func(replica.Notice) {})
	views.Subscribe(key, naming.Subscriber{Addr: netip.MustParseAddrPort("127.0.0.1:1"), Clusters: "a"})
	p := newPusher(&Push{cfg: Config{Subscribers: views}}).(*pusher)
	p.holds = map[list]pushhold.Hold{{key, "a"}: {}, {key, "b"}: {}, {naming.Key{Name: "other"}, "a"}: {}}
	p.pruneHolds()
	if _, kept := p.holds[list{key, "a"}]; !kept || len(p.holds) != 1 {
		t.Errorf("kept %v", p.holds)
	}
}
