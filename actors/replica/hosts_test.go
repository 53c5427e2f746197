package replica

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
)

// The index follows instances, drains and subscribers, in any spelling, and is freed when it is idle.
func TestHostIndex(t *testing.T) {
	r := newRig(naming.V2)
	other := naming.Key{Namespace: "dev", Group: "g", Name: "other"}
	expect := func(hosts, client string, want ...naming.Key) {
		t.Helper()
		if got := fmt.Sprint(r.Hosts(nil, nil)); got != hosts {
			t.Errorf("the hosts are %s, want %s", got, hosts)
		}
		if got := r.ServicesOf(client); !slices.Equal(got, want) {
			t.Errorf("%s has the services %v, want %v", client, got, want)
		}
	}
	expect("[]", "127.0.0.9")

	r.Apply([]naming.Record{persistent("127.0.0.10", "a"), persistent("db", "a"), persistent("0:0:0:0:0:0:0:1", "a")})
	expect("[127.0.0.10 ::1 db]", "[::1]", key)

	const connection = "1_::1_4711"
	r.merge(FromReplica, published(connection, 5, "127.0.0.9"))
	r.SubscribeConn(other, naming.Subscriber{Addr: netip.MustParseAddrPort("127.0.0.8:1"), Connection: connection})
	expect("[127.0.0.8 127.0.0.9 127.0.0.10 ::1 db]", "1_0:0:0:0:0:0:0:1_4711", other, key)
	if got := fmt.Sprint(r.SubscriberHosts(nil), r.Hosts([]string{"127.0.0.11", "127.0.0.9"}, nil)); got != "[127.0.0.8] [127.0.0.8 127.0.0.9 127.0.0.10 127.0.0.11 ::1 db]" {
		t.Errorf("the subscribers, and the hosts with those of another node: %s", got)
	}
	isOther := func(k naming.Key) bool { return k == other }
	if got := fmt.Sprint(r.SubscriberHosts(isOther), r.Hosts([]string{"127.0.0.9"}, isOther)); got != "[127.0.0.8] [127.0.0.8 127.0.0.9]" {
		t.Errorf("the same of one service: %s", got)
	}

	r.UnsubscribeConn(other, connection)
	drained := persistent("127.0.0.7", "a").Addr
	r.Apply([]naming.Record{deleted(persistent("db", "a")), {Kind: naming.RecordOverride, Key: key, Addr: drained, Override: &naming.Override{}}})
	expect("[127.0.0.7 127.0.0.9 127.0.0.10 ::1]", "127.0.0.8")
	expect("[127.0.0.7 127.0.0.9 127.0.0.10 ::1]", "127.0.0.7", key)
	if len(r.hosts.byName) != 5 {
		t.Errorf("the index has %v, want four hosts and a connection", r.hosts.byName)
	}

	r.clock = r.clock.Add(hostIndexTTL + time.Second)
	r.ExpireSubscribers(time.Minute)
	if r.hosts.byName != nil {
		t.Error("an idle index was kept")
	}
	expect("[127.0.0.7 127.0.0.9 127.0.0.10 ::1]", connection, key)
}
