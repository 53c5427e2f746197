package database_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// publishMany publishes the configs prefix0, prefix1 and so on, some minutes ago.
func publishMany(t *testing.T, s *database.Store, prefix string, n int, content string, minutesAgo time.Duration) {
	t.Helper()
	changeMany(t, s, prefix, n, func(n configs.Name, current *configs.Config) (configs.Changes, error) {
		p := configs.Publish{Name: n, Content: content, By: configs.Author{IP: "127.0.0.1"}}
		return p.Apply(current, time.Now().Add(-minutesAgo*time.Minute).UnixMilli())
	})
}

func changeMany(t *testing.T, s *database.Store, prefix string, n int, compute func(configs.Name, *configs.Config) (configs.Changes, error)) {
	t.Helper()
	names := make([]configs.Name, n)
	for i := range names {
		names[i] = name(fmt.Sprint(prefix, i))
	}
	if err := s.Configurations().Change(t.Context(), names, func(current []*configs.Config) (all configs.Changes, _ error) {
		for i, n := range names {
			c, err := compute(n, current[i])
			if err != nil {
				return all, err
			}
			all.Write, all.Remove, all.History = append(all.Write, c.Write...), append(all.Remove, c.Remove...), append(all.History, c.History...)
		}
		return all, nil
	}); err != nil {
		t.Fatal(err)
	}
}

func count(t *testing.T, s *database.Store) int {
	t.Helper()
	all, err := s.Configurations().Load()
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

// await polls the database until a condition holds.
func await(t *testing.T, s *database.Store, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	proctest.Eventually(t, time.Minute, what, func() error {
		if holds() {
			return nil
		}
		<-tick.C
		err := s.Configurations().Sync(t.Context())
		return fmt.Errorf("%+v, %v", s.Status(), err)
	})
}

func settled(s *database.Store) bool { return s.Status() == database.Status{} && s.Health() == nil }

// testRestore checks that nodes serve their copy, and write nothing, while tables are missing or
// incomplete.
func testRestore(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "restored")
	o := options(t, d)
	var reported []database.Status
	o.OnStatus = func(s database.Status) { reported = append(reported, s) }
	s, stop := open(t, o)
	defer stop()
	publishMany(t, s, "c", 20, "1", 1)
	createUser(t, s, "admin", true)
	tables := func() string {
		return d.QueryString(t, "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema IN ('restored', 'public')")
	}
	d.Exec(t, "CREATE TABLE dump AS SELECT * FROM config_info", "ALTER TABLE his_config_info RENAME TO dump_history", "ALTER TABLE users RENAME TO dump_users",
		"DELETE FROM config_info", "DROP TABLE nactor_token_bindings")
	before := tables()
	check := func(when string) {
		t.Helper()
		err := put(t.Context(), s, "new", "1")
		await(t, s, "the restore is reported", func() bool { return s.Status().Restoring })
		if errdefs.KindOf(err) != errdefs.KindUnavailable || count(t, s) != 20 || !s.Accounts().Accounts().Admin("admin") || tables() != before {
			t.Fatalf("%s: %d configs, %s of %s tables, and a write gets %v", when, count(t, s), tables(), before, err)
		}
	}
	check("a running node")
	stop()
	o.OnStatus = nil
	if len(reported) != 1 || !reported[0].Restoring {
		t.Errorf("reported %+v", reported)
	}
	wantOpenError(t, options(t, d), "incomplete: the tables his_config_info are missing")
	record := filepath.Join(o.CopyDir, "tables.json")
	for _, tt := range []struct{ when, from, to string }{
		{"a node with the copy of 0.3.0", record, record + ".away"}, {"a node that starts", record + ".away", record},
	} {
		stop()
		if err := os.Rename(tt.from, tt.to); err != nil {
			t.Fatal(err)
		}
		s, stop = open(t, o)
		defer stop()
		check(tt.when)
	}

	d.Exec(t, "UPDATE dump SET content = 'restored'", "INSERT INTO config_info SELECT * FROM dump",
		"ALTER TABLE dump_users RENAME TO users", "ALTER TABLE dump_history RENAME TO his_config_info")
	await(t, s, "the copy follows", func() bool { return settled(s) })
	if count(t, s) != 20 || get(t, s, "c7").Content != "restored" {
		t.Errorf("%d configs, %+v", count(t, s), get(t, s, "c7"))
	}
	stop()
	if log := startupLog(t, o); tables() != before || !strings.Contains(log, "tokens cannot be revoked") {
		t.Errorf("a table that the dump lacks: %s of %s tables\n%s", tables(), before, log)
	}
}

