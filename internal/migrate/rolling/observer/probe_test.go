package observer

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"

	"nactor/internal/migrate/rolling/distro"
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

func TestProbeJudgesTheVersion(t *testing.T) {
	const ours = distro.Version // in a node's own member entry after a report of Nactor
	type result struct {
		kind           mixed.Kind
		version, later string
	}
	for name, tt := range map[string]struct {
		runs, entry string
		upgraded    bool
		fails       map[string]int // status by the last element of the path
		lead        mixed.Lead
		want        result
	}{
		"1.4 after a rollback":        {runs: "1.4.8", entry: ours, want: result{mixed.Java, "1.4.8", ""}},
		"2.0 after a rollback":        {runs: "2.0.3", entry: ours, want: result{mixed.Java, ours, ""}},
		"2.0 in 1.x mode":             {runs: "2.0.3", entry: "2.0.3", want: result{mixed.Java, "2.0.3", ""}},
		"2.0 that has switched":       {runs: "2.0.3", entry: "2.0.3", upgraded: true, want: result{mixed.Down, "", "2.0.3"}},
		"2.0 that returns":            {runs: "2.0.3", upgraded: true, lead: mixed.Lead{Version: 2}, want: result{mixed.Java, "2.0.3", ""}},
		"2.0 of an unknown mode":      {runs: "2.0.3", fails: map[string]int{"metrics": 500}},
		"2.0 without upgrade metrics": {runs: "2.0.1", fails: map[string]int{"metrics": 501}, want: result{mixed.Down, "", "2.0.1"}},
		"2.3":                         {runs: "2.3.2", entry: "2.3.2", want: result{mixed.Down, "", "2.3.2"}},
		"2.3 that was given the lead": {runs: "2.3.2", entry: ours, lead: mixed.Lead{Version: 1, Java: true}, want: result{mixed.Down, "", "2.3.2"}},
		"2.3 with authentication":     {runs: "2.3.2", fails: map[string]int{"nodes": 403}, want: result{mixed.Down, "", "2.3.2"}},
		"3.0":                         {runs: "3.0.3", fails: map[string]int{"nodes": 410}, want: result{mixed.Down, "", "3.0.3"}},
		"an unknown version":          {fails: map[string]int{"nodes": 403, "state": 403}},
	} {
		java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status := tt.fails[path.Base(r.URL.Path)]; status != 0 {
				w.WriteHeader(status)
				return
			}
			switch r.URL.Path {
			case "/nacos/v1/console/server/state":
				fmt.Fprintf(w, `{"version":%q}`, tt.runs)
			case "/nacos/v1/core/cluster/nodes":
				fmt.Fprintf(w, `{"code":200,"data":[{"address":%q,"extendInfo":{"version":%q}}]}`, r.Host, tt.entry)
			case "/nacos/v1/ns/upgrade/ops/metrics":
				fmt.Fprintf(w, "upgraded                       = %t\n", tt.upgraded)
			default:
				http.NotFound(w, r)
			}
		}))
		defer java.Close()
		o := &Observer{Config: Config{State: &mixed.State{}, Client: &distro.Client{HTTP: java.Client()}, HTTP: java.Client()}}
		o.UpdateLead(tt.lead)
		peer := o.probe(t.Context(), java.Listener.Addr().String())
		if got := (result{peer.Kind, peer.Version, peer.LaterNacos}); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
