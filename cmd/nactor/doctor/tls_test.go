package doctor

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"nactor/internal/nacosclient"
)

func TestCertificates(t *testing.T) {
	const day = 24 * time.Hour
	for want, left := range map[string][]time.Duration{
		"":                          {},
		"ok no certificate expires": {90 * day, 15 * day},
		"note the certificate of 10.0.0.2:8848 expires":  {90 * day, 13 * day},
		"wrong the certificate of 10.0.0.1:8848 expired": {-time.Minute, 90 * day},
	} {
		all := healthy(3)
		for i, d := range left {
			all[i].metrics[expiryMetric] = float64(time.Now().Add(d).Unix())
		}
		got := checkCertificates(all)
		if len(got) != min(len(left), 1) || len(got) > 0 && !strings.HasPrefix(fmt.Sprint(got[0].Level, " ", got[0].Found), want) {
			t.Errorf("with %v left: %+v, want %q", left, got, want)
		}
	}
}

func TestTLSServerIsNotCalledDead(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	for address, want := range map[string]string{server.URL: "SSL_CERT_FILE", server.Listener.Addr().String(): "use " + server.URL} {
		got := Cluster(t.Context(), address, nacosclient.Options{})
		if len(got) != 1 || !strings.Contains(got[0].Found, want) || strings.Contains(got[0].Advice, "start it") {
			t.Errorf("%s: %+v, want %q", address, got, want)
		}
	}
}
