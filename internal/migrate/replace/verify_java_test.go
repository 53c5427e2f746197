package replace

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/test/distrotest"
	"nactor/test/proctest"
)

// A Nactor node may stop beside Java nodes only if they lead and list all that it does.
func TestCheckJavaHasAll(t *testing.T) {
	defer func(d time.Duration) { verifyTimeout = d }(verifyTimeout)
	start := func(port int, ephemeral bool) *distrotest.Node {
		nodes := distrotest.Cluster(t, 1, distrotest.Options{Timing: distrotest.NoExpiry})
		proctest.Eventually(t, time.Minute, "the node is ready", nodes[0].PersistentReady)
		in := distro.Instance{IP: "127.0.0.9", Port: port, Cluster: naming.DefaultCluster, Ephemeral: ephemeral}
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: "s"}
		distrotest.Seed(nodes, map[naming.Key]distrotest.Service{key: {Instances: []distro.Instance{in}}})
		return nodes[0]
	}
	same, other, stopped := start(80, false).Address, start(81, true).Address, distrotest.Addresses(t, 1)[0]
	for _, tt := range []struct {
		java, lead string
		force      bool
		want       string
	}{
		{same, "java", false, ""},
		{other, "java", false, "list different instances in 1 services"},
		{other, "java", true, ""},
		{same, "nactor", false, "does not lead yet"},
		{stopped, "java", false, "none of them responds"},
		{stopped, "nactor", false, ""},
	} {
		verifyTimeout = time.Minute
		if tt.java == other {
			verifyTimeout = 500 * time.Millisecond
		}
		mux := http.NewServeMux()
		mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: same}))
		for _, path := range []string{distro.OpenAPIPath, "/v1/console/health/readiness"} {
			mux.HandleFunc("/nacos"+path, func(http.ResponseWriter, *http.Request) {})
		}
		mux.HandleFunc("/nacos/v1/core/cluster/nodes", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"code":200,"data":[{"address":%q},{"address":%q}]}`, r.Host, tt.java)
		})
		mux.HandleFunc("/nacos/v1/ns/upgrade/ops/explain", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"lead":{"by":%q}}`, tt.lead)
		})
		nactor := httptest.NewServer(mux)
		defer nactor.Close()
		n := &localNode{
			self: nactor.Listener.Addr().String(), home: t.TempDir(), client: &distro.Client{}, cfg: &settings.Config{}, out: io.Discard, force: tt.force,
			env: &Env{SavedToken: func(string) string { return "" }, Explain: func(_ *api.Client, err error) error { return err }},
		}
		ip, port, _ := net.SplitHostPort(n.self)
		n.cfg.IP = ip
		n.cfg.Port, _ = strconv.Atoi(port)
		err := n.checkJavaHasAll(t.Context())
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
