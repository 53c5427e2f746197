package database_test

import (
	"sync"
	"testing"
	"time"

	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
)

func idOf(t *testing.T, o database.Options) string {
	s, stop := open(t, o)
	defer stop()
	return s.ID()
}

// testIdentity checks that the nodes of a database agree on its ID, or know none.
func testIdentity(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "identity")
	d.Exec(t, "DROP TABLE nactor_database")
	limited := d.AddUser(t, "limited_identity")
	if d.Platform == databasetest.MySQL {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON identity.* TO limited_identity")
	} else {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO limited_identity")
	}
	if id := idOf(t, options(t, limited)); id != "" {
		t.Errorf("a user who may create no table has the ID %q", id)
	}

	var ids [3]string
	var starting sync.WaitGroup
	for i := range ids {
		o := options(t, d)
		starting.Go(func() {
			s, err := database.Open(t.Context(), o)
			if err == nil {
				ids[i], err = s.ID(), s.Close()
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	starting.Wait()
	id := ids[0]
	if id == "" || ids != [3]string{id, id, id} || id == idOf(t, options(t, server.Create(t, "identity_another"))) {
		t.Fatalf("nodes that start at once have the IDs %q, and another database must have another", ids)
	}

	o := options(t, d)
	s, stop := open(t, o)
	defer stop()
	publish(t, s, "a", "1")
	d.Exec(t, "DROP TABLE nactor_database") // as in an old dump
	await(t, s, "the ID is unknown", func() bool { return s.ID() == "" })
	stop()
	o.SettleTime = time.Hour
	s, stop = open(t, o)
	defer stop()
	if s.ID() != id {
		t.Errorf("the same data has the ID %q, want %q", s.ID(), id)
	}
	d.Exec(t, "UPDATE nactor_database SET id = 'of a dump'")
	await(t, s, "the old ID is dropped", func() bool { return s.ID() != id })
	if got, started := s.ID(), idOf(t, options(t, d)); got != "" || started != "of a dump" {
		t.Errorf("a running node reports %q before all nodes can have followed, and a new one %q", got, started)
	}
}
