package http

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nactor/internal/adminapi"
	"nactor/internal/auth/access/accesstest"
)

func TestSearch(t *testing.T) {
	r := start(t)
	for _, query := range []string{
		"serviceName=a-cart&ip=127.0.0.10", "serviceName=b-cart&ip=::1", "serviceName=Cart&namespaceId=prod&ip=127.0.0.1",
		"serviceName=Cart&namespaceId=prod&ip=127.0.0.1&clusterName=twin",
	} {
		r.rows([]endpointCase{{"POST", inst + "?port=80&" + query, "", 200, "ok"}})
	}
	r.publish(t, "dataId=CART.yaml&group=G&content=a&tenant=dev")
	commands := len(r.commands)
	for query, want := range map[string]string{
		"cArT":                            "prod/Cart public/a-cart public/b-cart dev/CART.yaml false",
		"cart&limit=3":                    "prod/Cart public/a-cart public/b-cart dev/CART.yaml false",
		"cart&limit=1":                    "prod/Cart dev/CART.yaml true",
		"+0.0.1+":                         "prod/Cart127.0.0.1:80 public/a-cart127.0.0.10:80 false",
		"1]:80":                           "public/b-cart[::1]:80 false",
		"cart&limit=1&namespaceId=public": "public/a-cart true",
		"cart&namespaceId=dev":            "dev/CART.yaml false",
		"DEFAULT_GROUP@@a-cart":           "public/a-cart false",
		"c*t":                             "false",
	} {
		var resp struct {
			Data struct {
				Results []adminapi.SearchResult
				More    bool
			}
		}
		a := r.send("GET", "/v1/console/search?text="+query, "")
		if err := json.Unmarshal([]byte(a.body), &resp); err != nil {
			t.Fatal(a, err)
		}
		found := mapSlice(resp.Data.Results, func(f adminapi.SearchResult) string { return f.Namespace + "/" + f.Name + f.Address })
		if got := strings.Join(append(found, fmt.Sprint(resp.Data.More)), " "); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	if len(r.commands) != commands {
		t.Errorf("a search sent commands: %v", r.commands[commands:])
	}
}

func TestSearchContent(t *testing.T) {
	r, token := secretRig(t)
	r.publish(t, "tenant=dev&group=G&dataId=mine&content=a%0Akey:+"+secret, "Authorization: Bearer "+token(accesstest.Admin))
	for user, want := range map[string]string{
		accesstest.Admin: `"name":"app.yaml","gray":"tag/blue"`,
		accesstest.Plain: `[{"namespace":"dev","group":"G","name":"mine","line":2,"text":"key: s3cret","lines":1}],"total":1,`,
	} {
		login := "Authorization: Bearer " + token(user)
		if got := r.send("POST", contentSearchPath, "text=S3CRET", login); !strings.Contains(got.body, want) {
			t.Errorf("%s: got %v, want %s", user, got, want)
		}
		if got := r.send("POST", contentSearchPath, "text=S3CRET%0Ax", login); got.code != 400 {
			t.Errorf("two lines: got %v, want status 400", got)
		}
	}
	inDev := r.send("POST", contentSearchPath, "text=S3CRET&namespaceId=dev", "Authorization: Bearer "+token(accesstest.Admin))
	if !strings.Contains(inDev.body, `"lines":1}],"total":1,`) {
		t.Errorf("in one namespace: got %v, want its only config", inDev)
	}
	if got := r.send("POST", contentSearchPath, "text=S3CRET"); got.code != 403 {
		t.Errorf("without a login: got %v, want status 403", got)
	}
	if logged := fmt.Sprint(r.logs, r.server.cfg.Access.Audit().Changes()); strings.Contains(logged, "S3CRET") {
		t.Errorf("the text was logged: %s", logged)
	}
}

func TestConsoleFindsMCPServer(t *testing.T) {
	r := start(t)
	r.send("POST", "/v3/admin/ai/mcp", `serverSpecification={"name":"local","protocol":"stdio","version":"1"}`)
	r.send("POST", "/v3/admin/ai/mcp", `serverSpecification={"name":"Calc","protocol":"mcp-sse","version":"1"}`+
		`&endpointSpecification={"type":"REF","data":{"groupName":"G","serviceName":"s"}}`)
	r.rows([]endpointCase{{"GET", "/v1/console/search?text=calc", "", 200, `…[{"kind":"mcp","namespace":"public","group":"","name":"Calc"}]`}})
	for _, want := range []int{1, 0} {
		list := r.send("GET", "/v3/console/ai/mcp/list?pageNo=1&pageSize=9", "", pageHeader+": console").body
		if got := strings.Count(list, `"stopped":true`); got != want {
			t.Errorf("got %d stopped servers, want %d: %s", got, want, list)
		}
		r.send("POST", inst+"?serviceName=G@@s&ip=127.0.0.1&port=80", "")
	}
}

func TestInstanceFilter(t *testing.T) {
	const list = "/v1/ns/catalog/instances?serviceName=s&clusterName=&pageNo=1&pageSize=1&contains="
	start(t).rows([]endpointCase{
		{"POST", inst + "?serviceName=s&ip=127.0.0.1&port=80&metadata=zone=A", "", 200, "ok"},
		{"POST", inst + "?serviceName=s&ip=127.0.0.2&port=80&metadata=zone=b", "", 200, "ok"},
		{"GET", list + "ZONE", "", 200, `…"count":2`},
		{"GET", list + "zone=a", "", 200, `…"count":1`},
		{"GET", list + "zone+.2:80", "", 200, `…"ip":"127.0.0.2"`},
		{"GET", list + "zone=a+.2:80", "", 200, `…"count":0`},
	})
}

func TestAddressesSortByNumber(t *testing.T) {
	const firstPage = "pageNo=1&pageSize=1"
	start(t).rows([]endpointCase{
		{"POST", inst + "?serviceName=s&ip=127.0.0.10&port=80", "", 200, "ok"},
		{"POST", inst + "?serviceName=s&ip=127.0.0.2&port=80", "", 200, "ok"},
		{"GET", "/v1/console/clients?ip=127.0.0.&" + firstPage, "", 200, `…"ip":"127.0.0.2"`},
		{"GET", "/v1/ns/catalog/instances?serviceName=s&clusterName=&withOverrides=true&" + firstPage, "", 200, `…"ip":"127.0.0.2"`},
	})
}
