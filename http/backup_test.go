package http

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"nactor/internal/backup"
	"nactor/internal/nodestate"
)

// Each case restores an object that exists with other content. It changes only with overwrite, and
// never in a dry run.
func TestPutContentOverwriteAndDryRun(t *testing.T) {
	const instance = `"instances":[{"ip":"10.0.0.1","port":80,"clusterName":"DEFAULT","weight":`
	for _, tt := range []struct{ kind, first, second, wantListed string }{
		{"namespaces", `{"namespace":{"id":"dev","name":"A"}}`, `{"namespace":{"id":"dev","name":"B"}}`, `"name":"B"`},
		{"users", `{"user":{"username":"ann","password":"$2a$10$Jx/NwLUG4Ua6.6R/sfQwYuGOEK9XZbDgWdVsemTPF.dhWmXNp.kpO"}}`,
			`{"user":{"username":"ann","password":"$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu","roles":["ROLE_ADMIN","R"]}}`,
			`"password":"$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu","roles":["R","ROLE_ADMIN"]`},
		{"switches", `{"switch":{"entry":"clientBeatInterval","value":"6000"}}`, `{"switch":{"entry":"clientBeatInterval","value":"7000"}}`, `"value":"7000"`},
		{"configurations", `{"configuration":{"group":"G","dataId":"a","content":"1"}}`, `{"configuration":{"group":"G","dataId":"a","content":"2"}}`, `"content":"2"`},
		{"switches", `{"switch":{"entry":"distroThreshold","value":"0.6"}}`, `{"switch":{"entry":"distroThreshold","value":"0.8"}}`, `"value":"0.8"`},
		{"switches", `{"switch":{"entry":"pushVersion","value":"go:1.0.0,java:1.4.0"}}`, `{"switch":{"entry":"pushVersion","value":"java:1.5.0"}}`, `"value":"c:1.0.12,go:1.0.0,java:1.5.0,python:0.4.3"`},
		{"switches", `{"switch":{"entry":"tcpHealthParams","value":"{\"max\":9000}"}}`, `{"switch":{"entry":"tcpHealthParams","value":"{\"max\":8000}"}}`, `{\"max\":8000,\"min\":1000,\"factor\":0.75}`},
		{"limits", `{"limits":{"group":"SHOP","quota":7}}`, `{"limits":{"group":"SHOP","quota":8,"maxSize":9}}`, `{"group":"SHOP","quota":8,"maxSize":9}`},
		{"services", `{"service":{"namespace":"public","group":"G","name":"s","protectThreshold":0.5,` + instance + `1}]}}`,
			`{"service":{"namespace":"public","group":"G","name":"s","protectThreshold":0.6,` + instance + `2}]}}`, `"weight":2`},
	} {
		t.Run(tt.kind, func(t *testing.T) {
			r := handlerRig(t)
			put := func(query, body, want string) {
				t.Helper()
				if a := r.send("POST", contentsPath+query, body); a.code != 200 || !strings.Contains(a.body, want) {
					t.Errorf("%q: %d %s, want %s", query, a.code, a.body, want)
				}
			}
			checkListed := func(want bool) {
				t.Helper()
				if a := r.send("GET", contentsPath+"?kind="+tt.kind, ""); strings.Contains(a.body, tt.wantListed) != want {
					t.Errorf("%d %s: contains %s: %v", a.code, a.body, tt.wantListed, !want)
				}
			}
			put("?dryRun=true", tt.first, `"outcome":"`)
			if a := r.send("GET", contentsPath+"?kind="+tt.kind, ""); !strings.HasSuffix(a.body, `"data":[]}`) {
				t.Errorf("the dry run wrote %s", a.body)
			}
			put("", tt.first, `"outcome":"`)
			put("", tt.second, `{"differs":["`)
			checkListed(false)
			put("?dryRun=true&overwrite=true", tt.second, `{"outcome":"updated"}`)
			checkListed(false)
			put("?overwrite=true", tt.second, `{"outcome":"updated"}`)
			checkListed(true)
			put("?overwrite=true", tt.second, `"data":{}`)
		})
	}
}

