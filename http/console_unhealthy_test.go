package http

import (
	"encoding/json"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access/accesstest"
)

// Services without a healthy instance come first, then those with unhealthy ones.
func TestUnhealthyServices(t *testing.T) {
	r := start(t)
	for _, instance := range []string{"fine&ip=1.1.1.1&healthy=true", "half&ip=1.1.1.1&healthy=true", "half&ip=1.1.1.2&healthy=false", "dead&ip=1.1.1.1&healthy=false"} {
		if a := r.send("POST", "/v1/ns/instance?port=80&ephemeral=false&serviceName="+instance, ""); a.code != 200 {
			t.Fatal(a)
		}
	}
	if a := r.send("POST", "/v1/ns/service?serviceName=empty", ""); a.code != 200 {
		t.Fatal(a)
	}
	const want = `{"serviceCount":2,"withoutHealthyCount":1,"unhealthyInstanceCount":2,"services":[` +
		`{"namespaceId":"public","groupName":"DEFAULT_GROUP","name":"dead","ipCount":1,"healthyInstanceCount":0,"offlineInstanceCount":0,"availableInstanceCount":0,"protected":false},` +
		`{"namespaceId":"public","groupName":"DEFAULT_GROUP","name":"half","ipCount":2,"healthyInstanceCount":1,"offlineInstanceCount":0,"availableInstanceCount":1,"protected":false}],"savesChanges":true,`
	if a := r.send("GET", "/v1/console/troubles", ""); !strings.Contains(a.body, want) {
		t.Errorf("%v, want %s", a, want)
	}
	for query, want := range map[string]string{"worstFirst=true": "dead half fine empty", "health=unhealthy": "dead half", "health=none": "dead", "hasIpCount=true&worstFirst=true": "dead half fine"} {
		var list struct{ ServiceList []struct{ Name string } }
		a := r.send("GET", "/v1/ns/catalog/services?pageNo=1&pageSize=9&"+query, "")
		if err := json.Unmarshal([]byte(a.body), &list); err != nil {
			t.Fatal(a)
		}
		got := ""
		for _, s := range list.ServiceList {
			got += " " + s.Name
		}
		if got != " "+want {
			t.Errorf("%s: services%s, want %s", query, got, want)
		}
	}
	if a := r.send("GET", "/v1/ns/catalog/instances?pageNo=1&pageSize=9&serviceName=half&clusterName=&health=unhealthy", ""); !strings.Contains(a.body, `"ip":"1.1.1.2"`) || !strings.Contains(a.body, `"count":1}`) {
		t.Errorf("the unhealthy instances of all clusters: %v", a)
	}
	if a := r.send("GET", "/v1/ns/catalog/services?pageNo=1&pageSize=9&health=bad", ""); a.code != 400 {
		t.Errorf("invalid health filter: %v", a)
	}
}

// Each list that calls an instance healthy also says if nothing checks it.
func TestUncheckedInstancesAreCounted(t *testing.T) {
	r := start(t)
	r.send("POST", inst+"?serviceName=s&ip=127.0.0.5&port=80&ephemeral=false", "")
	r.send("POST", inst+"?serviceName=s&ip=127.0.0.6&port=80&ephemeral=true", "")
	r.rows([]endpointCase{
		{"GET", "/v1/console/troubles", "", 200, `…"uncheckedInstanceCount":1`},
		{"GET", "/v1/ns/catalog/health/services", "", 200, `…"uncheckedInstanceCount":1`},
		{"GET", "/v1/console/client?ip=127.0.0.5", "", 200, `…"enabled":true,"unchecked":true}`},
		{"GET", "/v1/console/client?ip=127.0.0.6", "", 200, `…"enabled":true}`},
		{"PUT", "/v1/ns/operator/switches?entry=check&value=false", "", 200, "ok"},
		{"GET", "/v1/ns/catalog/health/services", "", 200, `…"uncheckedInstanceCount":2`},
		{"GET", "/v1/ns/catalog/health/service?serviceName=s", "", 200, `…"ephemeral":true,"reason":"switched-off"`},
	})
}

// Clients send nothing to an instance that is offline or has no weight, however healthy it is.
func TestUnavailableService(t *testing.T) {
	r := handlerRig(t)
	r.send("POST", inst+"?serviceName=s&ip=127.0.0.5&port=80&enabled=false", "")
	r.send("POST", inst+"?serviceName=s&ip=127.0.0.6&port=80&weight=0", "")
	r.rows([]endpointCase{
		{"GET", "/v1/console/troubles", "", 200, `…"withoutHealthyCount":1`},
		{"GET", "/v1/ns/catalog/health/services?health=none", "", 200, `…"healthyInstanceCount":2,"offlineInstanceCount":1,"availableInstanceCount":0`},
	})
}

// Unhealthy services are filtered by permission, and administrators can list denied requests.
func TestUnhealthyServicesNeedPermission(t *testing.T) {
	r, token := authRig(t, nil)
	as := func(user string) string { return "Authorization: Bearer " + token(user) }
	if a := r.send("POST", "/v1/ns/instance?port=80&ephemeral=false&serviceName=dead&ip=1.1.1.1&healthy=false", "", as(accesstest.Writer)); a.code != 200 {
		t.Fatal(a)
	}
	for user, want := range map[string]string{accesstest.Plain: `"serviceCount":0,"withoutHealthyCount":0,"unhealthyInstanceCount":0,"services":[]`, accesstest.Reader: `"name":"dead"`} {
		if a := r.send("GET", "/v1/console/troubles", "", as(user)); !strings.Contains(a.body, want) {
			t.Errorf("%s got %v", user, a)
		}
	}
	for range 2 {
		r.send("GET", "/v1/ns/instance/list?serviceName=dead", "", as(accesstest.Plain))
	}
	a := r.send("GET", "/v1/auth/refusals", "", as(accesstest.Admin))
	if want := `"username":"plain","address":"127.0.0.1","request":"GET /nacos/v1/ns/instance/list","reason":"` + auth.ErrNotAllowed.Error() + `","count":2`; !strings.Contains(a.body, want) {
		t.Errorf("%v, want %s", a, want)
	}
}
