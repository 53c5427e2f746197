package mcp

import (
	"context"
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
					time.Sleep(2 * leaseTime) // so the lease must be renewed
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

func TestWriteOutlastsTheLocksOfADeadProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var documents rollouttest.Documents
		r := newRig(t)
		renamed := draft("b", "2", "82")
		renamed.Server.ID = r.release(draft("a", "1", "81"))
		for _, name := range lockNames([]string{"a", "b", renamed.Server.ID}) {
			_, err := documents.PutDocument(t.Context(), name, 0, []byte("a dead process"))
			r.must(err)
		}
		r.Locks = NewLocks(&documents)
		r.release(renamed)
	})
}

// leaderless is a store whose writes take effect, but are not acknowledged before an election.
type leaderless struct {
	rollouttest.Documents
	elected time.Time
}

func (s *leaderless) PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error) {
	version, err := s.Documents.PutDocument(ctx, name, version, value)
	select {
	case <-time.After(time.Until(s.elected)):
		return version, err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func TestWriteWithoutARaftLeader(t *testing.T) {
	for name, tt := range map[string]struct {
		outage     time.Duration
		port, want string
	}{
		"configs need none":          {time.Hour, "", "1 of 1*"},
		"a fixed address awaits one": {3 * time.Second, "81", "1 of 1* :81"},
		"but not forever":            {time.Hour, "81", "404"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.Locks = NewLocks(&leaderless{elected: time.Now().Add(tt.outage)})
				_, err := r.Write(t.Context(), Release, draft("a", "1", tt.port))
				if fails := tt.want == "404"; (err != nil) != fails {
					t.Errorf("got the error %v, want one: %t", err, fails)
				}
				r.expect("a", "", tt.want)
			})
		})
	}
}