func TestRestoredDrainCanBeUndone(t *testing.T) {
	const list = "/v1/ns/catalog/instances?serviceName=s&clusterName=&pageNo=1&pageSize=9&withOverrides=true"
	for _, ephemeral := range []string{"true", "false"} {
		instance := "?serviceName=s&ip=127.0.0.9&port=80&ephemeral=" + ephemeral
		from, to := handlerRig(t), handlerRig(t)
		from.send("POST", inst+instance, "")
		from.send("PATCH", inst+instance+"&enabled=false", "")
		var page struct{ Data []json.RawMessage }
		if err := json.Unmarshal([]byte(from.send("GET", contentsPath+"?kind=services", "").body), &page); err != nil || len(page.Data) != 1 {
			t.Fatal(err, page.Data)
		}
		to.send("POST", contentsPath, string(page.Data[0]))
		if ephemeral == "true" {
			to.send("POST", inst+instance, "")
		}
		to.rows([]endpointCase{
			{"GET", list, "", 200, `…"override":{"enabled":false,"metadata":{}},"registered":{"enabled":true,`},
			{"DELETE", inst + "/override" + instance + "&offlineOnly=true", "", 200, "ok"},
			{"GET", list, "", 200, `…"enabled":true,"ephemeral":` + ephemeral + `,"weight":1,"metadata":{}}]`},
		})
	}
}

// An operator's override of an ephemeral instance survives a restore, whether the instance
// registers before or after the restore.
func TestOverridesAreRestored(t *testing.T) {
	const (
		instance = "/v1/ns/instance?serviceName=s&groupName=G&ip=10.0.0.1&port=80"
		services = contentsPath + "?kind=services"
	)
	from := handlerRig(t)
	from.send("POST", instance, "")
	if a := from.send("PUT", instance+"&enabled=false&weight=3&metadata=a=b", ""); a.code != 200 {
		t.Fatal(a)
	}
	var page struct{ Data []json.RawMessage }
	if err := json.Unmarshal([]byte(from.send("GET", services, "").body), &page); err != nil || len(page.Data) != 1 {
		t.Fatal(err, page.Data)
	}
	for name, registered := range map[string]bool{"before": true, "after": false} {
		to := handlerRig(t)
		if registered {
			to.send("POST", instance, "")
		}
		for _, want := range []string{`"outcome":`, `"data":{}`} { // the second restore is a no-op
			if a := to.send("POST", contentsPath, string(page.Data[0])); a.code != 200 || !strings.Contains(a.body, want) {
				t.Errorf("%s: %v, want %s", name, a, want)
			}
		}
		to.send("POST", instance, "")
		if a := to.send("GET", instance, ""); !strings.Contains(a.body, `"weight":3.0`) || !strings.Contains(a.body, `"metadata":{"a":"b"}`) {
			t.Errorf("%s: %v", name, a)
		}
		if again := to.send("GET", services, ""); !strings.Contains(again.body, `"enabled":false`) {
			t.Errorf("%s: %v", name, again)
		}
	}
}

// A node that is not ready serves a backup only with stale=true, and only if it has had data before
// and no other node has fresher data.
func TestStaleContents(t *testing.T) {
	for _, tt := range []struct {
		state, query string
		last         time.Time
		lastResort   bool
		code         int
	}{
		{"STARTING", "", time.Now(), true, 503}, {"DOWN", "", time.Now(), true, 503},
		{"STARTING", "&stale=true", time.Time{}, true, 503}, {"STARTING", "&stale=true", time.Now(), true, 200},
		{"STARTING", "&stale=true", time.Now(), false, 503}, {"WRITE_ONLY", "&stale=true", time.Now(), false, 503},
	} {
		r := handlerRig(t, func(c *Config) {
			c.Age = func() backup.Age {
				return backup.Age{Stale: "no leader", LastChange: tt.last, LastResort: tt.lastResort}
			}
		})
		r.status = nodestate.Status{State: nodestate.State(tt.state)}
		if a := r.send("GET", contentsPath+"?kind=users"+tt.query, ""); a.code != tt.code {
			t.Errorf("%+v: %d %s", tt, a.code, a.body)
		}
	}
}
