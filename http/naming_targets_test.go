package http

import (
	"encoding/base64"
	"encoding/json/v2"
	"reflect"
	"strings"
	"testing"
)

// Any metadata yields labels that Prometheus accepts, and none replaces the labels that name the service.
func TestTargets(t *testing.T) {
	r := handlerRig(t)
	r.send("POST", inst, `serviceName=s&groupName=G&namespaceId=dev&ip=::1&port=80&healthy=false&`+
		`metadata={"app.name":"x","app-name":"y","1st":"é","a/b c":"","ключ":"k","__meta.nacos.service":"other"}`)
	want := []target{{[]string{"[::1]:80"}, map[string]string{
		"_1st": "é", "____": "k", "a_b_c": "", "app_name": "x", "__meta_clusterName": "DEFAULT", "__meta_nacos_namespace": "dev",
		"__meta_nacos_group": "G", "__meta_nacos_service": "s", "__meta_nacos_healthy": "false", "__meta_nacos_enabled": "true",
	}}}
	var got []target
	a := r.send("GET", "/prometheus", "")
	if err := json.Unmarshal([]byte(a.body), &got); err != nil || !reflect.DeepEqual(got, want) || a.ct != jsonText {
		t.Errorf("%s %v %v", a.ct, a, err)
	}
}

// A caller who may read nothing gets 403 rather than an empty list, on which Prometheus would drop
// its targets.
func TestTargetPermissions(t *testing.T) {
	r, _ := authRigV2(t)
	ann := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:secret2"))
	nacos := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("nacos:secret1"))
	for _, ns := range []string{"public", "dev"} {
		if a := r.send("POST", "/v2/ns/instance?serviceName=s&ip=127.0.0.1&port=80&username=nacos&password=secret1&namespaceId="+ns, ""); a.code != 200 {
			t.Fatal(a)
		}
	}
	for _, tt := range []struct {
		who, path     string
		code, targets int
	}{
		{ann, "", 200, 1},
		{nacos, "", 200, 2},
		{ann, "/namespaceId/dev/service/s", 200, 1},
		{ann, "/namespaceId/public", 403, 0},
		{ann, "/namespaceId/nowhere", 200, 0},
	} {
		a := r.send("GET", targetsPath+tt.path, "", tt.who)
		leaked := tt.who == ann && strings.Contains(a.body, `"public"`)
		if a.code != tt.code || strings.Count(a.body, `"targets"`) != tt.targets || leaked {
			t.Errorf("%s: %v, want %d with %d targets", tt.path, a, tt.code, tt.targets)
		}
	}
	if a := r.send("GET", "/v2/ns/service/list", "", nacos); a.code != 403 {
		t.Errorf("Basic auth was accepted outside the Prometheus routes: %v", a)
	}
}
