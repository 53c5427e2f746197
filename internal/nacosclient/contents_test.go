package nacosclient

import (
	"encoding/json"
	"errors"
	"flag"
	"net/http"
	"os"
	"strings"
	"testing"

	"nactor/internal/backup"
)

// The recorded responses of real servers decode to these objects.
func TestContentsOfNacos(t *testing.T) {
	want := map[backup.Kind]string{
		backup.Namespaces: `{"namespace":{"id":"dev","name":"Development","description":"for the team"}}
`,
		backup.Users: `{"user":{"username":"nacos","password":"","roles":["ROLE_ADMIN"]}}
{"user":{"username":"ann","password":"","roles":["devs"]}}
`,
		backup.Permissions: `{"permission":{"role":"devs","resource":"dev:*:*","action":"rw"}}
`,
		backup.Switches: `{"switch":{"entry":"clientBeatInterval","value":"6000"}}
`,
		backup.Configs: `{"configuration":{"group":"DEFAULT_GROUP","dataId":"app.properties","type":"properties","appName":"shop","tags":["t1","t2"],"desc":"the app","use":"u","effect":"e","schema":"s","content":"a=1\nb=ü\n"}}
{"configuration":{"namespace":"dev","group":"G","dataId":"app.json","type":"json","content":"{\"a\":1}"}}
{"configuration":{"namespace":"dev","group":"G","dataId":"app.json","release":"beta","betaIps":["10.9.9.9","10.9.9.8"],"type":"json","content":"{\"a\":2}"}}
`,
	}
	const byTag = `{"configuration":{"namespace":"dev","group":"G","dataId":"app.json","release":"tag/blue","type":"json","content":"{\"a\":3}"}}
`
	// 1.4.2 does not expose its tables; 2.0.3 does.
	for _, file := range []string{"nacos-1.4.2.json", "nacos-2.0.3.json"} {
		c := recorded(t, file)
		for kind, want := range want {
			if kind == backup.Configs && file == "nacos-2.0.3.json" {
				want += byTag
			}
			if got := contentsOf(t, c, kind); got != want {
				t.Errorf("%s, %s: got\n%s\nwant\n%s", file, kind, got, want)
			}
		}
	}
}

// The pages of a listing share an ID, which the next listing does not reuse.
func TestListingID(t *testing.T) {
	ids := make(chan string, 4)
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		var page []*backup.Object
		if r.FormValue("kind") == string(backup.Configs) {
			ids <- r.FormValue("listing")
			if r.FormValue("after") == "" {
				page = append(page, &backup.Object{Config: &backup.Config{Group: "G", DataID: "a"}})
			}
		}
		if err := json.NewEncoder(w).Encode(map[string]any{"data": page}); err != nil {
			t.Error(err)
		}
	})
	contentsOf(t, c, backup.Configs)
	contentsOf(t, c, backup.Configs)
	if got := []string{<-ids, <-ids, <-ids, <-ids}; got[0] != got[1] || got[1] == got[2] || got[2] != got[3] {
		t.Errorf("two listings of two pages sent the IDs %q", got)
	}
}

var update = flag.Bool("update", false, "rewrite the golden files")

// The recorded responses of Nacos 2.5 and 3.0 decode to the golden files, which also list what
// cannot be exported.
func TestContentsOfLaterNacos(t *testing.T) {
	for _, version := range []string{"2.5.1", "3.0.3"} {
		c := recorded(t, "nacos-"+version+".json")
		got := ""
		for _, kind := range backup.Kinds {
			got += contentsOf(t, c, kind)
		}
		for _, err := range c.Contents(t.Context(), backup.Configs) {
			if err != nil {
				got += "untold: " + err.Error() + "\n"
			}
		}
		name := "testdata/contents-" + version + ".txt"
		if *update {
			if err := os.WriteFile(name, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(name); err != nil || string(want) != got {
			t.Errorf("%s is read as\n%s\nwant\n%s %v", version, got, want, err)
		}
	}
}

// Nacos 3 does not list namespaces that were never created, but their persistent instances reveal
// them.
func TestImplicitNamespace(t *testing.T) {
	responses := map[string]string{
		"/core/state":          `{}`,
		"/core/namespace/list": `[{"namespace":"public","type":0}]`,
		"/ns/client/list":      `["10.0.0.1:80#false","10.0.0.2:80#true"]`,
		"/ns/client/publish/list?10.0.0.1:80#false": `[{"namespaceId":"stray","groupName":"G","serviceName":"a"}]`,
		"/ns/service/list?public":                   `{"totalCount":0,"pageItems":[]}`,
		"/ns/service/list?stray":                    `{"totalCount":1,"pageItems":[{"name":"a","groupName":"G","ipCount":1}]}`,
		"/ns/service?stray":                         `{"clusterMap":{"DEFAULT":{"healthChecker":{"type":"TCP"},"healthyCheckPort":80,"useInstancePortForCheck":true}}}`,
		"/ns/instance/list?stray":                   `[{"ip":"10.0.0.1","port":80,"weight":1,"enabled":true}]`,
	}
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		path, ok := strings.CutPrefix(r.URL.Path, "/nacos/v3/admin")
		if id := r.FormValue("namespaceId") + r.FormValue("clientId"); id != "" {
			path += "?" + id
		}
		if responses[path] == "" || !ok {
			http.NotFound(w, r)
			return
		}
		w.Write([]byte(`{"code":0,"data":` + responses[path] + `}`))
	})
	if got := contentsOf(t, c, backup.Services); !strings.Contains(got, `"namespace":"stray"`) || !strings.Contains(got, `"ip":"10.0.0.1"`) {
		t.Errorf("got %s", got)
	}
}

