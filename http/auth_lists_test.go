package http

import (
	"net/url"
	"strings"
	"testing"

	"nactor/internal/auth/access/accesstest"
)

// A user with permissions on a part of a namespace sees that part in every list, and no totals of the rest.
func TestListsAreFiltered(t *testing.T) {
	r, token := authRig(t, nil)
	admin := "Authorization: Bearer " + token(accesstest.Admin)
	must := func(method, path string) {
		t.Helper()
		if a := r.send(method, path, "", admin); a.code != 200 {
			t.Fatalf("%s %s: %v", method, path, a)
		}
	}
	must("POST", "/v1/auth/accounts?username=shop&password=secret&permissions="+url.QueryEscape(
		`[{"resource":":SHOP:*/mine*","action":"r"},{"resource":"svc:*:naming/*","action":"r"},{"resource":"out:*:*","action":"w"},
		{"resource":"all:*:*","action":"r"},{"resource":":WHOLE:config/*","action":"r"}]`))
	for _, k := range [][2]string{{"SHOP", "mine"}, {"SHOP", "hidden"}, {"OTHER", "hidden"}} {
		r.publish(t, "content=x&group="+k[0]+"&dataId="+k[1], admin)
		must("POST", "/v1/ns/instance?ip=127.0.0.1&port=80&groupName="+k[0]+"&serviceName="+k[1])
	}
	r.publish(t, "content=x&group=SHOP&dataId=mine&tenant=hidden", admin)
	must("POST", "/v1/ns/instance?ip=127.0.0.1&port=80&groupName=SHOP&serviceName=mine&namespaceId=hidden")
	const page, search, denied = "&pageNo=1&pageSize=9", "/v1/cs/configs?search=blur&dataId=&group=", "authorization failed!"
	for path, want := range map[string]string{
		search + page:                                        `"totalCount":1`,
		"/v1/cs/configs?export=true&ids=":                    "SHOP/mine",
		"/v1/cs/history/deleted?tenant=":                     `"totalCount":0`,
		"/v2/cs/history/configs?namespaceId=":                "mine",
		"/v3/admin/cs/config/list?dataId=&groupName=" + page: "mine",
		"/v1/ns/catalog/health/services?" + page:             `"count":1`,
		"/v1/ns/catalog/services?" + page:                    "mine",
		"/v1/ns/service/names":                               "mine",
		"/v1/ns/service/list?groupName=SHOP" + page:          `"count":1`,
		"/v2/ns/service/list?groupName=SHOP":                 `"count":1`,
		"/v3/admin/ns/service/list?" + page:                  "mine",
		"/v1/console/namespaces":                             `"configCount":1`,
		"/v1/console/namespaces/usage":                       `"data":[{"namespace":"","serviceCount":1,"configCount":1}]`,
		"/v1/console/figures":                                `"services":1,"instances":1,"configurations":1,`,
		"/v1/console/figures/cluster":                        `"services":1,"instances":1,"configurations":1,`,
		"/v1/console/search?text=i&limit=1":                  `"more":false,"results":[{"kind":"service","namespace":"public","group":"SHOP","name":"mine"},{"kind":"config"`,
		"/v1/console/search?text=127&limit=1":                `"more":false,"results":[{"kind":"instance","namespace":"public","group":"SHOP","name":"mine"`,
		"/v2/console/namespace/list":                         `"configCount":1`,

		search + "OTHER" + page:                                   denied,
		search + page + "&tenant=svc":                             denied,
		search + page + "&tenant=out":                             denied,
		"/v1/ns/service/list?groupName=OTHER" + page:              denied,
		"/v1/ns/catalog/services?namespaceId=dev" + page:          denied,
		"/v1/cs/history?search=accurate&group=SHOP&dataId=hidden": denied,

		"/v1/cs/capacity?tenant=all":            `"usage":0`,
		"/v1/cs/capacity?group=WHOLE":           `"usage":0`,
		"/v1/cs/capacity?group=SHOP":            denied,
		"/v1/cs/capacity?group=SHOP&tenant=all": denied,
		"/v1/cs/capacity?group=":                denied,
		"/v3/admin/cs/capacity?namespaceId=svc": denied,
	} {
		a := r.send("GET", path, "", "Authorization: Bearer "+token("shop"))
		if !strings.Contains(a.body, want) || strings.Contains(a.body, "hidden") {
			t.Errorf("%s: %v, want %s", path, a, want)
		}
	}
}
