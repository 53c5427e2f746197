package observer

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/distrotest"
)

// Nactor nodes respond like Java nodes. Builds before the first release lack the store endpoint,
// and a later release may too.
func TestProbeDistinguishesNactorFromJava(t *testing.T) {
	older := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/nacos" + distro.OpenAPIPath:
			io.WriteString(w, "openapi: 3.1.0\n")
		case "/nacos/v1/core/cluster/nodes":
			io.WriteString(w, `{"code":200,"data":[{"ip":"127.0.0.1","port":8848,"state":"UP"}]}`)
		default:
			http.NotFound(w, r)
		}
	}))
	defer older.Close()
	java := distrotest.Addresses(t, 1)
	distrotest.Start(t, java[0], java, distrotest.Options{})
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	o := &Observer{Config: Config{Client: &distro.Client{HTTP: client}, HTTP: client}}
	for address, want := range map[string]Kind{older.Listener.Addr().String(): Nactor, java[0]: Java} {
		if got := o.probe(context.Background(), address); got.Kind != want {
			t.Errorf("got %v, want %v", got.Kind, want)
		}
	}
}
