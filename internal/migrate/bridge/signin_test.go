package bridge

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/proctest"
)

// The other side gets another key, and takes no token any more that it gave before.
func TestSignsInAgain(t *testing.T) {
	var key atomic.Int32
	there := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/nacos/v1/auth/users/login":
			fmt.Fprintf(w, `{"accessToken":"%d","tokenTtl":18000}`, key.Load())
		case r.Header.Get("Authorization") != fmt.Sprint("Bearer ", key.Load()):
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer there.Close()
	s, err := newSession(Config{Logger: slog.New(slog.DiscardHandler), Process: func() string { return "" }}, Settings{To: there.URL, User: "u", Password: "p"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); s.staySignedIn(ctx) }()
	defer func() { cancel(); <-ended }()
	for _, k := range []int32{1, 2} {
		key.Store(k)
		proctest.Eventually(t, time.Minute, fmt.Sprint("a request succeeds with key ", k), func() error {
			_, err := s.server.Get(ctx, "/x", nil)
			return err
		})
	}
}
