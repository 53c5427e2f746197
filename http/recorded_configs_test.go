package http

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// configDifferences lists the requests whose responses deliberately differ from Nacos 2.0.3's, by
// reason.
var configDifferences = map[string][]string{
	"public is the public namespace, whatever it is called":              {"get-tenant-public-published-there", "show-all-tenant-public-published-there"},
	"an update keeps what it does not say":                               {"show-all-after-plain-update", "show-all-after-empty-tags", "exportV2-selected"},
	"a name has no blanks around it":                                     {"publish-name-datatrim", "get-name-trim"},
	"Accept is passed over":                                              {"publish-accept-text-only"},
	"lists are in the order of names":                                    {"search-accurate", "search-accurate-console"},
	"a configuration with two of the tags is listed once":                {"search-accurate-tags"},
	"lists tell the type":                                                {"search-blur", "search-blur-star", "beta-query"},
	"a beta release can be given to other addresses":                     {"beta-query-after-republish", "beta-get-after-full-publish"},
	"what is not there has no type":                                      {"beta-only-get-other", "tag-get-unknown-param", "tag-get-after-delete"},
	"who does not wait is told what has changed, whatever its version":   {"listen-short-poll-new-client"},
	"toml is a type, as since Nacos 2.3":                                 {"get-type-toml"},
	"an import says why it leaves a file out, and takes the others":      {"import-v1", "import-v1-again-abort", "import-bad-name"},
	"who has gone is no listener":                                        {"listeners-of-config", "listeners-of-ip", "listeners-of-ip-all"},
	"a publication that changes nothing leaves no trace in the history":  {"history-list"},
	"an entry is looked for in the history of the configuration":         {"history-detail-wrong-group"},
	"words about what is wrong with a parameter":                         {"export-without-ids", "import-bad-policy", "import-no-file"},
	"capacities work; with Derby they fail":                              {"capacity-group", "capacity-set-none", "capacity-set"},
	"there is no address server":                                         {"health"},
	"traffic between Nacos's servers":                                    {"comm-configWatchers", "comm-watcherConfigs", "ops-localCache", "metrics-current", "metrics-cluster"},
	"log levels are set elsewhere":                                       {"ops-log"},
	"no request brings SQL along":                                        {"ops-derby", "ops-derby-group-capacity", "ops-derby-history", "ops-derby-tags", "ops-derby-bad-sql", "ops-derby-write"},
	"there are no aggregated configurations":                             {"aggr-single-publish-refused"},
	"a method that a path does not take is 405":                          {"method-put"},
	"the state tells what the server is for, and whether there is login": {"server-state"},
}

// notReplayed lists requests that other tests cover.
var notReplayed = map[string]string{
	"listen-hold-until-timeout":       "takes 10 s",
	"publish-form-body-2097152-bytes": "TestLargestConfig",
	"publish-form-body-2097153-bytes": "TestLargestConfig",
	"import-file-over-1MiB":           "a file may be larger; package configs has what may not",
}

// recordedConfig is a request to a real Nacos 2.0.3, with its response.
type recordedConfig struct {
	Name, Method, Path, RequestBody, RequestBodyBase64 string
	RequestHeaders                                     map[string]string
	Status                                             int
	Headers                                            map[string]string
	Body                                               string
	ZipEntries                                         map[string]string
}

