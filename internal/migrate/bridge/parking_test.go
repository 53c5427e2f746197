package bridge

import (
	"context"
	"net/http"
	"testing"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/naming"
)

type oneView struct {
	naming.Reader
	view *naming.View
}

func (r oneView) View(naming.Key) *naming.View { return r.view }

func TestParkedCopyEndsWithItsInstance(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	requests := make(chan string, 3)
	server := serveRemote(t, func(_ http.ResponseWriter, r *http.Request) {
		requests <- r.Method + " " + r.FormValue("port")
		if r.FormValue("port") == "2" {
			cancel()
		}
	})
	stays := &naming.Instance{IP: "127.0.0.1", Port: 1, Cluster: "C", Ephemeral: true}
	ended := &naming.Instance{IP: "127.0.0.1", Port: 2, Cluster: "C", Ephemeral: true}
	s := &session{server: server, cfg: Config{Views: oneView{view: &naming.View{Instances: []*naming.Instance{stays}}}}}
	key, published := naming.Key{Namespace: "public", Group: "G", Name: "shop"}, &naming.Instance{IP: "127.0.0.1", Port: 3, Cluster: "C", Ephemeral: true}
	s.parked = nacos.Parked{key: {stays, published, ended}}
	if err := server.Unpark(ctx, key, published); err != nil {
		t.Fatal(err)
	}
	<-requests
	s.unparkEnded(ctx)
	if len(requests) != 1 || <-requests != "DELETE 2" {
		t.Error("want one request, which deletes the instance that has ended")
	}
}
