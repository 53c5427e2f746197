package rolling

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// A Nactor node may stop beside Java nodes only if they lead and list all that it does.
func TestCheckJavaHasAll(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		start := func(port int, ephemeral bool) *distrotest.Node {
			nodes := t.Cluster(1, distrotest.Options{Timing: distrotest.NoExpiry})
			proctest.Eventually(t, time.Minute, "the node is ready", nodes[0].PersistentReady)
			in := distro.Instance{IP: "127.0.0.9", Port: port, Cluster: naming.DefaultCluster, Ephemeral: ephemeral}
			key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: "s"}
			distrotest.Seed(nodes, map[naming.Key]distrotest.Service{key: {Instances: []distro.Instance{in}}})
			return nodes[0]
		}
		same, other, stopped := start(80, false).Address, start(81, true).Address, t.Addresses(1)[0]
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
			mux := http.NewServeMux()
			proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: same})
			proxy.Transport = t.Transport
			mux.Handle("/", proxy)
			for _, path := range []string{distro.OpenAPIPath, "/v1/console/health/readiness"} {
				mux.HandleFunc("/nacos"+path, func(http.ResponseWriter, *http.Request) {})
			}
			mux.HandleFunc("/nacos/v1/core/cluster/nodes", func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprintf(w, `{"code":200,"data":[{"address":%q},{"address":%q}]}`, r.Host, tt.java)
			})
			mux.HandleFunc("/nacos/v1/ns/upgrade/ops/explain", func(w http.ResponseWriter, _ *http.Request) {
				fmt.Fprintf(w, `{"lead":{"by":%q}}`, tt.lead)
			})
			nactor := t.Serve(mux)
			n := newLocalNode(machine.Options{
				Home: t.TempDir(), Client: t.Client(), Out: io.Discard, Force: tt.force,
				Env: &machine.Env{SavedToken: func(string) string { return "" }, Explain: func(_ *api.Client, err error) error { return err }},
			})
			n.Self = nactor
			n.Config = &settings.Config{}
			ip, port, _ := net.SplitHostPort(n.Self)
			n.Config.IP = ip
			n.Config.Port, _ = strconv.Atoi(port)
			err := n.checkJavaHasAll(t.Context())
			if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("%+v: got %v", tt, err)
			}
		}
	})
}
