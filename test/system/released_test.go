//go:build ci || full

package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// Data stored by earlier releases is served exactly as those releases served it.
func TestReleasedData(t *testing.T) {
	t.Parallel()
	for _, fixture := range []string{
		"a713ab3-backup", "a713ab3-cluster", "a713ab3-standalone",
		"7681234-backup", "7681234-cluster", "7681234-standalone",
		"b5bace6-backup", "b5bace6-cluster", "b5bace6-standalone",
		"7a808ec-backup", "7a808ec-cluster", "7a808ec-standalone",
		"a572972-backup", "a572972-cluster", "a572972-standalone",
		"386d214-backup", "386d214-cluster", "386d214-standalone", "aeae40a-backup", "aeae40a-cluster", "aeae40a-standalone",
		"2dae55d-backup", "2dae55d-cluster", "2dae55d-standalone", "04ea347-backup", "04ea347-cluster", "04ea347-standalone",
		"new-backup", "new-cluster", "old-cluster-1x", "old-cluster-closed",
	} {
		t.Run(fixture, func(t *testing.T) {
			dir := proctest.Unpack(t, fixture)
			nodes := strings.Split(strings.TrimSpace(readFile(t, dir, "nodes")), "\n")
			specs := proctest.Cluster(t, len(nodes))
			for i, node := range nodes {
				words := strings.Fields(node)
				specs[i].Home = filepath.Join(dir, words[0])
				if err := os.MkdirAll(specs[i].Home, 0o700); err != nil { // a backup fixture has no home
					t.Fatal(err)
				}
				if len(nodes) == 1 {
					specs[i].Mode, specs[i].Args = "standalone", nil
				}
				specs[i].Args = append(specs[i].Args, words[1:]...)
			}
			servers := proctest.StartAll(t, specs)
			if backup := filepath.Join(dir, "backup.gz"); strings.HasSuffix(fixture, "-backup") {
				if out, err := exec.Command(proctest.Binary(t), "restore", backup, "--server", servers[0].Addr).CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			}
			checkResponses(t, servers[0].Addr, readFile(t, dir, "answers.json"))
			for i, s := range servers {
				if responses := readFile(t, dir, fmt.Sprintf("answers.%d.json", i)); responses != "" { // specific to this node
					checkResponses(t, s.Addr, responses)
				}
			}
		})
	}
}

// readFile returns the content of a file, or "" if it does not exist.
func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return string(b)
}

// checkResponses replays the recorded requests in file and compares the responses.
func checkResponses(t *testing.T, addr, file string) {
	t.Helper()
	var recorded struct {
		Answers [][6]json.RawMessage // method, path, query, form, status, body
	}
	if err := json.Unmarshal([]byte(file), &recorded); err != nil || len(recorded.Answers) == 0 {
		t.Fatalf("cannot parse the recorded responses: %v", err)
	}
	for _, a := range recorded.Answers {
		var method, path string
		var query, form map[string]any
		var status int
		for i, v := range []any{&method, &path, &query, &form, &status} {
			if err := json.Unmarshal(a[i], v); err != nil {
				t.Fatal(err)
			}
		}
		got, err := proctest.Send(addr, "", method, "/nacos"+path+"?"+values(query).Encode(), values(form).Encode())
		if err != nil {
			t.Fatal(err)
		}
		body, want := []byte(got.Body), []byte(a[5])
		if !json.Valid(body) { // plain text is recorded as a JSON string
			if body, err = json.Marshal(got.Body); err != nil {
				t.Fatal(err)
			}
		}
		if got.Code != status || string(want) != "null" && !proctest.Covers(body, want) {
			t.Errorf("%s %s %v of %s:\ngot %.600s\nwant %d %.600s", method, path, query, addr, got, status, want)
		}
	}
}

func values(m map[string]any) url.Values {
	v := url.Values{}
	for name, value := range m {
		v.Set(name, fmt.Sprint(value))
	}
	return v
}
