//go:build ci || full

package api

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// recorded is a request to a real Nacos server, and its response. testdata/recorded/README says how
// they were recorded.
type recorded struct {
	Scenario string
	Step     int
	Request  string // method and target
	Headers  map[string]string
	Body     string
	Status   int
	Type     string
	Answer   string
}

func (r recorded) String() string { return fmt.Sprintf("%s %d", r.Scenario, r.Step) }

// difference is an intentional difference from Nacos, with the steps that show it, as in "beats 10
// 11, lists 3".
type difference struct {
	what, why  string
	both       string // steps that differ from both versions
	v142, v203 string // steps that differ from only that version
}

var differences = []difference{
	{what: "count of a list of services", why: "the total, as in other versions; 2.0.3 returns the page size", v203: "lists 7 10 12"},
	{what: "an unknown service", why: "not found, as in other versions; 2.0.3 returns an empty one", v203: "services 6 16 44 45 57 58 61 63"},
	{what: "negative page size", why: "returns an empty page instead of failing", both: "lists 11"},
	{what: "catalog page past the end", why: "empty; Nacos shows all, or one", both: "lists 45 46 47 49"},
	{what: "services of other recordings", why: "the recorded server already had some", v142: "accept 14", v203: "accept 17, lists 31 55"},
	{what: "names in a namespace that does not exist", why: "none; 1.4.2 has an internal error", v142: "lists 30"},
	{what: "a selector without a type or an expression", why: "treated as none; Nacos has an internal error", both: "services 21 23", v142: "lists 23"},
	{what: "a service that was created although its selector is bad", why: "follows from services 21", both: "services 27"},
	{what: "error text for invalid JSON", why: "Nactor does not echo the input", both: "beats 13 23, services 24 25 41", v142: "lists 24"},
	{what: "no serviceName", why: "400 with the reason, as in later versions; 1.4.2 has an internal error", v142: "register_bad 1, encoding 44 45 46 47, beats 10 11, update 28"},
	{what: "blank serviceName", why: "there is no service without a name", both: "services 11 47"},
	{what: "a third part in a grouped name", why: "dropped everywhere; Nacos keeps it in ids and texts", both: "register_bad 37", v142: "services 30"},
	{what: "an instance at port 0", why: "listed, as it was acknowledged; 1.4.2 loses it", v142: "register_bad 33"},
	{what: "ephemeral of a host", why: "the instance's flag; 2.0.3 returns the service's", v203: "register_bad 33, services 51"},
	{what: "characters in a URL that must be escaped", why: "they are unambiguous; Tomcat rejects them", both: "encoding 22 24 25 26 27 28 29 30"},
	{what: "names that are not UTF-8", why: "rejected: they end up in logs and keys", both: "encoding 23"},
	{what: "paths that are not normalized", why: "unknown paths; Spring's firewall has a different error text", both: "encoding 32 34 35 36 37"},
	{what: "Content-Type of text responses", why: "plain text regardless of Accept, and HTML only for Nactor's own text; Spring labels any text with the requested type", both: "accept 4 9 10 11 12", v203: "accept 15 16"},
	{what: "an Accept header that matches nothing", why: "served anyway", both: "accept 7 8"},
	{what: "OPTIONS and TRACE in the naming API", why: "unknown methods, handled like any other", both: "accept 25 27"},
	{what: "upgrade endpoints on 1.4.2", why: "served: operators compare nodes of both versions", v142: "accept 15 16 17"},
	{what: "a heartbeat without an ip", why: "rejected; Nacos registers an instance without one, and 1.4.2 accepts no new instances for that service afterwards", both: "beats 14 28", v142: "beats 20 29"},
	{what: "beat=null", why: "a light heartbeat; 2.0.3 has an internal error", v203: "beats 24"},
	{what: "lastBeat of a host", why: "heartbeats are not published to readers", v142: "update 12 20"},
	{what: "one ip:port both ephemeral and persistent", why: "listed once, or consumers would give it twice its share; which of the two is shown or edited differs", v142: "update 11 14 16"},
	{what: "ids by snowflake", why: "number#cluster#service, as in 2.5", both: "timeouts 5"},
	{what: "count of subscribers past the last page", why: "the total, as in 2.5", both: "subscribers 12"},
	{what: "PUT /health", why: "works; in 2.0.3 it does nothing", v203: "protect 7 8 9 10 12 13 14"},
	{what: "cluster for clusterName in GET /instance", why: "accepted, as by PATCH: the Python SDK sends it", both: "python_sdk 3"},
	{what: "pages of Tomcat and of the console", why: "Nactor has its own console", both: "unknown_paths 1 3 19"},
	{what: "configs and users", why: "not implemented yet", both: "unknown_paths 13 14"},
	{what: "Spring's actuator", why: "only health and prometheus, health as plain JSON", both: "unknown_paths 15 16"},
	{what: "traffic between Nacos servers", why: "rejected with the reason", both: "unknown_paths 23 24 25 26"},
	{what: "the v2 API", why: "served as in later versions", both: "unknown_paths 18"},
	{what: "the pre-1.0 API, and the CMDB", why: "not implemented", both: "unknown_paths 30", v142: "unknown_paths 27 28"},
}