// The recorded requests are replayed in order and must get the same responses.
func TestRecordedConfigs(t *testing.T) {
	file, err := os.ReadFile("testdata/recorded/config-2.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	differs := map[string]string{}
	for why, names := range configDifferences {
		for _, name := range names {
			differs[name] = why
		}
	}
	r := start(t)
	ids := map[string]string{} // of the recorded server, and ours
	played := 0
	for line := range bytes.Lines(file) {
		var q recordedConfig
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		if notReplayed[q.Name] != "" {
			continue
		}
		played++
		got := r.play(t, q, ids)
		why := differs[q.Name]
		bad := q.diff(t, got, ids)
		if (bad == "") != (why == "") {
			t.Errorf("%s: %s %s %.200s\n%s (%s)\ngot  %d %s %.1500s\nwant %d %s %.1500s%v", q.Name, q.Method, q.Path, q.RequestBody, bad, why, got.code, got.ct, got.body, q.Status, q.Headers["Content-Type"], q.Body, q.ZipEntries)
		}
	}
	if played < 190 {
		t.Errorf("only %d requests", played)
	}
}

var namedID = regexp.MustCompile(`(\bn?ids?=|"cfgId": "?)(\d+)`)

func (r *rig) play(t *testing.T, q recordedConfig, ids map[string]string) response {
	body := q.RequestBody
	if q.RequestBodyBase64 != "" {
		b, err := base64.StdEncoding.DecodeString(q.RequestBodyBase64)
		if err != nil {
			t.Fatal(err)
		}
		body = string(b)
	}
	ours := func(s string) string {
		m := namedID.FindStringSubmatch(s)
		if own := ids[m[2]]; own != "" {
			return m[1] + own
		}
		return s
	}
	path := namedID.ReplaceAllStringFunc(q.Path, ours)
	if strings.HasPrefix(body, "[") {
		body = namedID.ReplaceAllStringFunc(body, ours)
	}
	var headers []string
	t.Helper()
	for k, v := range q.RequestHeaders {
		headers = append(headers, k+": "+v)
	}
	return r.send(q.Method, strings.TrimPrefix(path, contextPath), body, headers...)
}

// significantHeaders are the headers that clients read.
var significantHeaders = []string{"Config-Type", "Content-MD5", "isBeta", "Vipserver-Tag", "Probe-Modify-Response", "Probe-Modify-Response-New", "Cache-Control"}

// diff describes how a response differs from the recorded one, or returns "". It also updates ids.
func (q recordedConfig) diff(t *testing.T, got response, ids map[string]string) string {
	if got.code != q.Status {
		return "another status"
	}
	for _, h := range significantHeaders {
		if have := headerOf(got, h); have != q.Headers[h] {
			return fmt.Sprintf("%s is %q, want %q", h, have, q.Headers[h])
		}
	}
	if q.ZipEntries != nil {
		have := entries(t, got.body)
		const meta = ".metadata.yml"
		var a, b any
		if yaml.Unmarshal([]byte(have[meta]), &a) == nil && yaml.Unmarshal([]byte(q.ZipEntries[meta]), &b) == nil && reflect.DeepEqual(a, b) {
			have[meta], q.ZipEntries[meta] = "", "" // with other blanks
		}
		if !reflect.DeepEqual(have, q.ZipEntries) {
			return fmt.Sprintf("the archive has %q", have)
		}
		return ""
	}
	var want, have any
	if json.Unmarshal([]byte(q.Body), &want) == nil && json.Unmarshal([]byte(got.body), &have) == nil {
		mapIDs(want, have, ids)
		return differ("", want, have)
	}
	if got.body != q.Body {
		return "another text"
	}
	return ""
}

// headerOf returns a header whatever the case of its name.
func headerOf(a response, name string) string {
	for k, v := range a.head.All() {
		if strings.EqualFold(string(k), name) {
			return string(v)
		}
	}
	return ""
}

func entries(t *testing.T, archive string) map[string]string {
	t.Helper()
	z, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		out[f.Name] = string(b)
	}
	return out
}

var timed = regexp.MustCompile(`(?i)time|lastModified`)

// mapIDs maps the recorded server's IDs to ours.
func mapIDs(want, have any, ids map[string]string) {
	switch w := want.(type) {
	case map[string]any:
		h, _ := have.(map[string]any)
		for k, v := range w {
			if id, ok := v.(string); ok && k == "id" {
				ids[id], _ = h[k].(string)
			} else if h[k] != nil {
				mapIDs(v, h[k], ids)
			}
		}
	case []any:
		h, _ := have.([]any)
		for i := range min(len(w), len(h)) {
			mapIDs(w[i], h[i], ids)
		}
	}
}

// differ compares JSON, but for times and ids.
func differ(at string, want, have any) string {
	switch w := want.(type) {
	case map[string]any:
		h, ok := have.(map[string]any)
		if !ok || len(h) != len(w) {
			return at + ": other members"
		}
		for k, v := range w {
			if k == "id" {
				continue
			}
			if _, there := h[k]; !there {
				return at + "." + k + " is missing"
			}
			if bad := differ(at+"."+k, v, h[k]); bad != "" && !timed.MatchString(k) {
				return bad
			}
		}
		return ""
	case []any:
		h, ok := have.([]any)
		if !ok || len(h) != len(w) {
			return at + ": another number"
		}
		for i := range w {
			if bad := differ(fmt.Sprintf("%s[%d]", at, i), w[i], h[i]); bad != "" {
				return bad
			}
		}
		return ""
	case string:
		h, ok := have.(string)
		if ok && strings.TrimSpace(w) == strings.TrimSpace(h) { // Derby fills up with blanks
			return ""
		}
	}
	if want != have {
		return fmt.Sprintf("%s is %v, want %v", at, have, want)
	}
	return ""
}
