package database

import (
	"crypto/x509"
	"testing"

	"github.com/jackc/pgx/v5"
)

func TestSystemRootsNeedTheHostName(t *testing.T) {
	for _, tt := range []struct {
		mode   string
		roots  *x509.CertPool
		checks bool
	}{{"verify-ca", nil, true}, {"verify-ca", x509.NewCertPool(), false}, {"prefer", nil, false}} {
		c, err := pgx.ParseConfig("postgres://u@127.0.0.1/nacos?sslmode=" + tt.mode)
		if err != nil {
			t.Fatal(err)
		}
		c.TLSConfig.RootCAs = tt.roots
		requireHostName(c.TLSConfig, c.Host)
		if got := !c.TLSConfig.InsecureSkipVerify && c.TLSConfig.ServerName == c.Host; got != tt.checks {
			t.Errorf("%s, own CA %t: checks the host name: %t, want %t", tt.mode, tt.roots != nil, got, tt.checks)
		}
	}
}
