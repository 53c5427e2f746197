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

	"nactor/test/proctest"
)

var update = flag.Bool("update", false, "write the answers of testdata/endpoints anew; look at what changes")

// cases are what the table has of each endpoint.
var cases = []string{"ok", "missing", "bad", "absent"}

// edition is a kind of server that the table is about.
type edition struct {
	name, mode string
	args       []string
}

// editions are a standalone 2.X server and a single-node 1.X cluster.
var editions = []edition{
	{"2.X", "standalone", nil},
	{"1.X", "cluster", []string{"--as-version", "1.4.2"}},
}

// start starts a server, which says itself to be where it is asked.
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

// known marks, after the name of an edition, the response of Nacos where ours is another.
const known = "!"

// row is a line of the table: a request of an endpoint, and the response of each edition.
type row struct {
	route   string // "GET /v1/ns/service"
	kind    string // one of cases, or "given": that the rows below need
	request string // from the query on; "&…" is a form, "{…}" a body of JSON
	without string // why there is no such case
	want    map[string]string
}

// table is a file of testdata/endpoints. A line at the left margin is an endpoint; below it
// are its cases, each with the response that follows: one for all editions, or "2.X …" and
// "1.X …". "given METHOD /path…" prepares. "case - reason" says why there is no such case.
// "#" begins a comment. ADDR, HOST and PORT are the server's.
//
// The responses are those of Nacos 2.0.3 and 1.4.2, and ours where we differ on purpose.
// "1.X! …" is the response of 1.4.2 where ours, on the line before, is a known difference.
type table struct {
	file  string
	again bool // under other paths: what it needs is given, and it is not written
	lines []string
	rows  []*row
	at    map[*row]int // index of the line of its request
}

// readTables returns all tables. That of the operator's endpoints is there twice, since they have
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
			other.again = true
			all = append(all, other)
		}
	}
	return all
}

func readTable(t *testing.T, file, text string) *table {
	t.Helper()
	tb := &table{file: file, lines: strings.Split(strings.TrimSuffix(text, "\n"), "\n"), at: map[*row]int{}}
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
				last.without = why
			} else {
				last.request = rest
			}
			tb.rows, tb.at[last] = append(tb.rows, last), i
		case last == nil:
			t.Fatalf("%s:%d: an answer to nothing", file, i+1)
		default:
			who, body := "", text
			if slices.ContainsFunc(editions, func(e edition) bool { return word == e.name || word == e.name+known }) {
				who, body = word, rest
			}
			last.want[who] = body
		}
	}
	return tb
}

// write writes the file with the responses of each row.
func (tb *table) write(t *testing.T) {
	t.Helper()
	at := map[int]*row{}
	for r, i := range tb.at {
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
		answers := []string{editions[0].name, editions[1].name}
		if first := r.want[answers[0]]; first != "" && first == r.want[answers[1]] {
			out.WriteString("    " + first + "\n")
			answers = nil
		}
		for _, e := range editions {
			answers = append(answers, e.name+known)
		}
		for _, who := range answers {
			if w := r.want[who]; w != "" {
				fmt.Fprintf(&out, "    %s %s\n", who, w)
			}
		}
	}
	if err := os.WriteFile(tb.file, []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// run sends the requests of the table to a server of an edition.
func (tb *table) run(t *testing.T, edition, addr string) {
	host, port, _ := net.SplitHostPort(addr)
	names := strings.NewReplacer("ADDR", addr, "HOST", host, "PORT", port)
	for _, r := range tb.rows {
		if r.without != "" || tb.again && r.kind == "given" {
			continue
		}
		method, target, _ := strings.Cut(r.route, " ")
		request := names.Replace(r.request)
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
		if path, query, ok := strings.Cut(target, "?"); ok && method != "GET" && query != "" && a.Code >= 400 && a.Code != 501 {
			if b := send(t, addr, method, "/nacos"+path, query); b != a { // the request had no effect, so it can be repeated
				t.Errorf("%s, %s: %s %s:\nas a form %v\nas a query %v", tb.file, r.route, r.kind, r.request, b, a)
			}
		}
		want, ok := r.want[edition]
		if !ok {
			want = r.want[""]
		}
		bad := differs(names.Replace(want), a)
		if nacos, ok := r.want[edition+known]; ok && differs(names.Replace(nacos), a) == "" {
			delete(r.want, edition+known)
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
			if !tb.again {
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
				if r.without == "" {
					continue
				}
				for _, p := range operations[route].Parameters {
					if kind == "missing" && p.Required || kind == "bad" && p.Schema.Type != "string" {
						t.Errorf("%s: there has to be a row %q, since it has the parameter %s", route, kind, p.Name)
					}
				}
			}
		}
	}
	for route, rows := range have {
		if !slices.Contains(routes, route) && route != "" {
			t.Errorf("%s is no route", route)
		}
		for kind := range rows {
			if kind != "given" && !slices.Contains(cases, kind) {
				t.Errorf("%s: there is no case %q", route, kind)
			}
		}
	}
}
