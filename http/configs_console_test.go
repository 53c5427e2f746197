package http

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// The console's config endpoints: import preview, gray releases and syntax check.
func TestConsoleConfigEndpoints(t *testing.T) {
	r := start(t)
	r.registry.namespaces = []naming.Namespace{{ID: "prod"}}
	r.publish(t, "dataId=new.txt&group=G&content=a")
	r.publish(t, "dataId=same.txt&group=G&content=a")
	r.publish(t, "dataId=other.txt&group=G&content=a&desc=red")
	r.publish(t, "dataId=same.txt&group=G&content=a&tenant=prod")
	r.publish(t, "dataId=other.txt&group=G&content=b&tenant=prod")
	r.publish(t, "dataId=same.txt&group=G&content=c&tag=green")
	r.publish(t, "dataId=same.txt&group=G&content=b", "betaIps: 10.0.0.5")
	cloneBody := "["
	for _, name := range []string{"new.txt", "same.txt", "other.txt"} {
		cloneBody += fmt.Sprintf(`{"cfgId":"%d"},`, r.server.cfg.Configs.Entry(configs.NewKey("", "G", name)).Main.ID)
	}
	cloneBody = strings.TrimSuffix(cloneBody, ",") + "]"
	const preview = "/v1/cs/configs?clone=true&preview=true&tenant=prod"
	for _, tt := range []struct{ method, target, body, want string }{
		{"POST", preview, cloneBody, `"items":[{"dataId":"new.txt","group":"G","exists":false,"same":false,"fingerprint":"`},
		{"POST", preview, cloneBody, `{"dataId":"same.txt","group":"G","exists":true,"same":true,"sameContent":true,"fingerprint":"`},
		{"POST", preview, cloneBody, `{"dataId":"other.txt","group":"G","exists":true,"same":false,` +
			fmt.Sprintf(`"oldMd5":%q,"newMd5":%q,"details":[{"name":"desc","old":"","new":"red"}],`, configs.MD5("b"), configs.MD5("a"))},
		{"POST", preview, `[{"cfgId":"999"}]`, `"items":[],"missingIds":["999"]`},
		{"GET", "/v1/cs/configs?dataId=other.txt&group=G&tenant=prod", "", "b"}, // a preview changes nothing
		{"GET", "/v1/cs/configs/releases?dataId=same.txt&group=G", "", `"data":[{"tag":"","betaIps":"10.0.0.5","type":"text",`},
		{"GET", "/v1/cs/configs/releases?dataId=same.txt&group=G", "", `{"tag":"green","betaIps":"","type":"text",`},
		{"GET", "/v1/cs/configs/releases?dataId=other.txt&group=G", "", `"data":[]`},
		{"POST", "/v1/cs/configs/check", "type=yaml&content=a:+1%0Ab:+2:+3", `"data":{"right":false,"line":2,"reason":"mapping values are not allowed in this context"}`},
		{"POST", "/v1/cs/configs/check", "type=text&dataId=a.json&content={", `"data":{"right":false,"line":1,`},
		{"POST", "/v1/cs/configs/check", "type=json&format=true&content=" + strings.Repeat(" ", 1<<21-9) + "{}", `"data":{"right":true,"formatted":"{}\n"}`}, // maximum content size
	} {
		if a := r.send(tt.method, tt.target, tt.body); a.code != 200 || !strings.Contains(a.body, tt.want) {
			t.Errorf("%s %s: %.500v, want %s", tt.method, tt.target, a, tt.want)
		}
	}
	r.publish(t, "dataId=broken&group=G&type=json&content={")
	broken := fmt.Sprintf(`[{"cfgId":"%d"}]`, r.server.cfg.Configs.Entry(configs.NewKey("", "G", "broken")).Main.ID)
	if a := r.send("POST", preview, broken); !strings.Contains(a.body, `"syntaxError":{"format":"json","line":1,`) {
		t.Errorf("the preview of invalid JSON: %v", a)
	}
	badName := strings.Replace(cloneBody, "{", `{"dataId":"a b",`, 1)
	if a := r.send("POST", preview, badName); !strings.Contains(a.body, "invalid dataId") {
		t.Errorf("the preview of a copy with an invalid name: %v", a)
	}
}

