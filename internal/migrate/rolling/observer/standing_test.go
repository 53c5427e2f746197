package observer

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/internal/backup/server"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/settings"
)

// The raft leader is not in sync while it may lack configs or users of the Java nodes.
func TestStoreLag(t *testing.T) {
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/operator/metrics") { // it is up, but every copy fails
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"status":"UP"}`)
	}))
	defer java.Close()
	for _, tt := range []struct {
		name   string
		change func(*Node)
		want   string
	}{
		{"both copied", func(*Node) {}, ""},
		{"configs fail", func(n *Node) { n.copyConfigs(t.Context()) }, "configs"},
		{"users fail", func(n *Node) { n.copyAccounts(t.Context()) }, "users"},
		{"a new lead, and no Java node is up", func(n *Node) {
			n.Observed.UpdateLead(mixed.Lead{Java: true, Version: 3})
			n.Observed.SetPeers(nil)
			n.copyConfigs(t.Context())
		}, "configs"},
		{"follower", func(n *Node) {
			n.configsCopied.Store(0)
			n.IsLeader = func() bool { return false }
		}, ""},
	} {
		view := &mixed.View{Logger: slog.New(slog.DiscardHandler), Settings: &settings.Config{Storage: settings.Embedded}}
		view.Settings.Access.Required = true
		o, err := New(Config{
			Logger: view.Logger, State: &view.Observed, Store: &fakeStore{}, Client: &distro.Client{HTTP: java.Client()},
			IsLeader: func() bool { return true }, OnLeadChange: func(mixed.Lead) {},
		})
		if err != nil {
			t.Fatal(err)
		}
		n := &Node{View: view, Observer: o, local: &server.Server{}}
		n.Observed.SetPeers([]mixed.Peer{{Address: java.Listener.Addr().String(), Kind: mixed.Java}})
		n.Observed.UpdateLead(mixed.Lead{Java: true, Version: 1})
		n.configsCopied.Store(1)
		n.accountsCopied.Store(1)
		tt.change(n)
		if got := n.storeLag(); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got the lag %q, want %q in it", tt.name, got, tt.want)
		}
	}
}
