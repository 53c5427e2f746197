//go:build unix

package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/internal/settings"
)

func TestSecretsThatOthersCanRead(t *testing.T) {
	const main, log = "conf/application.properties", "logs/start.out"
	for _, tt := range []struct {
		file, text string
		mode       os.FileMode
		named      bool
	}{
		{main, "nactor.cluster.key=abc", 0o644, true},
		{main, "db.url.0=jdbc:mysql://db/nacos?password=abc", 0o644, true},
		{main, "db.password=${PASSWORD:abc}", 0o644, true},
		{"conf/application.yml", "db:\n  password: abc", 0o644, true},
		{"conf/server.key", "", 0o644, true},
		{log, "nactor server --home /a --set db.password.0=abc", 0o644, true},

		{main, "nactor.cluster.key=abc", 0o640, false},
		{main, "server.port=1\ndb.password=${PASSWORD}\nnactor.cluster.key=", 0o644, false},
		{log, "nactor server --home /a --set db.password.0=******", 0o644, false},
	} {
		home := t.TempDir()
		path := filepath.Join(home, tt.file)
		os.Mkdir(filepath.Dir(path), 0o755)
		os.WriteFile(path, []byte(tt.text), 0o600)
		os.Chmod(path, tt.mode)
		p, err := settings.LoadProperties(settings.Options{Home: home, Environ: []string{"SERVER_SSL_CERTIFICATE_PRIVATE_KEY=conf/server.key"}})
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(Secrets(p))
		if strings.Contains(got, tt.file+" has a secret") != tt.named {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}