// testRewind checks that the copy follows backwards, without a failed query to alert it.
func testRewind(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "rewound")
	s, stop := open(t, options(t, d))
	defer stop()
	publishMany(t, s, "c", 200, "good", 5)
	d.Exec(t, "CREATE TABLE dump AS SELECT * FROM config_info", "CREATE TABLE dump_history AS SELECT * FROM his_config_info")
	rewind := func(statements ...string) {
		t.Helper()
		if err := s.Configurations().Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		tx := d.Begin(t)
		tx.Exec(t, append(statements, "DELETE FROM config_info", "INSERT INTO config_info SELECT * FROM dump")...)
		tx.Commit(t)
		await(t, s, "the copy follows", func() bool { return settled(s) && count(t, s) == 200 && get(t, s, "c0").Content == "good" })
	}
	publishMany(t, s, "c", 15, "bad", 1)
	publishMany(t, s, "later", 15, "bad", 1) // they vanish with their history, so they are not kept
	rewind("DELETE FROM his_config_info", "INSERT INTO his_config_info SELECT * FROM dump_history",
		"INSERT INTO his_config_info (id, data_id, group_id, content, op_type) VALUES (0, 'published afterwards', 'G', '', 'I')")
	publish(t, s, "c0", "bad")
	rewind()
}

// testVanished checks that many configs are withdrawn only if the history, an operator or time
// confirms their deletion.
func testVanished(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "vanished")
	s, stop := open(t, options(t, d))
	defer stop()
	for _, prefix := range []string{"kept", "lost", "removed"} {
		publishMany(t, s, prefix, 15, "1", 1)
	}
	o := options(t, d)
	o.KeepVanished = time.Second
	_, stopOther := open(t, o)
	stopOther()
	remove := func(n configs.Name, current *configs.Config) (configs.Changes, error) {
		return configs.Remove(n, current, time.Now().UnixMilli(), configs.Author{}), nil
	}
	changeMany(t, s, "removed", 15, remove)
	other, stopOther := open(t, o)
	defer stopOther()
	if count(t, other) != 30 || !settled(other) {
		t.Errorf("a node that has missed deletions has %d configs: %+v", count(t, other), other.Status())
	}

	d.Exec(t, "DELETE FROM config_info WHERE data_id LIKE 'lost%'")
	await(t, s, "the loss is reported", func() bool { return s.Status() == database.Status{Vanished: 15} })
	if count(t, s) != 30 {
		t.Errorf("%d configs are served", count(t, s))
	}
	changeMany(t, s, "lost", 1, remove)
	publish(t, s, "lost1", "again")
	await(t, s, "two are no longer counted", func() bool { return s.Status().Vanished == 13 })
	if err := s.Reload(t.Context()); err != nil || count(t, s) != 16 || !settled(s) {
		t.Errorf("after a reload: %d configs, %+v, %v", count(t, s), s.Status(), err)
	}
	await(t, other, "the configs expire", func() bool { return settled(other) && count(t, other) == 16 })
}

// replaceTable replaces a table by one with some of its rows, as a restore does. MySQL's tables must be
// older than a second.
func replaceTable(t *testing.T, d databasetest.Database, table, where string) {
	t.Helper()
	dump := "dump_" + table
	d.Exec(t, "ALTER TABLE "+table+" RENAME TO "+dump)
	if d.Platform == databasetest.PostgreSQL {
		d.Exec(t, "CREATE TABLE "+table+" (LIKE "+dump+" INCLUDING ALL)", "ALTER TABLE "+table+" OWNER TO "+d.User)
	} else {
		d.Exec(t, "CREATE TABLE "+table+" LIKE "+dump)
	}
	d.Exec(t, "INSERT INTO "+table+" SELECT * FROM "+dump+" WHERE "+where)
}

