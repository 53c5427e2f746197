package http

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// configDifferences lists the requests whose responses deliberately differ from Nacos 2.0.3's, by
// reason.
var configDifferences = map[string][]string{
	"tenant=public is the default namespace":                           {"get-tenant-public-published-there", "show-all-tenant-public-published-there"},
	"an update keeps the fields that it omits":                         {"show-all-after-plain-update", "show-all-after-empty-tags", "exportV2-selected"},
	"names are trimmed":                                                {"publish-name-datatrim", "get-name-trim"},
	"Accept is ignored":                                                {"publish-accept-text-only"},
	"lists are sorted by name":                                         {"search-accurate", "search-accurate-console"},
	"a config with two of the tags is listed once":                     {"search-accurate-tags"},
	"lists include the type":                                           {"search-blur", "search-blur-star", "beta-query"},
	"republishing a beta release updates its addresses":                {"beta-query-after-republish", "beta-get-after-full-publish"},
	"a missing config has no type":                                     {"beta-only-get-other", "tag-get-unknown-param", "tag-get-after-delete"},
	"a short poll returns the changes to any client version":           {"listen-short-poll-new-client"},
	"toml is a type, as it is since Nacos 2.3":                         {"get-type-toml"},
	"an import skips a bad file with a reason and imports the rest":    {"import-v1", "import-v1-again-abort", "import-bad-name"},
	"disconnected clients are not listed as listeners":                 {"listeners-of-config", "listeners-of-ip", "listeners-of-ip-all"},
	"a no-op publish adds no history entry":                            {"history-list"},
	"a history entry is looked up only within the given config":        {"history-detail-wrong-group"},
	"different error messages for invalid parameters":                  {"export-without-ids", "import-bad-policy", "import-no-file"},
	"the capacity API works; in Nacos with Derby it fails":             {"capacity-group", "capacity-set-none", "capacity-set"},
	"there is no address server":                                       {"health"},
	"server-to-server API of Nacos":                                    {"comm-configWatchers", "comm-watcherConfigs", "metrics-current", "metrics-cluster"},
	"there is no SQL endpoint":                                         {"ops-derby", "ops-derby-group-capacity", "ops-derby-history", "ops-derby-tags", "ops-derby-bad-sql", "ops-derby-write"},
	"there are no aggregated configs":                                  {"aggr-single-publish-refused"},
	"an unsupported method gets 405":                                   {"method-put"},
	"the state includes the function mode and whether auth is enabled": {"server-state"},
}

// notReplayed lists requests that other tests cover.
var notReplayed = map[string]string{
	"listen-hold-until-timeout":       "takes 10 s",
	"publish-form-body-2097152-bytes": "TestLargestConfig",
	"publish-form-body-2097153-bytes": "TestLargestConfig",
	"import-file-over-1MiB":           "larger files are allowed; package configs tests the limits",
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
	ids := map[string]string{} // recorded ID to our ID
	replayed := 0
	for line := range bytes.Lines(file) {
		var q recordedConfig
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		if notReplayed[q.Name] != "" {
			continue
		}
		replayed++
		got := r.replay(t, q, ids)
		expectKeys(t, q.Name, got, q.Status, q.Body)
		why := differs[q.Name]
		diff := q.diff(t, got, ids)
		if (diff == "") != (why == "") {
			t.Errorf("%s: %s %s %.200s\n%s (%s)\ngot  %d %s %.1500s\nwant %d %s %.1500s%v", q.Name, q.Method, q.Path, q.RequestBody, diff, why, got.code, got.ct, got.body, q.Status, q.Headers["Content-Type"], q.Body, q.ZipEntries)
		}
	}
	if replayed < 190 {
		t.Errorf("only %d requests", replayed)
	}
}

var idParam = regexp.MustCompile(`(\bn?ids?=|"cfgId": "?)(\d+)`)

func (r *rig) replay(t *testing.T, q recordedConfig, ids map[string]string) response {
	body := q.RequestBody
	if q.RequestBodyBase64 != "" {
		b, err := base64.StdEncoding.DecodeString(q.RequestBodyBase64)
		if err != nil {
			t.Fatal(err)
		}
		body = string(b)
	}
	toOurID := func(s string) string {
		m := idParam.FindStringSubmatch(s)
		if ourID := ids[m[2]]; ourID != "" {
			return m[1] + ourID
		}
		return s
	}
	path := idParam.ReplaceAllStringFunc(q.Path, toOurID)
	if strings.HasPrefix(body, "[") {
		body = idParam.ReplaceAllStringFunc(body, toOurID)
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
		return "status differs"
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
			have[meta], q.ZipEntries[meta] = "", "" // differs only in whitespace
		}
		if !reflect.DeepEqual(have, q.ZipEntries) {
			return fmt.Sprintf("the archive has %q", have)
		}
		return ""
	}
	var want, have any
	if json.Unmarshal([]byte(q.Body), &want) == nil && json.Unmarshal([]byte(got.body), &have) == nil {
		mapIDs(want, have, ids)
		return diffJSON("", want, have)
	}
	if got.body != q.Body {
		return "body differs"
	}
	return ""
}

// headerOf returns a header, matching its name case-insensitively.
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

var timeField = regexp.MustCompile(`(?i)time|lastModified`)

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

// laterFields were added after 2.0.3.
var laterFields = []string{"encryptedDataKey", "namespaceDesc", "publishType", "grayName", "extInfo", "extInfoComplete"}

// diffJSON describes the first difference between two JSON values, or returns "". It ignores
// timestamps and IDs.
func diffJSON(at string, want, have any) string {
	switch w := want.(type) {
	case map[string]any:
		h, ok := have.(map[string]any)
		maps.DeleteFunc(h, func(k string, _ any) bool {
			_, recorded := w[k]
			return !recorded && slices.Contains(laterFields, k)
		})
		if !ok || len(h) != len(w) {
			return at + ": fields differ"
		}
		for k, v := range w {
			if k == "id" {
				continue
			}
			if _, found := h[k]; !found {
				return at + "." + k + " is missing"
			}
			if diff := diffJSON(at+"."+k, v, h[k]); diff != "" && !timeField.MatchString(k) {
				return diff
			}
		}
		return ""
	case []any:
		h, ok := have.([]any)
		if !ok || len(h) != len(w) {
			return at + ": length differs"
		}
		for i := range w {
			if diff := diffJSON(fmt.Sprintf("%s[%d]", at, i), w[i], h[i]); diff != "" {
				return diff
			}
		}
		return ""
	case string:
		h, ok := have.(string)
		if ok && strings.TrimSpace(w) == strings.TrimSpace(h) { // Derby pads with spaces
			return ""
		}
	}
	if want != have {
		return fmt.Sprintf("%s is %v, want %v", at, have, want)
	}
	return ""
}
