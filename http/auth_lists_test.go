package http

import (
	"fmt"
	"iter"
	"math"
	"net/url"
	"runtime"
	"strings"
	"testing"

	"nactor/internal/auth/access/accesstest"
	"nactor/internal/naming"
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
	must("POST", "/v1/ns/instance?ip=127.0.0.2&port=80&serviceName=writable&namespaceId=out")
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
		"/v1/console/clients":                                `"count":1,"clients":[{"ip":"127.0.0.1","registered":1,`,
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

		"/v1/cs/capacity?tenant=all":             `"usage":0`,
		"/v1/cs/capacity?group=WHOLE":            `"usage":0`,
		"/v1/cs/capacity?group=SHOP":             denied,
		"/v1/cs/capacity?group=SHOP&tenant=all":  `"tenant":"all"`,
		"/v1/cs/capacity?group=WHOLE&tenant=svc": denied,
		"/v1/cs/capacity?group=":                 denied,
		"/v3/admin/cs/capacity?namespaceId=svc":  denied,
	} {
		a := r.send("GET", path, "", "Authorization: Bearer "+token("shop"))
		if !strings.Contains(a.body, want) || strings.Contains(a.body, "hidden") {
			t.Errorf("%s: %v, want %s", path, a, want)
		}
	}
}

// scanCounter counts the calls that visit every service of a namespace.
type scanCounter struct {
	naming.Reader
	scans int
}

func (c *scanCounter) Services(namespace string) iter.Seq[naming.Key] {
	c.scans++
	return c.Reader.Services(namespace)
}

// A user who may read all the services that a list covers, or none of them, uses the same indexes as
// an administrator.
func TestWholePermissionsUseIndexes(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	reader := &scanCounter{}
	r := handlerRig(t, func(c *Config) { c.Access, reader.Reader, c.Reader = control, c.Reader, reader })
	admin := "Authorization: Bearer " + token(accesstest.Admin)
	for _, namespace := range []string{"dev", "prod"} {
		r.send("POST", inst+"?serviceName=s&ip=127.0.0.1&port=80&namespaceId="+namespace, "", admin)
	}
	for i, tt := range []struct{ resource, path, want string }{
		{"dev:*:*", "/v1/ns/catalog/services?namespaceId=dev&pageNo=1&pageSize=9", `"count":1`},
		{"dev:*:*", "/v1/console/namespaces/usage", `"data":[{"namespace":"dev","serviceCount":1,"configCount":0}]`},
		{"*:*:naming/*", "/v1/console/clients", `"ip":"127.0.0.1","registered":2`},
	} {
		user := fmt.Sprint("user", i)
		createReader(r, admin, user, tt.resource)
		reader.scans = 0
		r.send("GET", tt.path, "", admin)
		ofAdmin := reader.scans // the rig's indexes scan
		reader.scans = 0
		if a := r.send("GET", tt.path, "", "Authorization: Bearer "+token(user)); !strings.Contains(a.body, tt.want) || reader.scans > ofAdmin {
			t.Errorf("%s with %s: %v after %d scans, want %s after %d", tt.path, tt.resource, a, reader.scans, tt.want, ofAdmin)
		}
	}
}

// A user who may read a whole group gets a page of that group without a copy of all its configs.
func TestConfigPageOfAReadableGroup(t *testing.T) {
	r, token := authRig(t, nil)
	admin := "Authorization: Bearer " + token(accesstest.Admin)
	createReader(r, admin, "shop", ":SHOP:*")
	shop, published := "Authorization: Bearer "+token("shop"), 0
	allocated := func(total int) uint64 {
		for ; published < total; published++ {
			r.publish(t, fmt.Sprint("content=x&group=SHOP&dataId=", published), admin)
		}
		least := uint64(math.MaxUint64)
		for range 10 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			a := r.send("GET", "/v1/cs/configs?search=blur&dataId=&group=SHOP&pageNo=1&pageSize=1", "", shop)
			runtime.ReadMemStats(&after)
			if !strings.Contains(a.body, fmt.Sprintf(`"totalCount":%d,`, total)) {
				t.Fatalf("got %v, want a total of %d", a, total)
			}
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
	}
	if few, many := allocated(100), allocated(1000); many > 2*few {
		t.Errorf("a page allocates %d bytes among 100 configs, and %d among 1,000", few, many)
	}
}

// createReader creates a user who may read a resource.
func createReader(r *rig, admin, user, resource string) {
	r.t.Helper()
	permissions := url.QueryEscape(`[{"resource":"` + resource + `","action":"r"}]`)
	if a := r.send("POST", "/v1/auth/accounts?password=secret&username="+user+"&permissions="+permissions, "", admin); a.code != 200 {
		r.t.Fatalf("create %s: %v", user, a)
	}
}
