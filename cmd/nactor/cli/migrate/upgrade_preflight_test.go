package migrate

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestPreflightFindsRootPathAndLostSetting(t *testing.T) {
	java := httptest.NewServer(http.StripPrefix("/v1/", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte(`{"version":"1.4.8","code":200,"data":[]}`))
	})))
	defer java.Close()
	home := t.TempDir()
	logs := filepath.Join(home, "logs")
	command := []byte("java -Dtls.enable=true -Dnacos.home=. -jar nacos.jar\n")
	if err := errors.Join(os.Mkdir(logs, 0o755), os.WriteFile(filepath.Join(logs, "start.out"), command, 0o644)); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	c := upgradePreflightCommand()
	c.SilenceUsage = true
	c.SetOut(&out)
	c.SetArgs([]string{"--server", java.URL, "--home", home})
	err := c.Execute()
	if !regexp.MustCompile(`stop +settings .*tls\.enable`).MatchString(out.String()) {
		t.Errorf("got %v and %q, want a stop for tls.enable", err, &out)
	}
}
