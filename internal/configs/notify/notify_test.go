package notify

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/test/harness/nacostest"
)

// start runs a notifier with one fake Java node, and returns the requests that the node receives.
// If reject is not nil, the node holds the first request until reject is closed, then fails it.
func start(t *testing.T, maxPending int, reject <-chan struct{}) (n *Notifier, requests <-chan string) {
	t.Helper()
	c := make(chan string, 100)
	var called atomic.Bool
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if reject != nil && !called.Swap(true) {
			<-reject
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
		Logger: slog.New(slog.DiscardHandler), MaxPending: maxPending,
	})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { n.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return n, c
}

func next(t *testing.T, requests <-chan string) string {
	t.Helper()
	select {
	case s := <-requests:
		return s
	case <-time.After(time.Minute):
		t.Fatal("the node received no notification")
	}
	return ""
}

// Notifications use the request format of Java Nacos.
func TestRequestFormat(t *testing.T) {
	n, requests := start(t, 0, nil)
	key := configs.Key{Group: "G", DataID: "a.b"}
	const path = "me /nacos/v1/cs/communication/dataChange "
	for _, tt := range []struct {
		name configs.Name
		want string
	}{
		{configs.Name{Key: key}, "dataId=a.b&group=G"},
		{configs.Name{Key: configs.Key{Namespace: "dev", Group: "G", DataID: "数"}}, "dataId=%E6%95%B0&group=G&tenant=dev"},
		{configs.Name{Key: key, Variant: configs.Beta}, "dataId=a.b&group=G beta"},
		{configs.Name{Key: key, Variant: configs.TagVariant("t")}, "dataId=a.b&group=G&tag=t"},
	} {
		n.Changed(tt.name)
		if got := next(t, requests); got != path+tt.want {
			t.Errorf("%v: got %q, want %q", tt.name, got, path+tt.want)
		}
	}
}

// Nacos after 2.2.0 takes them only over gRPC. A node that is found later gets the time of the write.
func TestOverGRPC(t *testing.T) {
	address, requests := nacostest.StartMember(t)
	n := New(Config{Nodes: func() []string { return []string{address} }, Logger: slog.New(slog.DiscardHandler)})
	key := configs.Key{Namespace: "dev", Group: "G", DataID: "a"}
	n.recent[configs.Name{Key: key}] = time.Now().Add(-time.Minute)
	want := fmt.Sprintf(`{"beta":false,"dataId":"a","grayName":"","group":"G","lastModified":%d,"tag":"","tenant":"dev"}`, n.recent[configs.Name{Key: key}].UnixMilli())
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { n.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	if got := next(t, requests); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for variant, want := range map[configs.Variant]string{
		configs.Beta:            `"beta":true,.*"grayName":"beta",.*"tag":"",`,
		configs.TagVariant("t"): `"beta":false,.*"grayName":"tag_t",.*"tag":"t",`,
	} {
		n.Changed(configs.Name{Key: key, Variant: variant})
		if got := next(t, requests); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// The default transport would send the server identity to HTTP_PROXY. It never does so for loopback
// addresses, so only the transport can be checked here.
func TestNoProxy(t *testing.T) {
	if transport, ok := New(Config{}).client.Transport.(*http.Transport); !ok || transport.Proxy != nil {
		t.Error("notifications may go through a proxy")
	}
}

func TestFlushAtStop(t *testing.T) {
	var received atomic.Int32
	java := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { received.Add(1) }))
	defer java.Close()
	n := New(Config{Nodes: func() []string { return []string{java.Listener.Addr().String()} }, Logger: slog.New(slog.DiscardHandler)})
	n.Changed(configs.Name{Key: configs.Key{DataID: "a"}}, configs.Name{Key: configs.Key{DataID: "b"}})
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	n.Run(stopped)
	if got := received.Load(); got != 2 {
		t.Errorf("the node received %d of 2 notifications", got)
	}
}

// Failed notifications are retried, once per config; those beyond MaxPending are dropped.
func TestRetry(t *testing.T) {
	reject := make(chan struct{})
	n, requests := start(t, 2, reject)
	for range 3 {
		for _, id := range []string{"a", "b", "c"} {
			n.Changed(configs.Name{Key: configs.Key{Group: "G", DataID: id}})
		}
	}
	close(reject)
	if one, two := next(t, requests), next(t, requests); one == two {
		t.Errorf("notified twice of %q", one)
	}
	n.Changed(configs.Name{Key: configs.Key{Group: "G", DataID: "last"}})
	for !strings.Contains(next(t, requests), "last") { // one of the others may have been in flight
	}
}
