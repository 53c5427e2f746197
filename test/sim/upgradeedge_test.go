package sim

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/tier"
)

// edgeServices block the switch of a Nacos cluster forever.
var edgeServices = []struct {
	query     string
	instances []string // ip, port, cluster, ephemeral
	listed    int      // how many of them 1.X lists
	twins     bool     // 2.0 lists only one
}{
	{"serviceName=ports", []string{"127.2.0.1 1 DEFAULT true", "127.2.0.1 2 DEFAULT true"}, 2, false},
	{"serviceName=clusters", []string{"127.2.0.2 1 east true", "127.2.0.2 1 west true"}, 2, true},
	{"serviceName=ledger", []string{"127.2.0.2 1 east false", "127.2.0.2 1 west false"}, 2, true},
	{"serviceName=both", []string{"127.2.0.3 1 DEFAULT true", "127.2.0.4 1 DEFAULT false"}, 2, false},
	{"serviceName=kinds", []string{"127.2.0.4 1 DEFAULT true", "127.2.0.4 1 DEFAULT false"}, 1, false},
	{"serviceName=a:b@@group&namespaceId=odd", []string{"127.2.0.5 1 DEFAULT true"}, 1, false},
}

// Services whose data models are hard to compare, or that change constantly, are not damaged by the
// switch. It waits only for those that would lose an instance, until an operator accepts that.
func TestUpgradeEdgeServices(t *testing.T) {
	tier.Full(t)
	inMatrix(t, oldVersion, func(m *matrix) {
		lasting := url.QueryEscape(`{"preserved.heart.beat.timeout":"600000","preserved.ip.delete.timeout":"600000"}`)
		for _, s := range edgeServices {
			for i, in := range s.instances {
				f := strings.Fields(in)
				m.app.must(m.names[i], "POST", fmt.Sprintf("/v1/ns/instance?%s&ip=%s&port=%s&clusterName=%s&ephemeral=%s&metadata=%s", s.query, f[0], f[1], f[2], f[3], lasting))
			}
		}
		m.app.must("c", "POST", "/v1/ns/service?serviceName=empty&metadata=odd%3Dyes")
		m.probe(true, m.accepting, func() { // its services never rest
			m.replace(newVersion, m.names...)
			m.acceptLoss()
			m.expectEvents("instance.hidden", "an operator accepted that")
			m.replace(newVersion, m.names...)
			m.expectEdgeServices(true)
			m.replace(oldVersion, "b")
			m.decides(1)
			m.expectEdgeServices(false)
			m.expectEvents("instance.shown", "downgraded")
			m.replace(newVersion, "b")
			m.acceptLoss()
		})
	})
}

// acceptLoss checks that the switch waits for the twins and names them, and lets it proceed.
func (m *matrix) acceptLoss() {
	m.t.Helper()
	m.decidesNothing()
	m.expectEdgeServices(false)
	for _, name := range m.names {
		if m.linesWith(name+" WARN the switch to 2.0 waits") == "" {
			m.t.Errorf("%s does not log that the switch waits", name)
		}
	}
	status := m.app.must("a", "GET", "/v1/ns/upgrade/ops/explain")
	for _, body := range []string{status, m.app.must("b", "PUT", "/v1/ns/upgrade/ops/accept-loss")} {
		if strings.Count(body, `"hidden"`) != 2 || !strings.Contains(body, "@@clusters") || !strings.Contains(body, "@@ledger") {
			m.t.Fatalf("want the two services with twins: %s", body)
		}
	}
	m.decides(1)
	m.expectEdgeServices(true)
	m.app.await(visibilityLimit, "a", "/v1/console/events?kind=upgrade.loss-accepted", `"kind":"upgrade.loss-accepted"`)
}

// expectEvents checks that the timeline has one event of a kind for each service with twins.
func (m *matrix) expectEvents(kind, reason string) {
	m.t.Helper()
	m.within(5*time.Second, "the timeline has "+kind, func() bool {
		var page struct {
			Events []struct{ Service, Reason string }
		}
		m.app.decode("a", "/v1/console/events?kind="+kind, &page)
		var services []string
		for _, e := range page.Events {
			if strings.Contains(e.Reason, reason) {
				services = append(services, e.Service)
			}
		}
		slices.Sort(services)
		return slices.Equal(services, []string{"clusters", "ledger"})
	})
}

// expectEdgeServices checks what all nodes list. Of twins, 2.0 must list the same one everywhere.
func (m *matrix) expectEdgeServices(upgraded bool) {
	m.t.Helper()
	for _, s := range edgeServices {
		want := s.instances[:s.listed]
		for i, name := range m.names {
			var list struct {
				Hosts []struct {
					IP, ClusterName string
					Port            int
					Ephemeral       bool
				}
			}
			m.app.decode(name, "/v1/ns/instance/list?"+s.query, &list)
			var got []string
			for _, h := range list.Hosts {
				got = append(got, fmt.Sprintf("%s %d %s %v", h.IP, h.Port, h.ClusterName, h.Ephemeral))
			}
			if slices.Sort(got); i == 0 && upgraded && s.twins {
				want = want[max(0, slices.Index(want, strings.Join(got, ","))):][:1]
			}
			if !slices.Equal(got, want) {
				m.t.Errorf("%s: %s lists %q, want %q", s.query, name, got, want)
			}
		}
	}
	for _, name := range m.names {
		m.app.await(0, name, "/v1/ns/service?serviceName=empty", `"odd":"yes"`)
	}
}

func (a application) decode(name, request string, v any) {
	a.w.t.Helper()
	if err := json.Unmarshal([]byte(a.must(name, "GET", request)), v); err != nil {
		a.w.t.Fatal(err)
	}
}

// An instance has another weight in the 2.0 data model, so the counts are equal but the contents are
// not. The 2.X nodes report that, and the switch does not keep the wrong weight.
func TestUpgradeComparesContents(t *testing.T) {
	inMatrix(t, oldVersion, func(m *matrix) {
		const in = "serviceName=contents&ip=127.2.0.1&port=1&ephemeral=false&healthy=false" // or its check would discard the write
		m.replace(newVersion, "a", "b")
		m.app.must("a", "POST", "/v1/ns/instance?weight=1&"+in)
		time.Sleep(visibilityLimit)
		m.app.must("a", "POST", "/v1/ns/upgrade/ops/instance?ver=v2&weight=2&"+in)
		for _, name := range []string{"a", "b"} {
			m.app.await(0, name, "/v1/ns/upgrade/ops/instance?ver=v1&"+in, `"weight":1`)
			m.app.await(0, name, "/v1/ns/upgrade/ops/instance?ver=v2&"+in, `"weight":2`)
			m.app.await(0, name, "/v1/ns/upgrade/ops/service/list?ver=v2&pageNo=1&pageSize=100", "contents")
			m.app.await(agreementLimit, name, "/v1/ns/upgrade/ops/explain", "@@contents")
		}
		m.replace(newVersion, "c")
		m.decides(1)
		for _, name := range m.names {
			m.app.await(0, name, "/v1/ns/instance/list?serviceName=contents", `"weight":1`)
		}
	})
}
