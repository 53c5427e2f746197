package http

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"unsafe"
	"weak"

	"nactor/internal/admission"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/sys/jsonlimit"
)

// smallNode returns a server whose request budget is no more than a small request may take, with the
// configs c0 to c6 of 1 MiB each, and their IDs.
func smallNode(t *testing.T) (r *rig, memory *admission.Controller, ids []string) {
	memory = admission.New(admission.Options{Memory: 2 * smallRequest, Disabled: true})
	r = start(t, func(c *Config) { c.Admission = memory })
	noise := make([]byte, 1<<20)
	for i := range noise {
		noise[i] = byte('0' + rand.IntN(75)) // it hardly compresses
	}
	for i := range 7 {
		key := configs.NewKey("", "G", fmt.Sprint("c", i))
		r.putConfig(configs.Name{Key: key}, string(noise))
		ids = append(ids, fmt.Sprint(r.server.cfg.Configs.Entry(key).Main.ID))
	}
	return r, memory, ids
}

func (r *rig) putConfig(name configs.Name, content string) {
	r.t.Helper()
	if err := r.server.cfg.Configs.Publish(r.t.Context(), &configs.Publish{Name: name, Content: content}); err != nil {
		r.t.Fatal(err)
	}
}

func numbered(format string, n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(items, ",")
}

const multipartHeader = "Content-Type: multipart/form-data; boundary=B"

