//go:build ci || full

package api

import (
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

var update = flag.Bool("update", false, "rewrite the expected responses in testdata/endpoints; review the diff")

// cases are the kinds of request that the table has for each endpoint.
var cases = []string{"ok", "missing", "bad", "absent"}

// edition is a kind of server that the table is run against.
type edition struct {
	name, mode string
	args       []string
}

// editions are a standalone 2.X server and a single-node 1.X cluster.
var editions = []edition{
	{"2.X", "standalone", nil},
	{"1.X", "cluster", []string{"--as-version", "1.4.2"}},
}

// start starts a server that advertises the address that the test connects to.
func (e edition) start(t *testing.T) *proctest.Server {
	t.Helper()
	spec := proctest.Cluster(t, 1)[0]
	spec.Mode, spec.Args = e.mode, append(spec.Args, e.args...)
	s := spec.Launch(t)
	if err := s.Ready(proctest.Timeout); err != nil {
		t.Fatal(err)
	}
	return s
}

// knownDiffSuffix follows an edition's name to mark Nacos's response where Nactor's is known to
// differ.
const knownDiffSuffix = "!"

// row is a line of the table: a request to an endpoint and the expected response of each edition.
type row struct {
	route      string // "GET /v1/ns/service"
	kind       string // one of cases, or "given" for setup that later rows need
	request    string // "?…" is a query, "&…" a form, "{…}" a JSON body
	skipReason string // why this case does not apply
	want       map[string]string
}

// table is a file in testdata/endpoints. An unindented line names an endpoint. Its cases follow,
// each with the expected response below it: either one for all editions, or "2.X …" and
// "1.X …". "given METHOD /path…" is a setup request. "case - reason" says why a case does not
// apply. "#" starts a comment. ADDR, HOST and PORT are replaced with the server's.
//
// The responses are those of Nacos 2.0.3 and 1.4.2, or Nactor's where it differs on purpose.
// "1.X! …" is the response of 1.4.2 where Nactor's, on the previous line, is a known difference.
type table struct {
	file   string
	alias  bool // a copy under other paths: skips setup and is not written back
	lines  []string
	rows   []*row
	lineOf map[*row]int // line index of each row's request
}

// readTables returns all tables. The operator table is returned twice, because its endpoints have
// two paths.
func readTables(t *testing.T) (all []*table) {
	t.Helper()
	files, err := filepath.Glob("testdata/endpoints/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, readTable(t, file, string(b)))
		if filepath.Base(file) == "operator.txt" {
			other := readTable(t, file, strings.ReplaceAll(string(b), "/v1/ns/operator/", "/v1/ns/ops/"))
			other.alias = true
			all = append(all, other)
		}
	}
	return all
}

func readTable(t *testing.T, file, text string) *table {
	t.Helper()
	tb := &table{file: file, lines: strings.Split(strings.TrimSuffix(text, "\n"), "\n"), lineOf: map[*row]int{}}
	route := ""
	var last *row
	for i, line := range tb.lines {
		text := strings.TrimSpace(line)
		indent := len(line) - len(strings.TrimLeft(line, " "))
		word, rest, _ := strings.Cut(text, " ")
		switch {
		case text == "" || text[0] == '#':
		case indent == 0:
			route, last = text, nil
		case indent == 2:
			last = &row{route: route, kind: word, want: map[string]string{}}
			if why, ok := strings.CutPrefix(rest, "- "); ok {
				last.skipReason = why
			} else {
				last.request = rest
			}
			tb.rows, tb.lineOf[last] = append(tb.rows, last), i
		case last == nil:
			t.Fatalf("%s:%d: a response without a request", file, i+1)
		default:
			label, body := "", text
			if slices.ContainsFunc(editions, func(e edition) bool { return word == e.name || word == e.name+knownDiffSuffix }) {
				label, body = word, rest
			}
			last.want[label] = body
		}
	}
	return tb
}

// write rewrites the file with the current responses of each row.
func (tb *table) write(t *testing.T) {
	t.Helper()
	at := map[int]*row{}
	for r, i := range tb.lineOf {
		at[i] = r
	}
	var out strings.Builder
	for i, line := range tb.lines {
		if strings.HasPrefix(line, "    ") {
			continue
		}
		out.WriteString(line + "\n")
		r := at[i]
		if r == nil {
			continue
		}
		labels := []string{editions[0].name, editions[1].name}
		if first := r.want[labels[0]]; first != "" && first == r.want[labels[1]] {
			out.WriteString("    " + first + "\n")
			labels = nil
		}
		for _, e := range editions {
			labels = append(labels, e.name+knownDiffSuffix)
		}
		for _, label := range labels {
			if w := r.want[label]; w != "" {
				fmt.Fprintf(&out, "    %s %s\n", label, w)
			}
		}
	}
	if err := os.WriteFile(tb.file, []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// run sends the table's requests to a server of the given edition and checks the responses.
func (tb *table) run(t *testing.T, edition, addr string) {
	host, port, _ := net.SplitHostPort(addr)
	placeholders := strings.NewReplacer("ADDR", addr, "HOST", host, "PORT", port)
	for _, r := range tb.rows {
		if r.skipReason != "" || tb.alias && r.kind == "given" {
			continue
		}
		method, target, _ := strings.Cut(r.route, " ")
		request := placeholders.Replace(r.request)
		if r.kind == "given" {
			method, target, _ = strings.Cut(request, " ")
			request = ""
		}
		body := ""
		if rest, ok := strings.CutPrefix(request, "&"); ok {
			body = rest
		} else if strings.HasPrefix(request, "{") || strings.HasPrefix(request, "[") {
			body = request
		} else {
			target += request
		}
		a := send(t, addr, method, "/nacos"+target, body)
		if r.kind == "given" {
			if a.Code != 200 {
				t.Errorf("%s: given %s: %v", tb.file, r.request, a)
			}
			continue
		}
		if path, query, ok := strings.Cut(target, "?"); ok && method != "GET" && query != "" && a.Code >= 400 && !strings.Contains(a.Body, `"timestamp"`) {
			if b := send(t, addr, method, "/nacos"+path, query); b != a { // the request had no effect, so it can be repeated
				t.Errorf("%s, %s: %s %s:\nas a form %v\nas a query %v", tb.file, r.route, r.kind, r.request, b, a)
			}
		}
		want, ok := r.want[edition]
		if !ok {
			want = r.want[""]
		}
		bad := differs(placeholders.Replace(want), a)
		if nacos, ok := r.want[edition+knownDiffSuffix]; ok && differs(placeholders.Replace(nacos), a) == "" {
			delete(r.want, edition+knownDiffSuffix)
			if !*update {
				t.Errorf("%s, %s: %s %s: the difference from Nacos %s is gone: run this test with -update", tb.file, r.route, r.kind, r.request, edition)
			}
		}
		if *update {
			if bad != "" {
				want = fmt.Sprintf("%d %s", a.Code, pattern(a, strings.NewReplacer(addr, "ADDR", host, "HOST", port, "PORT")))
			}
			r.want[edition] = want
		} else if bad != "" {
			t.Errorf("%s, %s: %s %s:\n%s\ngot  %v\nwant %s", tb.file, r.route, r.kind, r.request, bad, a, want)
		}
	}
}

// Every endpoint responds correctly, as 2.X and 1.X, to a valid request, a missing parameter, an
// invalid one, and a missing object. Rejections are the same when the parameters are sent as a
// form.
func TestEndpoints(t *testing.T) {
	tables := readTables(t)
	for _, e := range editions {
		t.Run(e.name, func(t *testing.T) {
			s := e.start(t)
			for _, tb := range tables {
				tb.run(t, e.name, s.Addr)
			}
		})
	}
	if *update {
		for _, tb := range tables {
			if !tb.alias {
				tb.write(t)
			}
		}
	}
}

// The table has every case of every route, or gives a reason for omitting it.
func TestEndpointTableIsComplete(t *testing.T) {
	have := map[string]map[string][]*row{}
	for _, tb := range readTables(t) {
		for _, r := range tb.rows {
			if have[r.route] == nil {
				have[r.route] = map[string][]*row{}
			}
			have[r.route][r.kind] = append(have[r.route][r.kind], r)
		}
	}
	routes, operations := readRoutes(t), readOperations(t)
	for _, route := range routes {
		for _, kind := range cases {
			rows := have[route][kind]
			if len(rows) == 0 {
				t.Errorf("%s: no row %q", route, kind)
			}
			for _, r := range rows {
				if r.skipReason == "" {
					continue
				}
				for _, p := range operations[route].Parameters {
					if kind == "missing" && p.Required || kind == "bad" && p.Schema.Type != "string" {
						t.Errorf("%s: needs a row %q, because it has the parameter %s", route, kind, p.Name)
					}
				}
			}
		}
	}
	for route, rows := range have {
		if !slices.Contains(routes, route) && route != "" {
			t.Errorf("%s is not a route", route)
		}
		for kind := range rows {
			if kind != "given" && !slices.Contains(cases, kind) {
				t.Errorf("%s: unknown case %q", route, kind)
			}
		}
	}
}
