package database_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
)

// testOutage kills the server during publishing. Acknowledged writes survive, reads keep working,
// and writes recover automatically.
func testOutage(t *testing.T, server *databasetest.Server) {
	s, stop := open(t, options(t, server.Create(t, "outage")))
	defer stop()
	publish(t, s, "always", "there")
	var acknowledged [4]atomic.Int64 // each writer's latest acknowledged value
	load, end := context.WithCancel(t.Context())
	defer end()
	var writers sync.WaitGroup
	for w := range acknowledged {
		writers.Go(func() {
			for i := int64(1); load.Err() == nil; i++ {
				switch err := put(load, s, fmt.Sprint("writer", w), fmt.Sprint(i)); {
				case err == nil:
					acknowledged[w].Store(i)
				case errdefs.KindOf(err) != errdefs.KindUnavailable:
					t.Errorf("failed with %v", err)
				}
				if c := get(t, s, "always"); c == nil {
					t.Error("a config is missing")
				}
			}
		})
	}
	awaitProgress := func(when string) {
		t.Helper()
		for w := range acknowledged {
			before := acknowledged[w].Load()
			proctest.Eventually(t, time.Minute, when, func() bool { return acknowledged[w].Load() > before+1 })
		}
	}
	awaitProgress("writing works")
	server.Kill()
	proctest.Eventually(t, time.Minute, "the outage is detected", func() bool { return s.Health() != nil })
	server.Restart()
	awaitProgress("writing works again")
	end()
	writers.Wait()
	proctest.Eventually(t, time.Minute, "healthy", s.Health)
	for w := range acknowledged {
		name, minValue := fmt.Sprint("writer", w), acknowledged[w].Load()
		var last int64
		if _, err := fmt.Sscan(get(t, s, name).Content, &last); err != nil || last < minValue {
			t.Errorf("%s: %d was acknowledged, %d is stored, %v", name, minValue, last, err)
		}
	}
}

// testUnavailable checks a node whose database is down: it starts from its local copy, rejects
// writes promptly with the reason, and recovers automatically.
func testUnavailable(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "away")
	o := options(t, d)
	o.Servers = append([]string{strings.Replace(d.DSN(), d.Addr[len("127.0.0.1:"):], "1", 1)}, o.Servers...) // nothing listens at the first address
	s, stop := open(t, o)
	defer stop()
	publish(t, s, "a", "1")
	createUser(t, s, "admin", true)
	if ok, err := s.Namespaces().CreateNamespace(t.Context(), naming.Namespace{ID: "dev", Name: "Development"}); !ok || err != nil {
		t.Fatal(ok, err)
	}
	stop()

	// The default timeout ends a write to a paused database: nothing else would.
	defaultTimeout := o
	defaultTimeout.QueryTimeout = 0
	s, stop = open(t, defaultTimeout)
	defer stop()
	server.Pause()
	var err error
	proctest.Eventually(t, time.Minute, "a write times out", func() bool {
		err = put(t.Context(), s, "a", "2")
		return err != nil
	})
	if errdefs.KindOf(err) != errdefs.KindUnavailable || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a paused database: %v", err)
	}
	server.Continue()
	stop()

	server.Kill()
	s, stop = open(t, o)
	defer stop()
	if c := get(t, s, "a"); c == nil || !s.Accounts().Accounts().Admin("admin") || len(s.Namespaces().Namespaces()) != 1 {
		t.Errorf("a node that starts without its database has %v, %v, %v", c, s.Accounts().Accounts().Tables(), s.Namespaces().Namespaces())
	}
	for what, err := range map[string]error{
		"publish":          put(t.Context(), s, "a", "3"),
		"remove user":      s.Accounts().Change(t.Context(), auth.RemoveUser{Name: "x"}),
		"remove namespace": s.Namespaces().RemoveNamespace(t.Context(), "dev"),
	} {
		if errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "database") {
			t.Errorf("%s without a database: %v", what, err)
		}
	}
	server.Restart()
	proctest.Eventually(t, time.Minute, "writing works again", func() error { return put(t.Context(), s, "a", "4") })
	stop()

	if server.Platform == databasetest.MySQL { // as after a failover
		s, stop := open(t, o)
		d.Exec(t, "SET GLOBAL read_only = 1")
		proctest.Eventually(t, time.Minute, "the read-only database is detected", func() bool { return s.Health() != nil })
		if err := put(t.Context(), s, "a", "5"); errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "read-only") {
			t.Errorf("published to a read-only database: %v", err)
		}
		d.Exec(t, "SET GLOBAL read_only = 0")
		proctest.Eventually(t, time.Minute, "healthy", s.Health)
		stop()
	}

	// Without a local copy the node cannot start; a damaged one is rebuilt.
	server.Kill()
	noCopy := o
	noCopy.CopyDir = t.TempDir()
	if s, err := database.Open(t.Context(), noCopy); err == nil {
		t.Error("a node started with neither a database nor a local copy")
		s.Close()
	}
	identity := filepath.Join(o.CopyDir, "configurations", "identity.json")
	newer := []byte(`{"storeId":"x","schema":7}`)
	if err := os.WriteFile(identity, newer, 0o600); err != nil {
		t.Fatal(err)
	}
	if s, err := database.Open(t.Context(), o); !errors.Is(err, persistence.ErrNewer) {
		t.Errorf("a local copy from a newer release, with the database down: %v", err)
		if err == nil {
			s.Close()
		}
	}
	if text, err := os.ReadFile(identity); !bytes.Equal(text, newer) {
		t.Errorf("the local copy from a newer release was modified: %s, %v", text, err)
	}
	server.Restart()
	_, stop = open(t, o)
	stop()
	files, err := filepath.Glob(filepath.Join(o.CopyDir, "configurations", "*.db"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if err := os.WriteFile(files[0], []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, stop = open(t, o)
	defer stop()
	if c := get(t, s, "a"); c == nil || c.Content != "4" {
		t.Errorf("after damage to the copy: %v", c)
	}
}

func put(ctx context.Context, s *database.Store, dataID, text string) error {
	p := configs.Publish{Name: name(dataID), Content: text}
	return s.Configurations().Change(ctx, []configs.Name{p.Name}, func(current []*configs.Config) (configs.Changes, error) {
		return p.Apply(current[0], time.Now().UnixMilli())
	})
}

func publish(t *testing.T, s *database.Store, dataID, text string) {
	t.Helper()
	if err := put(t.Context(), s, dataID, text); err != nil {
		t.Fatal(err)
	}
}

func name(dataID string) configs.Name {
	return configs.Name{Key: configs.Key{Group: "DEFAULT_GROUP", DataID: dataID}}
}

func get(t *testing.T, s *database.Store, dataID string) *configs.Config {
	t.Helper()
	c, err := s.Configurations().Get(name(dataID))
	if err != nil {
		t.Error(err)
	}
	return c
}

func createUser(t *testing.T, s *database.Store, name string, admin bool) {
	t.Helper()
	if err := s.Accounts().Change(t.Context(), auth.CreateUser{User: auth.User{Name: name, Hash: "hash of " + name}, Admin: admin}); err != nil {
		t.Fatal(err)
	}
}
