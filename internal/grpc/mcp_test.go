package grpc

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// The responses must be those of Nacos 3.0.3, except for dates and the texts of errors.
func TestRecordedMCP(t *testing.T) {
	differs := map[string]string{
		"query: unknown version": "the expected response type: after an ErrorResponse, the Java SDK reconnects",
		"register: local":        "404; Nacos has an internal error",
	}
	file, err := os.ReadFile("testdata/mcp-3.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	// Nacos leaves out null, even in the schemas of tools.
	ignored := regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}Z|,"\w+":null`)
	normalize := func(response []byte) (fields map[string]any) {
		if err := json.Unmarshal(ignored.ReplaceAll(response, nil), &fields); err != nil {
			t.Fatal(err)
		}
		delete(fields, "message")
		return fields
	}
	p := newRig(t, nil).dial()
	p.setup()
	for line := range bytes.Lines(file) {
		var q struct {
			Case, Type, ResponseType string
			Request, Response        json.RawMessage
		}
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		kind, body := p.call(q.Type, string(q.Request))
		same := kind == q.ResponseType && reflect.DeepEqual(normalize([]byte(body)), normalize(q.Response))
		if why := differs[q.Case]; same != (why == "") || !same && !strings.Contains(body, `"errorCode":404`) {
			t.Errorf("%s (%s):\ngot  %s %s\nwant %s %s", q.Case, why, kind, body, q.ResponseType, q.Response)
		}
	}
}

// mcpRelease returns the members of a request that releases a version of the server m.
func mcpRelease(version string) string {
	return `"serverSpecification":{"name":"m","versionDetail":{"version":"` + version + `"}}`
}

const mcpEndpoint = `"mcpName":"m","address":"127.0.0.6","port":81,"type":`

// SDKs deregister without a version. Nacos then looks only at the last one.
func TestMCPEndpointOfAnEarlierVersionIsDeregistered(t *testing.T) {
	p := newRig(t, nil).dial()
	p.setup()
	for _, step := range [][3]string{
		{typeMCPRelease, mcpRelease("1"), `"success":true`},
		{typeMCPEndpoint, mcpEndpoint + `"registerEndpoint"`, `"success":true`},
		{typeMCPRelease, mcpRelease("2"), `"success":true`},
		{typeMCPQuery, `"mcpName":"m","version":"1"`, `"port":81`},
		{typeMCPEndpoint, mcpEndpoint + `"deregisterEndpoint"`, `"success":true`},
		{typeMCPQuery, `"mcpName":"m","version":"1"`, `"backendEndpoints":[]`},
	} {
		if _, body := p.call(step[0], "{"+step[1]+"}"); !strings.Contains(body, step[2]) {
			t.Fatalf("%s: %s", step, body)
		}
	}
}
