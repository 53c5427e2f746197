package bridge

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
)

// The copies of two changes time out. The first arrives after whatever has followed.
func TestEarlierOfTwoLateCopies(t *testing.T) {
	v1, v2, v3 := merge.Fields{"content": "1"}, merge.Fields{"content": "2"}, merge.Fields{"content": "3"}
	for name, tt := range map[string]struct {
		between [][2]merge.Fields // local and remote
		pause   time.Duration
		err     error
		local   merge.Fields
		pulled  bool
	}{
		"before the second":        {local: v3},
		"after the second":         {between: [][2]merge.Fields{{v3, v3}}, local: v3},
		"after a local deletion":   {},
		"after both deletions":     {between: [][2]merge.Fields{{nil, nil}}},
		"too late to be that copy": {between: [][2]merge.Fields{{v3, v3}}, pause: maxWriteDelay, local: v3, pulled: true},
		"again, so by a person":    {between: [][2]merge.Fields{{v3, v2}, {v3, v3}}, local: v3, pulled: true},
		"rejected, so by a person": {between: [][2]merge.Fields{{v3, v3}}, err: &nacosclient.StatusError{Status: 403}, local: v3, pulled: true},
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
			if step(tt.local, v2); w.pulled != tt.pulled {
				t.Errorf("%s: copied from the remote: %t, want %t", name, w.pulled, tt.pulled)
			}
		})
	}
}
