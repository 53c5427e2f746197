package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"nactor/internal/tlsport"
)

const expiryMetric = "nactor_certificate_expiry_timestamp_seconds"

// servedExpiry returns when the certificate at an https URL expires, or else the zero time. A load
// balancer has its own certificate, and no metric.
func servedExpiry(ctx context.Context, server string) time.Time {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "https" {
		return time.Time{}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := new(tls.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")))
	if err != nil {
		return time.Time{}
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].NotAfter
}

// expiry returns when the first of a member's certificates expires, or the zero time without TLS.
func (m member) expiry() time.Time {
	if seconds, ok := m.metrics[expiryMetric]; ok {
		return time.Unix(int64(seconds), 0)
	}
	return m.served
}

// checkCertificates reports the certificates that expire soon, or else the first expiry.
func checkCertificates(all []member) (out []Finding) {
	all = slices.DeleteFunc(slices.Clone(all), func(m member) bool { return m.expiry().IsZero() })
	slices.SortStableFunc(all, func(a, b member) int { return a.expiry().Compare(b.expiry()) })
	for _, m := range all {
		const renew = "replace its files: a node reloads them without a restart, and a load balancer needs a reload"
		at := m.expiry().UTC().Format("2006-01-02 15:04 MST")
		switch left := time.Until(m.expiry()); {
		case left <= 0:
			out = append(out, newFinding("certificate", Wrong, fmt.Sprintf("the certificate of %s expired on %s", m.address, at), renew))
		case left < tlsport.ExpiryWarning:
			out = append(out, newFinding("certificate", Note, fmt.Sprintf("the certificate of %s expires on %s", m.address, at), renew))
		case len(out) == 0:
			return []Finding{newFinding("certificate", OK, "no certificate expires before "+at, "")}
		}
	}
	return out
}
