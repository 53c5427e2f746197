package bridge

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/harness/distrosim"
	"nactor/test/harness/proctest"
)

// The remote's key changes, which invalidates all tokens that it has issued.
func TestLoginAfterKeyChange(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		var key atomic.Int32
		remote := t.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/nacos/v1/auth/users/login":
				fmt.Fprintf(w, `{"accessToken":"%d","tokenTtl":18000}`, key.Load())
			case r.Header.Get("Authorization") != fmt.Sprint("Bearer ", key.Load()):
				w.WriteHeader(http.StatusForbidden)
			}
		}))
		s, err := New(Config{Logger: slog.New(slog.DiscardHandler), ProcessID: func() string { return "" }}).newSession(Settings{To: "http://" + remote, User: "u", Password: "p"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); s.refreshToken(ctx) }()
		defer func() { cancel(); <-done }()
		for _, k := range []int32{1, 2} {
			key.Store(k)
			proctest.Eventually(t, time.Minute, fmt.Sprint("a request succeeds with key ", k), func() error {
				_, err := s.server.Get(ctx, "/x", nil)
				return err
			})
		}
	})
}