// testEvidence checks that many deleted rows block writes only together with evidence of a restore.
func testEvidence(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "evidence")
	o := options(t, d)
	s, stop := open(t, o)
	defer stop()
	publishMany(t, s, "c", 20, "1", 1)
	d.Exec(t, "CREATE TABLE dump AS SELECT * FROM config_info", "DELETE FROM config_info WHERE data_id <> 'c0'", "TRUNCATE TABLE his_config_info")
	await(t, s, "the loss is reported", func() bool {
		if s.Status().Restoring {
			t.Fatal("deleted rows count as a restore")
		}
		return s.Status().Vanished == 19
	})
	stop()

	const loadOne = "INSERT INTO config_info SELECT * FROM dump WHERE data_id = 'c1'"
	o.SettleTime = time.Hour
	s, stop = open(t, o)
	defer stop()
	publish(t, s, "c2", "again")
	compareAfter := func(statement string) error {
		publish(t, s, "c0", statement)
		if err := s.Configurations().Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		d.Exec(t, statement, "DELETE FROM his_config_info") // which causes a comparison
		return s.Configurations().Sync(t.Context())
	}
	if err := compareAfter("SELECT 1"); err != nil || count(t, s) != 20 {
		t.Fatalf("after publishing a deleted config: %d configs, %v", count(t, s), err)
	}
	if err := compareAfter(loadOne); err == nil || !s.Status().Restoring {
		t.Fatalf("after a row has reappeared: %+v, %v", s.Status(), err)
	}

	for _, statements := range [][]string{
		{"UPDATE config_info SET content = 'old', gmt_modified = '2020-01-01' WHERE data_id = 'c0'"},
		{"DELETE FROM config_info"},
		{"TRUNCATE TABLE config_info", loadOne},
	} {
		stop()
		d.Exec(t, statements...)
		s, stop = open(t, o)
		defer stop()
		if err := put(t.Context(), s, "new", "1"); errdefs.KindOf(err) != errdefs.KindUnavailable || count(t, s) != 20 {
			t.Errorf("after %s: %d configs, and a write gets %v", statements, count(t, s), err)
		}
	}
}

// testOutdatedCopy checks which databases a node follows as soon as it has started.
func testOutdatedCopy(t *testing.T, server *databasetest.Server) {
	d, another := server.Create(t, "outdated"), server.Create(t, "outdated_another")
	write := func(d databasetest.Database, change func(*database.Store)) {
		s, stop := open(t, options(t, d))
		defer stop()
		change(s)
	}
	o := options(t, d)
	o.SettleTime = time.Hour
	s, stop := open(t, o)
	defer stop()
	created := time.Now()
	publishMany(t, s, "c", 20, "1", 5)
	publishMany(t, s, "deleted", 10, "1", 5)
	createUser(t, s, "admin", true)
	await(t, s, "a new table gets another creation time", func() bool { return time.Since(created) > time.Second })
	stop()
	start := func(when string, want database.Status, n int, dataID, content string) {
		t.Helper()
		s, stop = open(t, o)
		defer stop()
		if c := get(t, s, dataID); s.Status() != want || count(t, s) != n || c == nil || c.Content != content {
			t.Fatalf("%s: %+v, %d configs, %+v", when, s.Status(), count(t, s), c)
		}
	}

	d.Exec(t, "DELETE FROM config_info WHERE data_id LIKE 'deleted%'", "DELETE FROM his_config_info")
	write(d, func(s *database.Store) { publishMany(t, s, "c", 1, "2", 3) })
	start("newer history", database.Status{}, 20, "c0", "2")

	write(d, func(s *database.Store) { publish(t, s, "c1", "2") })
	replaceTable(t, d, "config_info", "data_id IN ('c0', 'c1')")
	start("newer history, and half of a restore", database.Status{Restoring: true}, 20, "c1", "1")
	replaceTable(t, d, "his_config_info", "data_id = 'c1'")
	start("newer history, and a complete restore", database.Status{}, 2, "c1", "2")

	write(another, func(s *database.Store) { publish(t, s, "a", "1") })
	o.Servers = []string{another.DSN()}
	another.Exec(t, "ALTER TABLE users RENAME TO later")
	start("another database that lacks a table", database.Status{Restoring: true}, 2, "c1", "2")
	another.Exec(t, "ALTER TABLE later RENAME TO users")
	start("another database", database.Status{}, 1, "a", "1")
	if s.Accounts().Accounts().Admin("admin") {
		t.Error("a user of the previous database is left")
	}
}