// knownDifferences returns the intentional differences from a version, by step.
func knownDifferences(version string) map[string]*difference {
	known := map[string]*difference{}
	for i := range differences {
		d := &differences[i]
		steps := d.both + "," + d.v203
		if version == "1.4.2" {
			steps = d.both + "," + d.v142
		}
		for part := range strings.SplitSeq(steps, ",") {
			if f := strings.Fields(part); len(f) > 0 {
				for _, step := range f[1:] {
					known[f[0]+" "+step] = d
				}
			}
		}
	}
	return known
}

// TestRecordedResponses replays requests recorded from Nacos, in order, and compares the responses.
func TestRecordedResponses(t *testing.T) {
	for _, version := range []string{"2.0.3", "1.4.2"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			s := proctest.Start(t, t.TempDir(), "--as-version", version)
			// The recordings have persistent instances on other machines.
			if a := send(t, s.Addr, "PUT", "/nacos/v1/ns/operator/switches?entry=check&value=false", ""); a.Code != http.StatusOK {
				t.Fatalf("turn health checks off: %v", a)
			}
			known := knownDifferences(version)
			for _, r := range readRecorded(t, version) {
				got := replay(t, s.Addr, r)
				if version == "2.0.3" && r.Status == 500 && (got.Code == 400 || got.Code == 404) && got.Body == r.Answer {
					r.Status = got.Code // corrected in later versions; testdata/endpoints has the statuses
				}
				bad, d := diffRecorded(r, got), known[r.String()]
				delete(known, r.String())
				switch {
				case bad != "" && d == nil:
					t.Errorf("%v: %s %s: %s\ngot  %v\nwant %d %s", r, r.Request, r.Body, bad, got, r.Status, r.Answer)
				case bad == "" && d != nil:
					t.Errorf("%v: %s now matches Nacos: remove it from the list of differences (%s)", r, r.Request, d.what)
				}
			}
			for step, d := range known {
				t.Errorf("%s was not recorded (%s)", step, d.what)
			}
		})
	}
}

func readRecorded(t *testing.T, version string) (list []recorded) {
	t.Helper()
	f, err := os.Open("testdata/recorded/nacos-" + version + ".jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var r recorded
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		list = append(list, r)
	}
	if err := lines.Err(); err != nil || len(list) == 0 {
		t.Fatal(len(list), err)
	}
	return list
}

func replay(t *testing.T, addr string, r recorded) response {
	t.Helper()
	method, target, _ := strings.Cut(r.Request, " ")
	req, err := http.NewRequest(method, "http://"+addr+target, strings.NewReader(r.Body))
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range r.Headers {
		req.Header.Set(name, value)
	}
	resp, err := http.DefaultTransport.RoundTrip(req) // does not follow redirects
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return response{Code: resp.StatusCode, ContentType: resp.Header.Get("Content-Type"), Body: string(body)}
}

// created matches the timestamp in Spring's error page.
var created = regexp.MustCompile(`<div id='created'>[^<]*</div>`)

// diffRecorded describes how a response differs from the recorded one, or returns "". It ignores
// the order of fields and lists, which in Nacos comes from hash maps.
func diffRecorded(r recorded, got response) string {
	r.Answer, got.Body = created.ReplaceAllString(r.Answer, ""), created.ReplaceAllString(got.Body, "")
	want, isJSON := decode(r.Answer)
	have, gotJSON := decode(got.Body)
	switch {
	case got.Code != r.Status:
		return "another status"
	case got.ContentType != r.Type:
		return "type " + got.ContentType + ", want " + r.Type
	case isJSON && gotJSON:
		return diffJSON(normalize(want), normalize(have))
	case got.Body != r.Answer:
		return "another text"
	}
	return ""
}

// normalize removes server-specific values from a response and sorts its lists.
func normalize(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, x := range v {
			if name == "namespaceDesc" && x == nil { // added in Nacos 2.1
				delete(v, name)
			} else if volatileFields[name] || name == "checksum" {
				v[name] = nil
			} else {
				v[name] = normalize(x)
			}
		}
	case []any:
		for i := range v {
			v[i] = normalize(v[i])
		}
		slices.SortFunc(v, func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return v
}
