package nacos

import (
	"strings"
	"testing"

	"nactor/internal/naming"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
)

func TestEndOfACopyKeepsTheOverride(t *testing.T) {
	t.Parallel()
	for _, keep := range []bool{false, true} {
		remote, service := nacostest.Start(t, "2.0.3"), nacostest.Service{Namespace: "public", Group: "g", Name: "s"}
		s, err := New(Options{URL: remote.Addr, KeepOverrides: keep})
		if err == nil {
			err = s.Handshake(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		p := s.NewPublisher(t.Context(), false, func(error) {})
		t.Cleanup(p.Wait)
		const ip = "127.0.0.2"
		p.Publish(naming.Key(service), []*naming.Instance{{IP: ip, Port: 80, Enabled: true, Ephemeral: true}})
		proctest.Eventually(t, proctest.Timeout, "the copy is registered", func() bool { return remote.Registered(service, ip) })
		p.Publish(naming.Key(service), nil)
		proctest.Eventually(t, proctest.Timeout, "nothing is registered", func() bool {
			return !remote.Registered(service, ip) && !remote.Registered(service, placeholder.IP)
		})
		if remote.OverrideExpires(service, ip) == keep {
			t.Errorf("with KeepOverrides %t, the override expires: %[1]t", keep)
		}
	}
}

func TestTooManyInstancesAreReported(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "SHOP", Name: "orders"}
	p := &grpcPublisher{slots: map[naming.Key][]*naming.Instance{key: make([]*naming.Instance, maxConns)}}
	if err := p.Problem(); err != nil {
		t.Error(err)
	}
	p.slots[key] = append(p.slots[key], &naming.Instance{})
	if err := p.Problem(); err == nil || !strings.Contains(err.Error(), "orders") {
		t.Errorf("Problem() = %v, want an error that names the service", err)
	}
}
