package database

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
)

// A certificate from a custom CA is accepted, and with tls-name=any also for another host name.
func TestCustomCA(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	dir := t.TempDir()
	caFile, keyStore := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "trust.jks")
	for file, text := range map[string]string{caFile: "Certificate chain:\n" + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})), keyStore: "\xfe\xed\xfe\xed"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct{ host, params, want string }{
		{"db.example.com", "", "unknown authority"},
		{"db.example.com", "&tls-name=any", "unknown authority"},
		{"db.example.com", "&tls-ca=" + url.QueryEscape(caFile), ""},
		{"db", "&tls-ca=" + url.QueryEscape(caFile), "not db"},
		{"db", "&tls-name=any&tls-ca=" + url.QueryEscape(caFile), ""},
		{"db", "&tls-ca=" + url.QueryEscape(keyStore), "keytool -list -rfc"},
	} {
		c, err := mysql.ParseDSN("u:p@tcp(" + tt.host + ":3306)/n?tls=true" + tt.params)
		if err != nil {
			t.Fatal(err)
		}
		if err = applyCustomParams(c); err == nil {
			var conn *tls.Conn
			if conn, err = tls.Dial("tcp", server.Listener.Addr().String(), c.TLS); err == nil {
				conn.Close()
			}
		}
		if len(c.Params) > 0 || tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s %s: %v, want %q; left %v", tt.host, tt.params, err, tt.want, c.Params)
		}
	}
}

func TestOffset(t *testing.T) {
	c, err := mysql.ParseDSN("u:p@tcp(db.example:3306)/n?offset=%2B05%3A30")
	if err != nil {
		t.Fatal(err)
	}
	if err := applyCustomParams(c); err != nil {
		t.Fatal(err)
	}
	if _, seconds := time.Now().In(c.Loc).Zone(); seconds != 5*3600+30*60 {
		t.Error(c.Loc, seconds)
	}
}

// MariaDB 12 reports read_only as a word.
func TestIsOff(t *testing.T) {
	for setting, want := range map[string]bool{"0": true, "OFF": true, "1": false, "ON": false, "NO_LOCK_NO_ADMIN": false} {
		if isOff(setting) != want {
			t.Errorf("%s is off: %t", setting, !want)
		}
	}
}