// testLockedTables checks that a read which waits for one table has not locked another. PostgreSQL could
// abort a restore to resolve that deadlock.
func testLockedTables(t *testing.T, server *databasetest.Server) {
	if server.Platform != databasetest.PostgreSQL {
		return // MySQL aborts the read
	}
	d := server.Create(t, "locked")
	_, stop := open(t, options(t, d))
	defer stop()
	restore := d.Begin(t)
	restore.Exec(t, "LOCK TABLE his_config_info")
	proctest.Eventually(t, time.Minute, "a poll waits", func() error {
		const waiting = "SELECT COUNT(*) FROM pg_stat_activity WHERE datname = 'locked' AND wait_event = 'relation'"
		if n := d.QueryString(t, waiting); n != "1" {
			return fmt.Errorf("%s sessions wait", n)
		}
		return nil
	})
	restore.Exec(t, "LOCK TABLE config_info, config_info_beta, config_info_tag, config_info_gray NOWAIT")
	restore.Commit(t)
}

// testEmptied checks that neither a write nor the first rows of a dump hide that config_info was emptied.
func testEmptied(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "emptied")
	o := options(t, d)
	o.SettleTime = time.Hour
	s, stop := open(t, o)
	defer stop()
	publishMany(t, s, "c", 20, "1", 1)
	d.Exec(t, "CREATE TABLE dump AS SELECT * FROM config_info", "DELETE FROM config_info")
	check := func(when string) {
		t.Helper()
		if err := put(t.Context(), s, "c7", "2"); errdefs.KindOf(err) != errdefs.KindUnavailable || !s.Status().Restoring || count(t, s) != 20 {
			t.Fatalf("%s: %+v, %d configs, and a write gets %v", when, s.Status(), count(t, s), err)
		}
	}
	check("an empty table")
	d.Exec(t, "INSERT INTO config_info SELECT * FROM dump WHERE data_id = 'c0'")
	check("a reload that pauses")
}

// testReappearingRows checks that a row is recognized by more than its id, which a new config can reuse
// and a dump can omit.
func testReappearingRows(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "reappearing")
	o := options(t, d)
	o.SettleTime = time.Hour
	s, stop := open(t, o)
	defer stop()
	publishMany(t, s, "c", 20, "1", 1)
	compareAfter := func(statement string) error {
		publish(t, s, "c0", statement)
		if err := s.Configurations().Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		d.Exec(t, statement, "DELETE FROM his_config_info") // which causes a comparison
		return s.Configurations().Sync(t.Context())
	}
	d.Exec(t, "CREATE TABLE dump AS SELECT * FROM config_info")
	for _, statement := range []string{
		"DELETE FROM config_info WHERE data_id <> 'c0'",
		"INSERT INTO config_info (id, data_id, group_id, content) SELECT id, 'new', group_id, content FROM dump WHERE data_id = 'c1'",
	} {
		if err := compareAfter(statement); err != nil {
			t.Fatalf("after %s: %v", statement, err)
		}
	}
	const columns = "data_id, group_id, tenant_id, content, gmt_modified"
	if compareAfter("INSERT INTO config_info ("+columns+") SELECT "+columns+" FROM dump WHERE data_id = 'c2'") == nil {
		t.Error("an old row with a new id is no evidence")
	}
}

// testStartDuringReload checks a node with an outdated copy beside rows that were deleted by SQL. It keeps
// them if they may be what a dump has not loaded yet.
func testStartDuringReload(t *testing.T, server *databasetest.Server) {
	for i, tt := range []struct {
		deleted, pruned string
		want            int
	}{
		{"last", "none", 45}, {"last", "last", 45}, {"middle", "none", 35}, {"first", "none", 45},
	} {
		d := server.Create(t, fmt.Sprint("start_reload", i))
		o := options(t, d)
		o.SettleTime = time.Hour
		s, stop := open(t, o)
		defer stop()
		publishMany(t, s, "first", 24, "1", 7)
		publishMany(t, s, "middle", 10, "1", 6)
		publishMany(t, s, "c", 1, "1", 6)
		publishMany(t, s, "last", 10, "1", 5)
		stop()
		s, stop = open(t, options(t, d))
		defer stop()
		publish(t, s, "c0", "2")
		stop()
		d.Exec(t, "DELETE FROM config_info WHERE data_id LIKE '"+tt.deleted+"%'", "DELETE FROM his_config_info WHERE data_id LIKE '"+tt.pruned+"%'")
		s, stop = open(t, o)
		defer stop()
		if count(t, s) != tt.want || get(t, s, "c0").Content != "2" || s.Health() != nil {
			t.Errorf("%+v: %d configs, %+v, %v", tt, count(t, s), get(t, s, "c0"), s.Health())
		}
		stop()
	}
}