// A search is sorted before it is paged, and on request shows each config's latest change.
func TestSortedConfigs(t *testing.T) {
	r := start(t)
	var changes configs.Changes
	for _, c := range []struct {
		name, user string
		modified   int64
	}{{"a", "bob", 3}, {"b", "eve", 1}, {"c", "ann", 2}} {
		summary := configs.Summary{MD5: configs.MD5("x"), Type: "text", Modified: c.modified, User: c.user, IP: "10.0.0.1"}
		changes.Write = append(changes.Write, &configs.Config{Name: configs.Name{Key: configs.NewKey("", "G", c.name)}, Summary: summary, Content: "x"})
	}
	write := func([]*configs.Config) (configs.Changes, error) { return changes, nil }
	if err := errors.Join(r.store.Change(t.Context(), nil, write), r.server.cfg.Configs.Sync(t.Context())); err != nil {
		t.Fatal(err)
	}
	r.publish(t, "dataId=b&group=G&content=y&tag=green")
	const first = "/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=1"
	r.rows([]endpointCase{
		{"GET", first + "&sortBy=-dataId", "", 200, `…"dataId":"c"`},
		{"GET", first + "&sortBy=modified", "", 200, `…"dataId":"b"`},
		{"GET", first + "&sortBy=-modified", "", 200, `…"dataId":"a"`},
		{"GET", first + "&sortBy=author", "", 200, `…"dataId":"c"`},
		{"GET", first + "&sortBy=-author&withStatus=true", "", 200, `…"lastModified":0,"srcUser":"eve","srcIp":"10.0.0.1","hasGrayRelease":true}`},
		{"GET", first + "&withStatus=true", "", 200, `…"hasGrayRelease":false}`},
		{"GET", first, "", 200, `…"type":"text"}`},
		{"GET", first + "&sortBy=-", "", 400, "…sortBy must be"},
	})
}

// Namespaces are counted whether or not they were created.
func TestNamespaceUsage(t *testing.T) {
	r := start(t)
	r.publish(t, "dataId=a&group=G&content=x&tenant=dev")
	r.publish(t, "dataId=a&group=G&content=x")
	for _, service := range []string{"a", "a&namespaceId=prod", "b&namespaceId=prod"} {
		r.send("POST", inst+"?ip=127.0.0.5&port=80&serviceName="+service, "")
	}
	r.rows([]endpointCase{{"GET", "/v1/console/namespaces/usage", "", 200, `…[{"namespace":"","serviceCount":1,"configCount":1},` +
		`{"namespace":"dev","serviceCount":0,"configCount":1},{"namespace":"prod","serviceCount":2,"configCount":0}]`}})
}

// The modification times reveal what the MD5 does not.
func TestCasModified(t *testing.T) {
	r := start(t)
	for dataID, meanwhile := range map[string][]string{"same": nil, "deleted": {"DELETE"}, "beta": {"POST", "betaIps: 10.0.0.5"}} {
		target := "/v1/cs/configs?group=G&dataId=" + dataID
		r.send("POST", target, "content=bad")
		modified := r.server.cfg.Configs.Entry(configs.NewKey("", "G", dataID)).Main.Modified
		if meanwhile != nil {
			r.send(meanwhile[0], target, "content=canary", meanwhile[1:]...)
		}
		a := r.send("POST", target, "content=good", "casMd5: "+configs.MD5("bad"), fmt.Sprintf("Nactor-Cas-Modified: %d,0", modified))
		written := r.send("GET", target, "").body == "good"
		if written != (meanwhile == nil) || written == strings.Contains(a.body, configs.ErrStale.Error()) {
			t.Errorf("%s: written is %t: %v", dataID, written, a)
		}
	}
}
