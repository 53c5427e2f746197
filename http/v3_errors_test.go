package http

import (
	"encoding/json"
	"strings"
	"testing"
)

// fault is an error response of the v2 or v3 API.
type fault struct {
	Code    int
	Message string
	Data    any
}

func faultOf(a response) (f fault, details string) {
	_ = json.Unmarshal([]byte(a.body), &f) // another body has code 0, which no test expects
	details, _ = f.Data.(string)
	return f, details
}

// The statuses and codes are from the controllers and forms of Nacos 3.3.2. The v2 API keeps its own.
func TestV3ErrorCodes(t *testing.T) {
	const (
		admin, config = "/v3/admin", "/v3/admin/cs/config"
		key           = "?dataId=a&groupName=G"
	)
	r := handlerRig(t)
	for _, tt := range []struct {
		method, target, body string
		status, code         int
		details              string
	}{
		{get, "/v3/client/cs/config?dataId=a", "", 400, 10000, "Required parameter 'groupName'"},
		{get, config + "?dataId=&groupName=G", "", 400, 10000, "'dataId'"},
		{deleteAny, config + "?dataId=a&groupName=+", "", 400, 10000, "'groupName'"},
		{post, config + key + "&content=+", "", 400, 10000, "'content'"},
		{get, admin + "/ns/service?serviceName=", "", 400, 10000, "'serviceName'"},
		{post, admin + "/ns/instance?serviceName=+&ip=127.0.0.9&port=80", "", 400, 10000, "'serviceName'"},
		{get, admin + "/cs/capacity", "", 400, 10000, "groupName or namespaceId"},
		{post, admin + "/cs/capacity?groupName=G", "", 400, 10000, "quota, maxSize"},
		{post, admin + "/core/ops/raft", `{}`, 400, 10000, "Raft command is"},
		{post, admin + "/core/ops/raft", `{"command":"transferLeader"}`, 400, 10000, "Raft command value"},
		{put, admin + "/core/ops/log", `{}`, 400, 10000, "Log name"},
		{put, admin + "/core/ops/log", `{"logName":"core"}`, 400, 10000, "Log level"},

		{post, admin + "/core/ops/raft", `{`, 400, 10000, "transferLeader"},
		{put, admin + "/core/ops/log", `{`, 400, 10000, "the body must"},
		{post, config + "/clone?namespaceId=public", `{`, 400, 10000, "the body must"},

		{get, config + key + "&namespaceId=a+b", "", 400, 20002, "invalid namespaceId"},
		{get, admin + "/cs/capacity?namespaceId=public", "", 400, 20002, "public namespace"},
		{post, "/v3/console/core/namespace?customNamespaceId=a+b&namespaceName=n", "", 400, 20002, "namespace ID"},
		{post, admin + "/core/namespace?namespaceId=a+b&namespaceName=n", "", 400, 22000, "namespace ID"},

		{get, config + key, "", 404, 20004, "Config not exist"},
		{get, config + "/beta" + key, "", 404, 20004, "not in beta"},
		{get, config + "/gray" + key + "&grayName=beta", "", 404, 20004, "gray version not found"},
		{put, admin + "/ns/ops/switches?entry=distroThreshold&value=0", "", 500, 30000, "distroThreshold"},
		{put, admin + "/ns/ops/switches?entry=distroThreshold&value=", "", 400, 10000, "'value'"},
		{post, admin + "/core/ops/raft", `{"command":"doSnapshot","value":"x"}`, 501, 30000, "not supported"},

		{get, "/v2/cs/config?dataId=a", "", 400, 10000, "required parameter 'group' is missing"},
		{get, "/v2/cs/config?dataId=&group=G", "", 400, 20002, "invalid dataId"},
		{get, "/v2/cs/config?dataId=a&group=G&namespaceId=a+b", "", 400, 20002, "invalid tenant"},
		{get, "/v2/ns/service?serviceName=", "", 400, 20002, "illegal"},
		{put, "/v2/core/ops/log", `{}`, 400, 20002, "logLevel"},
		{put, "/v2/core/ops/log", `{`, 400, 20002, "the body must"},
		{put, "/v2/ns/operator/switches?entry=distroThreshold&value=0", "", 400, 20002, "distroThreshold"},
	} {
		a := r.send(tt.method, tt.target, tt.body, "Content-Type: application/json")
		if f, details := faultOf(a); a.code != tt.status || f.Code != tt.code || !strings.Contains(details, tt.details) {
			t.Errorf("%s %s %s: %v, want %d with code %d and %q", tt.method, tt.target, tt.body, a, tt.status, tt.code, tt.details)
		}
	}
}

// Nacos rejects these, but programs that were written for Nactor may send them.
func TestV3AcceptsMoreThanNacos(t *testing.T) {
	r := handlerRig(t)
	for _, tt := range []struct{ method, target, body string }{
		{put, "/v3/admin/core/ops/log", `{"logLevel":"INFO"}`},
		{put, "/v3/admin/ns/ops/switches?entry=overriddenServerStatus&value=", ""},
		{get, "/v3/admin/cs/history/list?dataId=&groupName=", ""},
		{get, "/v3/admin/cs/capacity?groupName=", ""},
	} {
		if a := r.send(tt.method, tt.target, tt.body, "Content-Type: application/json"); !strings.HasPrefix(a.body, envelope) {
			t.Errorf("%s %s: %v", tt.method, tt.target, a)
		}
	}
}

func TestV3ImportAndCloneErrors(t *testing.T) {
	const config, form = "/v3/admin/cs/config", "Content-Type: multipart/form-data; boundary=b"
	const noZip = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\ntext\r\n--b--\r\n"
	r := handlerRig(t)
	r.publish(t, "dataId=a&group=G&content=x")
	var source struct{ Data struct{ ID string } }
	if err := json.Unmarshal([]byte(r.send(get, config+"?dataId=a&groupName=G", "").body), &source); err != nil {
		t.Fatal(err)
	}
	const clone = config + "/clone?namespaceId=public"
	for _, tt := range []struct {
		got          response
		status, code int
		message      string
	}{
		{r.send(post, config+"/import", ""), 200, 100005, "Imported file data is empty"},
		{r.send(post, config+"/import", noZip, form), 200, 100002, "Imported metadata is invalid"},
		{r.send(post, configsPath+"?import=true", noZip, form), 200, 100005, importMessages[codeEmptyImport]},
		{r.send(post, clone, "[]"), 200, 100006, "No configuration selected"},
		{r.send(post, clone, `[{"configId":`+source.Data.ID+`,"targetDataId":"a b"}]`), 400, 20002, "parameter validate error"},
	} {
		if f, _ := faultOf(tt.got); tt.got.code != tt.status || f.Code != tt.code || f.Message != tt.message {
			t.Errorf("got %v, want %d with code %d and %q", tt.got, tt.status, tt.code, tt.message)
		}
	}
}

// Nacos 3.3 has the reason in data, and Nacos 3.0 in message. The JDK's client prefers HTML.
func TestV3DenialHasItsCode(t *testing.T) {
	r, _ := authRig(t, nil)
	for _, header := range []string{"Accept: text/html", "Authorization: Bearer wrong"} {
		a := r.send(get, "/v3/admin/cs/config/list", "", header)
		if f, reason := faultOf(a); a.code != 403 || f.Code != 10001 || reason == "" || f.Message != reason {
			t.Errorf("%s: %v", header, a)
		}
	}
	if a := r.send(get, "/v2/cs/config?dataId=a&group=G", ""); a.code != 403 || strings.Contains(a.body, `"code"`) {
		t.Errorf("v2: %v", a)
	}
}
