package debuginfo

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRedact(t *testing.T) {
	r := NewRedactor([]string{"", "nacos", "cluster-key", "cluster-key-2"})
	for text, want := range map[string]string{
		"code=ABCDEFGHIJKLMNOPQRSTUVWX27 home=/opt/nacos":                                             "code=****** home=/opt/nacos",
		"code=503 at http://a:8848/x?name=g@@s":                                                       "code=503 at http://a:8848/x?name=g@@s",
		"got eyJhbGciOi.eyJzdWIi.c2ln-_ from":                                                         "got ****** from",
		"mysql://root:p@ss@db:3306/nacos":                                                             "mysql://******@db:3306/nacos",
		`{"r":"/x?accessToken=abc&password=p%20w"}`:                                                   `{"r":"/x?accessToken=******&password=******"}`,
		"/a/nactor server --home /a -m cluster --set nactor.cluster.key=two words -p embedded\nnext":  "/a/nactor server --home /a -m cluster --set nactor.cluster.key=******\nnext",
		"java -Ddb.password.0=a -Dnacos.core.auth.server.identity.value=b -Dserver.port=1 key=orders": "java -Ddb.password.0=****** -Dnacos.core.auth.server.identity.value=****** -Dserver.port=1 key=orders",
		"cluster-key-2, cluster-key":                                                                  "******, ******",
	} {
		if got := r.Redact(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestLogStartsAtAWholeLine(t *testing.T) {
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, "logs"), 0o700); err != nil {
		t.Fatal(err)
	}
	rest := strings.Repeat("a", maxTail-8) + "\n"
	if err := os.WriteFile(filepath.Join(home, "logs", "nacos.log"), []byte("password=s3cret\n"+rest), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := Collect(home, "", NewRedactor(nil)).Files["logs/nacos.log"]; got != rest {
		t.Errorf("%.20q", got)
	}
}

func TestNamesStayInTheArchive(t *testing.T) {
	var a Archive
	a.AddReport("nodes/a:1", Report{Files: map[string]string{"../../../x": "", "logs/a.log": ""}})
	if _, ok := a.files["nodes/a_1/logs/a.log"]; !ok || len(a.files) != 1 || len(a.Missing()) != 1 {
		t.Error(a.files, a.Missing())
	}
}
