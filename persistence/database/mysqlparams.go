package database

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/go-sql-driver/mysql"
)

// applyCustomParams applies the parameters that the driver does not know (see [Options]) and
// removes them, because the driver would send them as session variables.
func applyCustomParams(c *mysql.Config) error {
	if c.Params == nil {
		c.Params = map[string]string{}
	}
	take := func(name string) string {
		defer delete(c.Params, name)
		return c.Params[name]
	}
	if offset := take("offset"); offset != "" {
		at, err := time.Parse("-07:00", offset)
		if err != nil {
			return fmt.Errorf("%q is not an offset such as +05:30", offset)
		}
		c.Loc = at.Location()
	}
	caFile, anyName, minVersion := take("tls-ca"), take("tls-name") == "any", take("tls-oldest")
	if c.TLS == nil {
		return nil
	}
	if minVersion != "" {
		c.TLS.MinVersion = tls.VersionTLS10
	}
	if caFile != "" {
		var err error
		if c.TLS.RootCAs, err = readCAFile(caFile); err != nil {
			return err
		}
	}
	if anyName {
		c.TLS.InsecureSkipVerify, c.TLS.VerifyConnection = true, verifyChain(c.TLS.RootCAs)
	}
	return nil
}

func readCAFile(file string) (*x509.CertPool, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the database's CA certificate: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("%s has no PEM certificate. If it is a Java key store, export its certificates and use that file instead: keytool -list -rfc -keystore %s > ca.pem", file, file)
	}
	return pool, nil
}

// verifyChain verifies the certificate chain, but not the host name.
func verifyChain(roots *x509.CertPool) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 {
			return errors.New("the database presented no certificate")
		}
		intermediates := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			intermediates.AddCert(c)
		}
		_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
		return err
	}
}
