package service_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"nactor/internal/naming"
)

func TestRefreshForAnotherOwnerUndoesNoWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outdated := func(enabled bool) naming.Record {
			o := &naming.Override{Weight: 9, InheritsWeight: true, Enabled: enabled}
			return naming.Record{Kind: naming.RecordOverride, Key: key, Addr: persistent.Addr(), Override: o}
		}
		r := start(t, false)
		r.views.Apply([]naming.Record{stored, outdated(true)})
		r.writeRemotely(nil, outdated(false))
		for _, want := range []error{naming.ErrStale, nil, nil} {
			if err := r.RefreshOverrides(t.Context(), key); !errors.Is(err, want) {
				t.Fatalf("got %v, want %v", err, want)
			}
		}
		if o := r.views.View(key).Overrides[persistent.Addr()]; o.Enabled || o.Weight != persistent.Weight || len(r.log) != 1 {
			t.Errorf("got %+v after %d writes, want it offline with the registered weight after one", o, len(r.log))
		}
	})
}