// A listing that is shorter than the reported total is an error.
func TestCountsDiffer(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case strings.HasSuffix(path, "/names"):
			w.Write([]byte(`{"META-INF/services":{"public":["G@@a","G@@b"]},"count":2}`))
		case strings.HasSuffix(path, "/catalog/services"):
			w.Write([]byte(`{"serviceList":[{"name":"a","groupName":"G"}],"count":1}`))
		case strings.HasSuffix(path, "/users"):
			w.Write([]byte(`{"totalCount":2,"pageItems":[{"username":"ann"}]}`))
		default:
			http.NotFound(w, r)
		}
	})
	for kind, want := range map[backup.Kind]string{backup.Services: "1 of the 2 services", backup.Users: "1 of the 2 items"} {
		var last error
		for _, err := range c.Contents(t.Context(), kind) {
			last = err
		}
		if last == nil || !strings.Contains(last.Error(), want) {
			t.Errorf("%s: the last error is %v, want %q", kind, last, want)
		}
	}
}

func contentsOf(t *testing.T, c *Client, kind backup.Kind) string {
	t.Helper()
	var out strings.Builder
	for o, err := range c.Contents(t.Context(), kind) {
		if errors.As(err, new(*backup.OmittedError)) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if o.User != nil {
			if len(o.User.Hash) != 60 {
				t.Errorf("%s has no hash", o.ID())
			}
			o.User.Hash = ""
		}
		line, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		out.Write(append(line, '\n'))
	}
	return out.String()
}

// A Nacos with MySQL does not list its tag gray releases, and may have a namespace named "public"
// besides the default one. What cannot be exported is reported, and the rest is read.
func TestUnexportableData(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		resp := ""
		switch {
		case strings.HasSuffix(r.URL.Path, "/namespaces"):
			resp = `{"code":200,"data":[{"namespace":"","type":0}]}`
		case strings.HasSuffix(r.URL.Path, "/names"):
			resp = `{"services":{}}`
		case strings.HasSuffix(r.URL.Path, "/derby"):
			resp = `{"code":500,"message":"The current storage mode is not Derby","data":null}`
		case q.Get("search") != "" && q.Get("tenant") == "":
			resp = `{"totalCount":1,"pageItems":[{"dataId":"a","group":"G","tenant":""}]}`
		case q.Get("search") != "":
			resp = `{"totalCount":2,"pageItems":[{"dataId":"a","group":"G","tenant":"public"},{"dataId":"b","group":"G","tenant":"public"}]}`
		case q.Get("show") != "":
			resp = `{"dataId":"` + q.Get("dataId") + `","group":"G","content":"of ` + q.Get("tenant") + `","type":null}`
		case q.Get("beta") != "":
			resp = `{"code":200,"data":null}`
		default:
			http.NotFound(w, r)
			return
		}
		w.Write([]byte(resp))
	})
	var got, skipped []string
	for o, err := range c.Contents(t.Context(), backup.Configs) {
		var omitted *backup.OmittedError
		switch {
		case errors.As(err, &omitted):
			skipped = append(skipped, omitted.What)
		case err != nil:
			t.Fatal(err)
		default:
			got = append(got, o.ID()+" "+o.Config.Content)
		}
	}
	if strings.Join(got, ", ") != "public/G/a of , public/G/b of public" {
		t.Errorf("got %q", got)
	}
	if len(skipped) != 2 || !strings.Contains(skipped[0], "public/G/a") || !strings.Contains(skipped[1], "not Derby") {
		t.Errorf("skipped: %q", skipped)
	}
}

// A request is retried while a server is briefly unavailable, but not if it has never responded.
func TestRetry(t *testing.T) {
	requests := 0
	c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if requests++; requests == 2 {
			http.Error(w, "no leader", http.StatusServiceUnavailable)
		}
	})
	c.options.RetryTimeout = 1 << 40
	for range 2 {
		if _, err := c.Get(t.Context(), "/x", nil); err != nil {
			t.Error(err)
		}
	}
	if requests != 3 {
		t.Errorf("got %d requests", requests)
	}
	if _, err := New("127.0.0.1:1", Options{RetryTimeout: 1 << 40}).Get(t.Context(), "/x", nil); !errors.As(err, new(*TransportError)) {
		t.Error(err)
	}
}
