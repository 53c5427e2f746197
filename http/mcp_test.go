package http

import (
	"bytes"
	"encoding/json"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/authtest"
)

const mcpPath = "/v3/admin/ai/mcp"

// seedMCP creates the server that the examples of an MCP route refer to.
func (r *rig) seedMCP(path string, headers ...string) {
	if strings.Contains(path, "/ai/mcp") {
		r.send(post, mcpPath+"?serverSpecification="+url.QueryEscape(`{"name":"files","protocol":"stdio","version":"1"}`), "", headers...)
	}
}

var releaseDate = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}Z`)

// The recording has the responses of Nacos 3.0.3, and the configs that it stored.
func TestRecordedMCP(t *testing.T) {
	differs := map[string]string{
		"stored: local, mcp-server-versions": "a disabled server is listed as disabled, as in later versions",
		"list: all":                          "the same",
	}
	file, err := os.ReadFile("testdata/recorded/mcp-3.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	r := handlerRig(t)
	for line := range bytes.Lines(file) {
		var q struct {
			recordedV3
			Form string
		}
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		method, target, _ := strings.Cut(q.Request, " ")
		got := r.send(method, target, q.Form)
		expectKeys(t, q.Case, got, q.Status, q.Body)
		q.Body, got.body = comparableMCP(q.Body), comparableMCP(got.body)
		if diff, why := q.diff(got), differs[q.Case]; (diff == "") != (why == "") {
			t.Errorf("%q: %s (%s)\ngot  %d %s\nwant %d %s", q.Case, diff, why, got.code, got.body, q.Status, q.Body)
		}
	}
}

// comparableMCP removes the dates from a response, and reduces a config to its content and the
// attributes by which Nacos finds it.
func comparableMCP(body string) string {
	body = releaseDate.ReplaceAllString(body, "date")
	var config struct {
		Data struct{ Content, Type, AppName, ConfigTags string }
	}
	if json.Unmarshal([]byte(body), &config) != nil || config.Data.Content == "" {
		return body
	}
	c := config.Data
	return `{"attributes":"` + c.Type + " " + c.AppName + " " + c.ConfigTags + `","content":` + c.Content + "}"
}

func TestMCPRoutesAuthorizeTheServer(t *testing.T) {
	r, token := authRig(t, func(c *access.Config) {
		c.Store = authtest.New(t, auth.FirstAdmin{User: authtest.User(t, "root", "secret1")}, auth.CreateUser{User: authtest.User(t, "ann", "secret2")},
			auth.AddRole{Role: auth.Role{Name: "R", User: "ann"}},
			auth.AddPermission{Permission: auth.Permission{Role: "R", Resource: "public:DEFAULT_GROUP:ai/maps", Action: "rw"}})
	})
	inMenu := func() bool {
		return strings.Contains(r.send(get, "/v1/console/access", "", "Authorization: Bearer "+token("ann")).body, `"mcp":true`)
	}
	before := inMenu()
	r.seedMCP(mcpPath, "Authorization: Bearer "+token("root"))
	if before || !inMenu() {
		t.Error("the console's menu does not follow the first server")
	}
	spec := func(name string) string {
		return "serverSpecification=" + url.QueryEscape(`{"name":"`+name+`","protocol":"stdio","version":"1"}`)
	}
	for _, tt := range []struct {
		method, target string
		status         int
		want           string
	}{
		{post, "?" + spec("maps"), 200, ""},
		{get, "?mcpName=maps", 200, `"toolSpec":null`},
		{get, "/list", 200, `"totalCount":1`},
		{get, "/list?namespaceId=dev", 403, ""},
		{put, "?mcpName=maps&" + spec("files"), 403, ""},
		{deleteAny, "?mcpName=files", 403, ""},
		{deleteAny, "?mcpName=maps", 200, ""},
	} {
		if a := r.send(tt.method, mcpPath+tt.target, "", "Authorization: Bearer "+token("ann")); a.code != tt.status || !strings.Contains(a.body, tt.want) {
			t.Errorf("%s %s: %v", tt.method, tt.target, a)
		}
	}
}
