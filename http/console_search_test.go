package http

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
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
		"cArT":         "prod/Cart public/a-cart public/b-cart dev/CART.yaml false",
		"cart&limit=3": "prod/Cart public/a-cart public/b-cart dev/CART.yaml false",
		"cart&limit=1": "prod/Cart dev/CART.yaml true",
		"+0.0.1+":      "prod/Cart127.0.0.1:80 public/a-cart127.0.0.10:80 false",
		"1]:80":        "public/b-cart[::1]:80 false",
		"c*t":          "false",
	} {
		var resp struct {
			Data struct {
				Results []searchResult
				More    bool
			}
		}
		a := r.send("GET", "/v1/console/search?text="+query, "")
		if err := json.Unmarshal([]byte(a.body), &resp); err != nil {
			t.Fatal(a, err)
		}
		found := mapSlice(resp.Data.Results, func(f searchResult) string { return f.Namespace + "/" + f.Name + f.Address })
		if got := strings.Join(append(found, fmt.Sprint(resp.Data.More)), " "); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	if len(r.commands) != commands {
		t.Errorf("a search sent commands: %v", r.commands[commands:])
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
