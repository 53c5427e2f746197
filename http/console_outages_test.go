package http

import (
	"log/slog"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"nactor/internal/auth/access/accesstest"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/outage"
	"nactor/test/harness/proctest"
)

// A service that was removed for being empty is listed first while a client asks for it, and a reader
// learns nothing else that it may not read.
func TestOutages(t *testing.T) {
	r, token := authRig(t, nil)
	tracker := outage.New(outage.Config{
		Logger: slog.New(slog.DiscardHandler), File: filepath.Join(t.TempDir(), "outages.json"),
		Ready: func() bool { return true }, View: r.registry.View, Subscribers: r.registry.Subscribers,
		Conditions: func() []outage.Condition { return []outage.Condition{{Node: "a:1", Kind: "cpu"}} },
		Peers:      func() []outage.Peer { return nil },
	})
	r.server.cfg.Outages = tracker
	admin := "Authorization: Bearer " + token(accesstest.Admin)
	must := func(method, path string) {
		t.Helper()
		if a := r.send(method, path, "", admin); a.code != 200 {
			t.Fatalf("%s %s: %v", method, path, a)
		}
	}
	must("POST", "/v1/auth/accounts?username=shop&password=secret&permissions="+url.QueryEscape(`[{"resource":":SHOP:*","action":"r"}]`))
	for _, group := range []string{"SHOP", "hidden"} {
		must("POST", "/v1/ns/instance?ip=127.0.0.9&port=80&serviceName=carts&groupName="+group)
		must("POST", "/v1/cs/configs?dataId=db.yaml&content=a&group="+group)
		must("POST", "/v1/cs/rollouts/propose?comment=why&dataId=db.yaml&content=b&group="+group)
		tracker.ConfigChanged(events.Change{Resource: events.Config("", group, "db.yaml")}, []events.Subscriber{netip.MustParseAddr("127.0.0.5")})
	}
	for _, name := range []string{"SHOP@@orders", "SHOP@@job", "hidden@@orders"} {
		key, _ := naming.NewKey(naming.DefaultNamespace, "", name)
		tracker.Unavailable(key, &naming.View{Key: key, Instances: []*naming.Instance{{IP: "127.0.0.5"}}}, nil)
	}
	must("GET", "/v1/ns/instance/list?serviceName=SHOP@@orders&clientIP=127.0.0.9&app=web")
	must("GET", "/v3/client/ns/instance/list?serviceName=orders&groupName=hidden")
	var wg sync.WaitGroup
	wg.Go(func() { tracker.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	proctest.Eventually(t, proctest.Timeout, "there are two outages", func() bool { return len(tracker.Status().Services) == 2 })

	const list, first = "/v1/ns/catalog/health/services?", `"services":[{"namespaceId":"public","groupName":"SHOP","name":`
	for path, wants := range map[string][]string{
		"/v1/console/troubles": {
			`"outageCount":1`, `"outagesByNamespace":{"public":1}`, `"group":"SHOP","dataId":"db.yaml","time"`,
			`"consumers":[{"ip":"127.0.0.9","app":"web","services":[{"namespace":"public","group":"SHOP","serviceName":"carts"}]}]`,
			`"proposals":{"count":1`, `"nodeConditions":[{"node":"a:1","kind":"cpu"}]`,
		},
		list + "worstFirst=true&hasIpCount=true":                 {`"count":2,` + first + `"orders"`},
		list + "pageSize=1&pageNo=2":                             {`"count":2,` + first + `"orders"`},
		list + "outage=true":                                     {`"count":1,` + first + `"orders"`},
		list + "serviceNameParam=cart":                           {`"count":1,` + first + `"carts"`},
		"/v1/ns/catalog/health/service?serviceName=SHOP@@orders": {`"outage":{"since"`},
		"/v1/ns/catalog/services?pageNo=1&pageSize=9":            {`"count":1`},
	} {
		a := r.send("GET", path, "", "Authorization: Bearer "+token("shop"))
		for _, want := range wants {
			if !strings.Contains(a.body, want) || strings.Contains(a.body, "hidden") {
				t.Errorf("%s: %v, want %s", path, a, want)
			}
		}
	}

	// A deletion ends an outage at once, whether or not the service still exists.
	must("POST", "/v1/ns/service?serviceName=SHOP@@orders")
	for _, path := range []string{"/v1/ns/service?serviceName=SHOP@@orders", "/v2/ns/service?serviceName=orders&groupName=hidden"} {
		must("DELETE", path)
		if a := r.send("DELETE", path, "", admin); a.code == 200 {
			t.Errorf("DELETE %s succeeds twice", path)
		}
	}
}
