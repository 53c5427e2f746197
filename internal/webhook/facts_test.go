package webhook

import (
	"strings"
	"testing"
	"testing/synctest"

	"nactor/internal/events"
	"nactor/internal/naming"
	tracked "nactor/internal/outage"
)

func (r *rig) outage(k naming.Key) *tracked.Outage {
	if k.Name != "orders" || r.view(k).Instances[0].Healthy {
		return nil
	}
	return &tracked.Outage{
		Consumers: []tracked.Consumer{{IP: "10.0.0.1", App: "@web"}, {IP: "10.0.0.2", App: "@web"}, {IP: "10.0.0.3"}},
		Configs:   []tracked.ConfigChange{{Resource: events.Config("", "G", "db.yaml")}, {Resource: events.Config("dev", "G", "hidden")}},
	}
}

func TestOutageAndRecoveryHaveFacts(t *testing.T) {
	for format, wants := range map[Format][]string{
		JSON:     {`"cause":"heartbeats-missed"`, `"since":"2000-01-01T00:00:00Z"`, `"consumers":[{"ip":"10.0.0.1","app":"@web"}`, `"dataId":"db.yaml"`},
		DingTalk: {"cause heartbeats-missed; consumers: ＠web, 10.0.0.3; changed just before: db.yaml"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, Target{Format: format, Namespaces: []string{"public"}})
			loss := lost("orders")
			loss.Time, loss.Cause = loss.Time.UTC(), events.HeartbeatsMissed
			r.nodes[0].Observe(loss)
			bodies := r.after(settle)
			r.setAvailable("orders", true)
			if bodies = append(bodies, r.after(settle)...); len(bodies) != 2 {
				t.Fatalf("messages: %q", bodies)
			}
			for _, body := range bodies {
				for _, want := range wants {
					if !strings.Contains(body, want) || strings.Contains(body, "hidden") {
						t.Errorf("got %s, want %s", body, want)
					}
				}
			}
		})
	}
}
