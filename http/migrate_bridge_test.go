package http

import (
	nethttp "net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/naming"
)

type runningBridge struct{ Bridge }

func (runningBridge) BridgeID() string { return "own" }

func TestBridgeDoesNotWriteToItsOwnCluster(t *testing.T) {
	r := start(t, func(c *Config) { c.Bridge = runningBridge{c.Bridge} })
	java := httptest.NewServer(nethttp.HandlerFunc(func(w nethttp.ResponseWriter, req *nethttp.Request) {
		header := naming.BridgeHeader + ": " + req.Header.Get(naming.BridgeHeader)
		w.WriteHeader(r.send(req.Method, strings.TrimPrefix(req.RequestURI, contextPath), "", header).code)
	}))
	defer java.Close()
	key, in := naming.Key{Namespace: "public", Group: "G", Name: "db"}, &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "C", Ephemeral: true}
	for id, accepted := range map[string]bool{"own": false, "another": true} {
		bridge, err := nacos.New(nacos.Options{URL: java.URL, BridgeID: id})
		if err != nil {
			t.Fatal(err)
		}
		defer bridge.Close()
		if err := bridge.SyncAPI("2.2.3").WriteInstance(t.Context(), nethttp.MethodPost, key, in); (err == nil) != accepted {
			t.Errorf("a write of the bridge %q: %v", id, err)
		}
	}
}