// testRewindWhileStopped checks a node that has witnessed neither the later configs nor the restore.
func testRewindWhileStopped(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "stopped")
	o := options(t, d)
	s, stop := open(t, o)
	defer stop()
	created := time.Now()
	publishMany(t, s, "c", 5, "1", 5)
	publishMany(t, s, "later", 15, "1", 1)
	await(t, s, "a new table gets another creation time", func() bool { return time.Since(created) > time.Second })
	stop()
	d.Exec(t, "DELETE FROM config_info WHERE data_id LIKE 'later%'")
	replaceTable(t, d, "his_config_info", "data_id LIKE 'c%'")
	s, stop = open(t, o)
	defer stop()
	if count(t, s) != 5 || !settled(s) {
		t.Errorf("%d configs, %+v", count(t, s), s.Status())
	}
}

// testUsersVanished checks a restore that dies before it has loaded the users.
func testUsersVanished(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "nousers")
	s, stop := open(t, options(t, d))
	defer stop()
	createUser(t, s, "admin", true)
	created := time.Now()
	await(t, s, "a new table gets another creation time", func() bool { return time.Since(created) > time.Second })
	d.Exec(t, "ALTER TABLE users RENAME TO dump")
	d.Exec(t, "CREATE TABLE users AS SELECT * FROM dump WHERE 1 = 0")
	if d.Platform == databasetest.PostgreSQL {
		d.Exec(t, "ALTER TABLE users OWNER TO "+d.User)
	}
	await(t, s, "the loss is reported", func() bool { return s.Status() == database.Status{Vanished: 1} })
	if !s.Accounts().Accounts().Admin("admin") {
		t.Error("the administrator is gone")
	}
	if err := s.Reload(t.Context()); err != nil || len(s.Accounts().Accounts().Tables().Users) > 0 {
		t.Errorf("after a reload: %+v, %v", s.Accounts().Accounts().Tables(), err)
	}
}

// testIDs checks that another server's changes are seen whatever the ids are.
func testIDs(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "ids")
	d.Exec(t, "INSERT INTO config_info (id, data_id, group_id, content) VALUES (-5, 'negative', 'DEFAULT_GROUP', '1')",
		"INSERT INTO his_config_info (nid, id, data_id, group_id, content, op_type) VALUES (1000000, 0, 'ahead', 'G', '', 'I')")
	writer, stopWriter := open(t, options(t, d))
	defer stopWriter()
	reader, stopReader := open(t, options(t, d))
	defer stopReader()
	if get(t, reader, "negative") == nil {
		t.Error("a row with a negative id is not served")
	}
	publishMany(t, writer, "imported", 50, "1", 0)
	if err := reader.Configurations().Sync(t.Context()); err != nil || count(t, reader) != 51 {
		t.Errorf("%d configs after an import: %v", count(t, reader), err)
	}
	truncate := "TRUNCATE TABLE his_config_info"
	if d.Platform == databasetest.PostgreSQL {
		truncate += " RESTART IDENTITY"
	}
	for i, statement := range []string{"SELECT 1", truncate, truncate, "UPDATE config_info SET id = id + 1000"} {
		d.Exec(t, statement)
		publish(t, writer, "a", fmt.Sprint(i))
		if err := reader.Configurations().Sync(t.Context()); err != nil || get(t, reader, "a") == nil || get(t, reader, "a").Content != fmt.Sprint(i) {
			t.Errorf("after %s: %+v, %v", statement, get(t, reader, "a"), err)
		}
	}
	await(t, reader, "the new id is known", func() bool { return get(t, reader, "negative").ID == 995 })
}