// upload returns the body that imports the configs c0 to c6 with one content.
func upload(t *testing.T, content string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for i := range 7 {
		w, err := z.Create(fmt.Sprint("G/c", i))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(w, content)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return "--B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n" + b.String() + "\r\n--B--\r\n"
}

// A request stays within the budget even if it has that to itself: it is rejected, or needs no more.
func TestRequestCannotOutgrowBudget(t *testing.T) {
	r, memory, ids := smallNode(t)
	escaped := strings.Repeat("<", 100<<10) // six times as long in JSON
	for i := range 7 {
		r.putConfig(configs.NewKey("", "G", "c0").Tagged(fmt.Sprint("t", i)), escaped)
		server := fmt.Sprintf(`{"name":"s%d","description":"%s","versionDetails":[{"version":"1"}]}`, i, escaped)
		r.putConfig(configs.Name{Key: configs.NewKey("mcp", mcp.VersionsGroup, fmt.Sprint(i, "-mcp-versions.json"))}, server)
		r.send(post, fmt.Sprint("/v1/ns/instance?serviceName=s&ip=127.0.0.1&port=", i+1), "")
	}
	copies := "[" + numbered(`{"cfgId":"`+ids[0]+`","dataId":"copy%d"}`, 20) + "]"
	metadata := "serviceName=s&metadata=" + url.QueryEscape("{"+numbered(`"k%d":""`, 10_000)+"}")
	oneTarget := "&instances=[" + strings.Repeat(`{"ip":"127.0.0.1","port":1},`, 20) + `{"ip":"127.0.0.1","port":1}]`
	manyObjects := "[" + strings.Repeat("{},", jsonlimit.MaxValues) + "{}]"
	const tooMuch, batch = "needs more memory", "/v1/ns/instance/metadata/batch"
	for _, tc := range []struct{ name, method, target, body, want string }{
		{"clone", post, "/v1/cs/configs?clone=true&tenant=", copies, tooMuch},
		{"clone of many objects", post, "/v1/cs/configs?clone=true&tenant=", manyObjects, "the body must list"},
		{"import over large configs", post, "/v1/cs/configs?import=true&namespace=&policy=SKIP", upload(t, "a"), tooMuch},
		{"import preview", post, "/v1/cs/configs?import=true&namespace=&preview=true", upload(t, escaped), tooMuch},
		{"export", get, "/v1/cs/configs?exportV2=true&ids=", "", tooMuch},
		{"export of one ID", get, "/v1/cs/configs?exportV2=true&ids=" + strings.Repeat(ids[0]+",", 20), "", ".metadata.yml"},
		{"search", get, "/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=10", "", tooMuch},
		{"short page", get, "/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=1", "", `"totalCount":7`},
		{"gray releases", get, "/v1/cs/configs/releases?dataId=c0&group=G", "", tooMuch},
		{"MCP servers", get, mcpPath + "/list?namespaceId=mcp", "", tooMuch},
		{"one MCP server", get, mcpPath + "/list?namespaceId=mcp&pageNo=7&pageSize=1", "", `"name":"s6"`},
		{"MCP server of many objects", post, mcpPath, `serverSpecification={"icons":` + manyObjects + "}", "objects and array elements"},
		{"metadata of all instances", put, batch, metadata, tooMuch},
		{"metadata of one instance", put, batch, metadata + oneTarget, `{"updated":["127.0.0.1:1:unknown:DEFAULT:ephemeral"]}`},
	} {
		awaitReserved(t, memory, false) // the previous request releases after its response
		var headers []string
		if strings.HasPrefix(tc.body, "--B") {
			headers = append(headers, multipartHeader)
		}
		if a := r.send(tc.method, tc.target, tc.body, headers...); !strings.Contains(a.body, tc.want) {
			t.Errorf("%s: got %d %.200q, want %q", tc.name, a.code, a.body, tc.want)
		}
	}
}

// Responses with a large content share the budget, so that many at once do not add up.
func TestLargeResponsesAreReserved(t *testing.T) {
	r, memory, _ := smallNode(t)
	key := configs.NewKey("", "G", "large")
	r.putConfig(configs.Name{Key: key}, strings.Repeat("<", 300<<10))
	history, _, err := r.server.cfg.Configs.History(key, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	const query = "dataId=large&group=G&groupName=G"
	for _, target := range []string{
		"/v1/cs/configs?show=all&" + query,
		fmt.Sprint("/v1/cs/history?nid=", history[0].ID, "&", query),
	} {
		awaitReserved(t, memory, false)
		if a := r.send(get, target, ""); a.code != 200 {
			t.Errorf("%s with a free budget: %.200v", target, a)
		}
		awaitReserved(t, memory, false)
		memory.TryAcquire(memory.Budget())
		if a := r.send(get, target, ""); a.code != 503 {
			t.Errorf("%s with an exhausted budget: status %d, want 503", target, a.code)
		}
		memory.Release(memory.Budget())
	}
}

// An application's read takes nothing from the budget, so that an import cannot fail it.
func TestLargeConfigNeedsNoReservation(t *testing.T) {
	r, memory, _ := smallNode(t)
	content := strings.Repeat("<\"配置\n😀", 100_000)
	r.putConfig(configs.Name{Key: configs.NewKey("", "G", "large")}, content)
	awaitReserved(t, memory, false)
	memory.TryAcquire(memory.Budget())
	defer memory.Release(memory.Budget())
	var v2 struct{ Data string }
	var v3 struct{ Data struct{ Content string } }
	for path, response := range map[string]any{"/v2/cs/config": &v2, "/v3/client/cs/config": &v3} {
		a := r.send(get, path+"?dataId=large&group=G&groupName=G", "")
		if err := json.Unmarshal([]byte(a.body), response); err != nil || a.code != 200 {
			t.Errorf("%s: %v in %.200v", path, err, a)
		}
	}
	if v2.Data != content || v3.Data.Content != content {
		t.Errorf("got %d and %d bytes, which are not the %d of the config", len(v2.Data), len(v3.Data.Content), len(content))
	}
}

// copyingStore returns a new copy of the content for each read, as the real stores do.
type copyingStore struct {
	configs.Store
	copies   []weak.Pointer[byte]
	mostLive int
}

func (s *copyingStore) Get(n configs.Name) (*configs.Config, error) {
	c, err := s.Store.Get(n)
	if c == nil {
		return nil, err
	}
	runtime.GC()
	s.copies = slices.DeleteFunc(s.copies, func(p weak.Pointer[byte]) bool { return p.Value() == nil })
	s.mostLive = max(s.mostLive, len(s.copies))
	own := *c
	own.Content = strings.Clone(c.Content)
	s.copies = append(s.copies, weak.Make(unsafe.StringData(own.Content)))
	return &own, nil
}

func TestClonePreviewHoldsOneSource(t *testing.T) {
	store := &copyingStore{Store: &configstest.Memory{}}
	service, err := center.New(center.Config{Store: store})
	if err != nil {
		t.Fatal(err)
	}
	r := handlerRig(t, func(c *Config) { c.Configs = service })
	r.registry.namespaces = []naming.Namespace{{ID: "prod"}}
	var clones []string
	for i := range 5 {
		key := configs.NewKey("", "G", fmt.Sprint("c", i))
		r.putConfig(configs.Name{Key: key}, strings.Repeat("x", 100))
		clones = append(clones, fmt.Sprintf(`{"cfgId":"%d"}`, service.Entry(key).Main.ID))
	}
	a := r.send(post, "/v1/cs/configs?clone=true&preview=true&tenant=prod", "["+strings.Join(clones, ",")+"]")
	if !strings.Contains(a.body, `"c4"`) || store.mostLive > 1 {
		t.Errorf("the preview held %d sources, want 1: %v", store.mostLive, a)
	}
}

// historyStore notes the longest page of history that was read.
type historyStore struct {
	configs.Store
	longest   int
	afterRead func()
}

func (s *historyStore) History(k configs.Key, scope configs.HistoryScope, skip, limit int) ([]*configs.HistoryEntry, int, error) {
	list, total, err := s.Store.History(k, scope, skip, limit)
	s.longest = max(s.longest, len(list))
	s.afterRead()
	return list, total, err
}

// An entry's attributes may take 200 KB, and are not reserved until they have been read.
func TestHistoryIsReadInBatches(t *testing.T) {
	store := &historyStore{Store: &configstest.Memory{}}
	service, err := center.New(center.Config{Store: store})
	if err != nil {
		t.Fatal(err)
	}
	r := handlerRig(t, func(c *Config) { c.Configs = service })
	versions := 0
	publish := func() {
		versions++
		r.putConfig(configs.Name{Key: configs.NewKey("", "G", "c")}, fmt.Sprint("v", versions))
	}
	for range 100 {
		publish()
	}
	store.afterRead = sync.OnceFunc(publish) // which shifts the later batches

	a := r.send(get, "/v1/cs/history?search=accurate&dataId=c&group=G&pageSize=90", "")
	var page struct{ PageItems []struct{ ID string } }
	if err := json.Unmarshal([]byte(a.body), &page); err != nil {
		t.Fatal(err, a)
	}
	if n := len(slices.Compact(slices.Clone(page.PageItems))); n != 90 || len(page.PageItems) != 90 {
		t.Fatalf("%d entries, %d different ones, want 90", len(page.PageItems), n)
	}
	a = r.send(get, "/v2/cs/history/detail?dataId=c&group=G&nid="+page.PageItems[89].ID, "")
	if !strings.Contains(a.body, `"originalContent":"v10"`) || !strings.Contains(a.body, `"updatedContent":"v11"`) {
		t.Errorf("got %v, want the change from v10 to v11", a)
	}
	r.send(post, "/v1/cs/configs", "dataId=c&group=G&content=x&desc="+strings.Repeat("x", 200)) // looks for an earlier version
	if store.longest > 25 {
		t.Errorf("%d entries were read at once, want at most 25", store.longest)
	}
}
