package notify

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/configs"
)

// start runs a notifier that tells a node, and returns what that was told. The node refuses the first request
// if refuse is not nil, as soon as that is closed.
func start(t *testing.T, most int, refuse <-chan struct{}) (n *Notifier, told <-chan string) {
	t.Helper()
	c := make(chan string, 100)
	var asked atomic.Bool
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refuse != nil && !asked.Swap(true) {
			<-refuse
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		if r.Header.Get("isBeta") != "" {
			r.URL.RawQuery += " beta"
		}
		c <- r.Header.Get("who") + " " + r.URL.Path + " " + r.URL.RawQuery
		io.WriteString(w, "true")
	}))
	t.Cleanup(java.Close)
	n = New(Config{
		Nodes: func() []string { return []string{java.Listener.Addr().String()} }, Header: http.Header{"Who": {"me"}},
		Logger: slog.New(slog.DiscardHandler), MaxPending: most,
	})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { n.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return n, c
}

func next(t *testing.T, told <-chan string) string {
	t.Helper()
	select {
	case s := <-told:
		return s
	case <-time.After(time.Minute):
		t.Fatal("the node was told of nothing")
	}
	return ""
}

// A Java node is told in its own words.
func TestWords(t *testing.T) {
	n, told := start(t, 0, nil)
	key := configs.Key{Group: "G", DataID: "a.b"}
	const path = "me /nacos/v1/cs/communication/dataChange "
	for _, tt := range []struct {
		name configs.Name
		want string
	}{
		{configs.Name{Key: key}, "dataId=a.b&group=G"},
		{configs.Name{Key: configs.Key{Namespace: "dev", Group: "G", DataID: "数"}}, "dataId=%E6%95%B0&group=G&tenant=dev"},
		{configs.Name{Key: key, Variant: configs.Beta}, "dataId=a.b&group=G beta"},
		{configs.Name{Key: key, Variant: configs.TagRelease("t")}, "dataId=a.b&group=G&tag=t"},
	} {
		n.Changed(tt.name)
		if got := next(t, told); got != path+tt.want {
			t.Errorf("%v: told %q, want %q", tt.name, got, path+tt.want)
		}
	}
}

// A node that refuses is told later, of each text once; of too many it is told no more.
func TestLater(t *testing.T) {
	refuse := make(chan struct{})
	n, told := start(t, 2, refuse)
	for range 3 {
		for _, id := range []string{"a", "b", "c"} {
			n.Changed(configs.Name{Key: configs.Key{Group: "G", DataID: id}})
		}
	}
	close(refuse)
	if one, two := next(t, told), next(t, told); one == two {
		t.Errorf("told twice of %q", one)
	}
	n.Changed(configs.Name{Key: configs.Key{Group: "G", DataID: "last"}})
	for !strings.Contains(next(t, told), "last") { // one of the others may have been on its way
	}
}
