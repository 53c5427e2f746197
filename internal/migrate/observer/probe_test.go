package observer

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"nactor/internal/migrate/distro"
	"nactor/internal/mixed"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

// Nactor nodes respond like Java nodes. Builds before the first release lack the store endpoint,
// and a later release may too.
func TestProbeDistinguishesNactorFromJava(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		older := t.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/nacos" + distro.OpenAPIPath:
				io.WriteString(w, "openapi: 3.1.0\n")
			case "/nacos/v1/core/cluster/nodes":
				io.WriteString(w, `{"code":200,"data":[{"ip":"127.0.0.1","port":8848,"state":"UP"}]}`)
			default:
				http.NotFound(w, r)
			}
		}))
		java := t.Addresses(1)
		t.Start(java[0], java, distrotest.Options{})
		o := &Observer{Config: Config{State: &mixed.State{}, Client: t.Client(), HTTP: t.HTTP()}}
		for address, want := range map[string]mixed.Kind{older: mixed.Nactor, java[0]: mixed.Java} {
			if got := o.probe(t.Context(), address); got.Kind != want {
				t.Errorf("got %v, want %v", got.Kind, want)
			}
		}
	})
}

// After a rollback, a Java node's own member entry has the version of Nactor's reports.
func TestProbeFindsTheRealVersion(t *testing.T) {
	for runs, want := range map[string]string{"1.4.8": "1.4.8", "2.0.3": distro.Version} {
		java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/nacos/v1/console/server/state":
				fmt.Fprintf(w, `{"version":%q}`, runs)
			case "/nacos/v1/core/cluster/nodes":
				fmt.Fprintf(w, `{"code":200,"data":[{"address":%q,"extendInfo":{"version":%q}}]}`, r.Host, distro.Version)
			default:
				http.NotFound(w, r)
			}
		}))
		defer java.Close()
		o := &Observer{Config: Config{State: &mixed.State{}, Client: &distro.Client{HTTP: java.Client()}, HTTP: java.Client()}}
		if got := o.probe(t.Context(), java.Listener.Addr().String()); got.Kind != mixed.Java || got.Version != want {
			t.Errorf("Nacos %s: got %v of version %q, want %s", runs, got.Kind, got.Version, want)
		}
	}
}
