package database_test

import (
	"context"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
)

// proxy starts a TCP proxy and returns its address. For each connection, route returns the server, and a
// writer that gets the client's messages before the server does.
func proxy(t *testing.T, route func() (addr string, observer io.Writer)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			addr, observer := route()
			db, err := net.Dial("tcp", addr)
			if err != nil {
				t.Error(err)
				return
			}
			running.Go(func() { _, _ = io.Copy(db, io.TeeReader(client, observer)); db.Close() }) // an error ends the connection too
			running.Go(func() { _, _ = io.Copy(client, db); client.Close() })
		}
	})
	return l.Addr().String()
}

type observer func(message string)

func (o observer) Write(p []byte) (int, error) { o(string(p)); return len(p), nil }

// addAndRemove publishes and deletes a config, creates and deletes a user, and syncs after each step.
func addAndRemove(t *testing.T, s *database.Store) {
	t.Helper()
	for _, step := range []func(){
		func() { publishMany(t, s, "new", 1, "1", 0) },
		func() {
			changeMany(t, s, "new", 1, func(n configs.Name, current *configs.Config) (configs.Changes, error) {
				return configs.Remove(n, current, time.Now().UnixMilli(), configs.Author{}), nil
			})
		},
		func() { createUser(t, s, "ann", false) },
		func() {
			if err := s.Accounts().Change(t.Context(), auth.RemoveUser{Name: "ann"}); err != nil {
				t.Fatal(err)
			}
		},
	} {
		step()
		if err := s.Configurations().Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// testSplitReads checks that rows are read only where a proxy cannot choose a replica: in a transaction,
// after a locking read.
func testSplitReads(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "split_reads")
	rows := regexp.MustCompile(`SELECT (id, data_id|username|tenant_id).* FROM `)
	var started atomic.Bool
	var reads atomic.Int64
	direct := d.Addr
	d.Addr = proxy(t, func() (string, io.Writer) {
		var inTransaction, pinned bool
		return direct, observer(func(message string) {
			switch lower := strings.ToLower(message); {
			case strings.Contains(lower, "start transaction"), strings.Contains(lower, "begin isolation"):
				inTransaction, pinned = true, pinned || strings.Contains(lower, "serializable")
			case strings.Contains(lower, "serializable"), strings.Contains(message, "FOR UPDATE"):
				pinned = true
			case strings.HasSuffix(strings.TrimRight(lower, "\x00"), "commit"):
				inTransaction, pinned = false, false
			case started.Load() && rows.MatchString(message):
				if reads.Add(1); !inTransaction || !pinned {
					t.Errorf("a replica may get %q", message)
				}
			}
		})
	})
	s, stop := open(t, options(t, d))
	defer stop()
	started.Store(true)
	addAndRemove(t, s)
	if reads.Load() == 0 {
		t.Error("the proxy has seen no reads")
	}
}

// testAlteredTable checks that a table is not taken for dropped if the catalog omits it for a moment, as
// MariaDB's does during an ALTER TABLE.
func testAlteredTable(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "altered_table")
	var armed, hidden, shown atomic.Bool
	behindProxy := d
	behindProxy.Addr = proxy(t, func() (string, io.Writer) {
		return d.Addr, observer(func(message string) {
			if strings.Contains(message, "information_schema.tables") && armed.Swap(false) {
				d.Exec(t, "ALTER TABLE users RENAME TO altering")
				hidden.Store(true)
			}
			if strings.Contains(message, "information_schema.columns") && hidden.Swap(false) {
				d.Exec(t, "ALTER TABLE altering RENAME TO users")
				shown.Store(true)
			}
		})
	})
	o := options(t, behindProxy)
	o.QueryTimeout = time.Hour // a poll waits for the catalog
	o.SettleTime = time.Hour
	s, stop := open(t, o)
	defer stop()
	armed.Store(true)
	if err := s.Configurations().Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !shown.Load() {
		t.Fatal("the store has not read the catalog")
	}
	createUser(t, s, "ann", false)
}

// testSlowCatalog checks that writes, polls and comparisons go on while information_schema hangs, and
// that a write still notices a restore.
func testSlowCatalog(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "slow_catalog")
	var catalog sync.RWMutex
	behindProxy := d
	behindProxy.Addr = proxy(t, func() (string, io.Writer) {
		return d.Addr, observer(func(message string) {
			if strings.Contains(message, "information_schema") {
				catalog.RLock()
				defer catalog.RUnlock()
			}
		})
	})
	o := options(t, behindProxy)
	o.QueryTimeout = 20 * time.Second // a request that reads the catalog fails
	s, stop := open(t, o)
	defer stop()
	created := time.Now()
	createUser(t, s, "admin", true)
	publishMany(t, s, "c", 5, "1", 1)

	catalog.Lock()
	defer catalog.Unlock()
	addAndRemove(t, s)
	d.Exec(t, "UPDATE config_info SET content = 'by hand'")
	await(t, s, "a comparison finds the change", func() bool { return get(t, s, "c4").Content == "by hand" })

	await(t, s, "a new table gets another creation time", func() bool { return time.Since(created) > time.Second })
	replaceTable(t, d, "config_info", "data_id = 'c0'")
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if put(ctx, s, "new", "1") == nil {
		t.Error("a write went into a half-loaded table")
	}
}
