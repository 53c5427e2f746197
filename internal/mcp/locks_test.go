package mcp

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"nactor/internal/rollout/rollouttest"
)

// The second change arrives at another node while the first is about to write its configs.
func TestConcurrentChangesTakeTurns(t *testing.T) {
	type change = func(*testing.T, Session) error
	write := func(mode Mode, port, id string) change {
		return func(t *testing.T, s Session) error {
			d := draft("a", "1", port)
			d.Override = true
			d.Server.ID = id
			_, err := s.Write(t.Context(), mode, d)
			return err
		}
	}
	remove := func(t *testing.T, s Session) error { return s.Delete(t.Context(), Selector{Name: "a"}) }
	for name, tt := range map[string]struct {
		exists        bool
		first, second change
		status, want  string
	}{
		"updates":           {true, write(Update, "81", ""), write(Update, "82", ""), ok, "1 of 1* :82"},
		"releases":          {false, write(Release, "81", ""), write(Release, "82", ""), "409", "1 of 1* :81"},
		"replicas":          {false, write(Release, "", ""), write(Release, "", ""), ok, "1 of 1*"},
		"different IDs":     {false, write(Create, "81", uuid.NewString()), write(Create, "82", uuid.NewString()), "409", "1 of 1* :81"},
		"delete and update": {true, remove, write(Update, "82", ""), "404", "404"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var documents rollouttest.Documents
				r := newRig(t)
				r.Locks = NewLocks(&documents)
				other := r.Session
				other.Registry = &Registry{Configs: r.Configs, Services: r.Services, Locks: NewLocks(&documents)}
				if tt.exists {
					r.release(draft("a", "1", "80"))
				}
				second := make(chan error, 1)
				r.store.beforeChange = func() {
					go func() { second <- tt.second(t, other) }()
					synctest.Wait()
				}
				r.must(tt.first(t, r.Session))
				if err := <-second; status(err) != tt.status {
					t.Errorf("the second change got %v, want %s", err, tt.status)
				}
				r.expect("a", "", tt.want)
			})
		})
	}
}

func TestLockOfADeadNodeExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var documents rollouttest.Documents
		r := newRig(t)
		r.Locks = NewLocks(&documents)
		_, err := documents.PutDocument(t.Context(), lockNames([]string{"a"})[0], 0, []byte(locked))
		r.must(err)
		r.release(draft("b", "1", "81"))
		if _, err := r.Write(t.Context(), Release, draft("a", "1", "")); err == nil {
			t.Error("a locked server was written")
		}
		time.Sleep(leaseTime)
		r.release(draft("a", "1", "81"))
	})
}
