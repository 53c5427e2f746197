package actors_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/internal/naming"
)

// forgetfulStore rejects its first write and applies none, so each visit of an outdated override writes.
type forgetfulStore struct{ writes atomic.Int64 }

func (s *forgetfulStore) Commit(_ []naming.Record, done func(error)) {
	if s.writes.Add(1) == 1 {
		done(naming.ErrStale)
		return
	}
	done(nil)
}

func TestRefreshForOldOwnersFollowsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &forgetfulStore{}
		cfg := actors.Config{Store: store, OldOwners: func() []string { return []string{"b"} }}
		n := actorstest.Start(t, cfg, func(string, string, proto.Message) {})
		n.SetTopology(actorstest.OwnedBy("b"))
		for i, want := range []int64{2, 3} {
			in := instance(i, false)
			outdated := &naming.Override{Weight: 9, InheritsWeight: true}
			n.Views.Apply([]naming.Record{in.Record(key), {Kind: naming.RecordOverride, Key: key, Addr: in.Addr(), Override: outdated}})
			time.Sleep(3 * time.Second)
			if got := store.writes.Load(); got != want {
				t.Errorf("%d writes after change %d, want %d", got, i+1, want)
			}
		}
	})
}