// testRemedies checks what operators do after a change by SQL. The stores do not run, so that no poll
// finds the change.
func testRemedies(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "remedies")
	s, err := database.Open(t.Context(), options(t, d))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	notified := 0
	shared := database.Shared{Store: s, ConfigsChanged: func(names []configs.Name) { notified += len(names) }}.Configurations()
	for _, tt := range []struct {
		edit, content string
		open          bool // in the console, before publishing
		history       string
	}{{"", "1", false, "1"}, {"", "1", false, "1"}, {"2", "2", false, "2"}, {"3", "3", true, "3"}} {
		if tt.edit != "" {
			d.Exec(t, "UPDATE config_info SET content = '"+tt.edit+"'")
		}
		if tt.open {
			if s.Refresh(t.Context(), name("a").Key); get(t, s, "a").Content != tt.edit {
				t.Errorf("the console shows %+v", get(t, s, "a"))
			}
		}
		notified = 0
		p := configs.Publish{Name: name("a"), Content: tt.content}
		if err := shared.Change(t.Context(), []configs.Name{p.Name}, func(current []*configs.Config) (configs.Changes, error) {
			return p.Apply(current[0], time.Now().UnixMilli())
		}); err != nil {
			t.Fatal(err)
		}
		history, md5 := d.QueryString(t, "SELECT COUNT(*) FROM his_config_info"), d.QueryString(t, "SELECT md5 FROM config_info")
		if notified != 1 || history != tt.history || md5 != configs.MD5(tt.content) || get(t, s, "a").Content != tt.content {
			t.Errorf("%+v: %d notifications, %s history entries, MD5 %s, %+v", tt, notified, history, md5, get(t, s, "a"))
		}
	}

	running, stop := open(t, options(t, d))
	defer stop()
	d.Exec(t, "UPDATE config_info SET c_desc = 'by hand'")
	if err := running.Reload(t.Context()); err != nil || get(t, running, "a").Desc != "by hand" {
		t.Errorf("after a reload: %+v, %v", get(t, running, "a"), err)
	}
}

// testLargeHistory lists and prunes more history entries than one statement handles.
func testLargeHistory(t *testing.T, server *databasetest.Server) {
	tier.Full(t)
	d := createTables(t, server, "large_history")
	d.Exec(t, "CREATE TABLE digits (n int)", "INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10)",
		`INSERT INTO his_config_info (id, data_id, group_id, content, op_type) SELECT 0, CONCAT(a.n, '.', b.n, '.', c.n, '.', e.n), 'G', '', 'I'
			FROM digits a, digits b, digits c, digits e`, "UPDATE his_config_info SET gmt_modified = '2020-01-01' WHERE data_id LIKE '3.%'")
	s, stop := open(t, options(t, d))
	defer stop()
	err := s.Configurations().PruneHistory(t.Context(), time.Now().Add(-48*time.Hour).UnixMilli())
	keys, listErr := s.Configurations().HistoryKeys(configs.MainHistory)
	if err != nil || listErr != nil || len(keys) != 10*11*11*11 {
		t.Errorf("%d configs have a history: %v, %v", len(keys), err, listErr)
	}
}

// testSplitProxy checks that writes work if transactions find other table versions than polls do, as
// behind a proxy that sends reads to a replica.
func testSplitProxy(t *testing.T, server *databasetest.Server) {
	if server.Platform != databasetest.PostgreSQL {
		return // MySQL cannot hide a table for one transaction
	}
	d := createTables(t, server, "split")
	d.Exec(t, "CREATE SCHEMA other AUTHORIZATION "+d.User, "CREATE TABLE other.config_info_aggr (id int)",
		`CREATE FUNCTION split() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN SET LOCAL search_path = other, public; RETURN NEW; END $$`,
		"CREATE TRIGGER split BEFORE INSERT ON config_info FOR EACH ROW EXECUTE FUNCTION split()")
	s, stop := open(t, options(t, d))
	defer stop()
	publish(t, s, "a", "1")
}

// testSwitchover moves an address to another server. The old one stays up, and keeps its connections.
func testSwitchover(t *testing.T, server *databasetest.Server) {
	old, next := createTables(t, server, "switchover"), createTables(t, databasetest.Start(t, server.Platform), "switchover")
	var target atomic.Value
	target.Store(old.Addr)
	behindProxy := old
	behindProxy.Addr = proxy(t, func() (string, io.Writer) { return target.Load().(string), io.Discard })
	s, stop := open(t, options(t, behindProxy))
	defer stop()
	publish(t, s, "a", "0")
	target.Store(next.Addr)
	await(t, s, "writes reach the new server", func() bool {
		return put(t.Context(), s, "a", "1") == nil && next.QueryString(t, "SELECT COUNT(*) FROM config_info") == "1"
	})
}
