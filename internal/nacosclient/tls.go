package nacosclient

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"regexp"
	"time"
)

var errRequiresTLS = errors.New("it requires TLS")

// requiresTLS matches what a TLS port of Nactor, Tomcat, nginx or Go responds to plain HTTP.
var requiresTLS = regexp.MustCompile(`port requires TLS|request (was sent )?to (an )?HTTPS`)

// IsTLS reports whether a server has responded, but the scheme or its certificate is wrong.
func IsTLS(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted || errors.Is(err, errRequiresTLS) || errors.Is(err, http.ErrSchemeMismatch)
}

// NodeURL returns the URL of a node from a member list, which has no scheme: with https if the node
// accepts only TLS.
func NodeURL(ctx context.Context, address string) string {
	c := New(address, Options{Timeout: 3 * time.Second}) // no token: this request is plaintext
	defer c.Close()
	if _, err := c.Get(ctx, "/v1/console/health/liveness", nil); errors.Is(err, errRequiresTLS) {
		return "https://" + address
	}
	return "http://" + address
}
