package bridge

import (
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
)

// The copies of two changes time out. The first arrives after whatever has followed.
func TestEarlierOfTwoLateCopies(t *testing.T) {
	version := func(content string) merge.Fields { return merge.Fields{"content": content, "type": "text"} }
	v1, v2, v3 := version("1"), version("2"), version("3")
	synced := [][2]merge.Fields{{v3, v3}}
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for name, tt := range map[string]struct {
		err           error
		between       [][2]merge.Fields // local and remote
		pause         time.Duration
		local, remote merge.Fields
		pulled        bool
	}{
		"before the second":      {local: v3, remote: v2},
		"after the second":       {between: synced, local: v3, remote: v2},
		"after a local deletion": {remote: v2},
		"after both deletions":   {between: [][2]merge.Fields{{nil, nil}}, remote: v2},
		"after a server error":   {err: &nacosclient.StatusError{Status: 500}, local: v3, remote: v2},
		"after a gRPC timeout":   {err: status.Error(codes.DeadlineExceeded, ""), local: v3, remote: v2},

		// These are a person's changes.
		"too late":                {between: synced, pause: maxWriteDelay, local: v3, remote: v2, pulled: true},
		"a second time":           {between: [][2]merge.Fields{{v3, v2}, {v3, v3}}, local: v3, remote: v2, pulled: true},
		"with another type":       {remote: merge.Fields{"content": "2", "type": "yaml"}, between: [][2]merge.Fields{{nil, nil}}, pulled: true},
		"after a remote deletion": {between: [][2]merge.Fields{{v3, v3}, {v3, nil}}, remote: v2, pulled: true},
		"it was rejected":         {err: &nacosclient.StatusError{Status: 403}, between: synced, local: v3, remote: v2, pulled: true},
		"it was not sent":         {err: errChanging, between: synced, local: v3, remote: v2, pulled: true},
		"it was refused":          {err: errors.Join(&nacosclient.TransportError{}, refused), between: synced, local: v3, remote: v2, pulled: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, err := loadBaseline(memoryDocuments{}, Settings{ID: "id"})
			if err != nil {
				t.Fatal(err)
			}
			cfg := Config{Documents: memoryDocuments{}, Logger: slog.New(slog.DiscardHandler)}
			y, w := &syncer{comparer: &comparer{cfg: cfg, baseline: b}}, &slowRemote{err: tt.err}
			step := func(local, remote merge.Fields) {
				o := &object{subject: subject{Kind: KindConfig}, State: merge.State{Local: local, Remote: remote, Absence: merge.Deleted}, writer: w}
				_, _ = y.apply(t.Context(), o, map[string]sentWrite{})
			}
			for _, sides := range append([][2]merge.Fields{{v1, v1}, {v2, v1}, {v3, v1}}, tt.between...) {
				step(sides[0], sides[1])
			}
			time.Sleep(tt.pause)
			w.pulled = false
			if step(tt.local, tt.remote); w.pulled != tt.pulled {
				t.Errorf("%s: copied from the remote: %t, want %t", name, w.pulled, tt.pulled)
			}
		})
	}
}
