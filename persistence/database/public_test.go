package database_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
	"nactor/internal/naming"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
)

const nacosMarker = "nacos_namespace_migrate"

// addRow inserts a config and a beta release of it, whose content is their tenant_id in brackets.
func addRow(t *testing.T, d databasetest.Database, dataID, tenant, user string, year int) {
	values := fmt.Sprintf("'%s', 'DEFAULT_GROUP', '%s', '[%[2]s]', '%s', '%d-01-01 00:00:00'", dataID, tenant, user, year)
	const columns = "data_id, group_id, tenant_id, content, src_user, gmt_modified"
	d.Exec(t, "INSERT INTO config_info ("+columns+") VALUES ("+values+")",
		"INSERT INTO config_info_gray ("+columns+", gray_name, gray_rule) VALUES ("+values+", 'beta', '{}')")
}

// served returns the data IDs with their content, and checks that the beta releases have the same.
func served(t *testing.T, s *database.Store) string {
	t.Helper()
	all, err := s.Configurations().Load()
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, k := range slices.SortedFunc(maps.Keys(all), configs.Key.Compare) {
		if e := all[k]; e.Main == nil || e.Beta == nil || e.Beta.MD5 != e.Main.MD5 {
			t.Fatalf("%s: %+v", k, e)
		}
		list = append(list, k.DataID+get(t, s, k.DataID).Content)
	}
	return strings.Join(list, " ")
}

// named returns the data IDs in the note with the given words.
func named(notes []database.Note, words string) string {
	var list []string
	for _, n := range notes {
		for _, name := range n.Names {
			if strings.Contains(n.Found, words) && !strings.HasSuffix(name, " beta") {
				list = append(list, strings.TrimPrefix(name, "public/DEFAULT_GROUP/"))
			}
		}
	}
	return strings.Join(list, " ")
}

// testPublicRows checks which rows of the public namespace are served, as one database gains the signs
// of Nacos 3. The local copy stays the same.
func testPublicRows(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "public_rows")
	o := options(t, d)
	check := func(publicOnly bool, want, undecided, unpaired, hidden string) {
		t.Helper()
		o.PublicOnly = publicOnly
		s, stop := open(t, o)
		defer stop()
		if got := served(t, s); got != want || s.Status() != (database.Status{}) {
			t.Errorf("served %s, want %s; %+v", got, want, s.Status())
		}
		inspected, err := database.Inspect(t.Context(), o)
		for _, notes := range [][]database.Note{s.Notes(), inspected} {
			if named(notes, "differ") != undecided || named(notes, "does not find") != unpaired || named(notes, "hidden") != hidden {
				t.Errorf("notes: %+v, %v", notes, err)
			}
		}
	}
	addRow(t, d, "both", "", "ann", 2020)
	addRow(t, d, "both", "public", "ann", 2021)
	addRow(t, d, "old", "", "ann", 2020)
	check(false, "both[] old[]", "both", "", "")
	check(true, "both[public] old[]", "", "old", "")

	addRow(t, d, "copy", "", "ann", 2022) // edited by Nacos 2 after a rollback
	addRow(t, d, "copy", "public", nacosMarker, 2021)
	addRow(t, d, "dup", "", nacosMarker, 2022)
	addRow(t, d, "dup", "public", "ann", 2021)
	check(false, "both[public] copy[] dup[public] old[]", "both", "old", "")

	d.Exec(t, "CREATE TABLE ai_resource (id bigint PRIMARY KEY, type text, name text)", "INSERT INTO ai_resource VALUES (1, 'prompt', 'hello'), (2, 'mcp', 'maps')")
	if d.Platform == databasetest.PostgreSQL {
		d.Exec(t, "ALTER TABLE ai_resource OWNER TO "+d.User)
	}
	addRow(t, d, "x", "", "ann", 2020)
	addRow(t, d, "y", "", "ann", 2020)
	check(false, "both[public] copy[] dup[public] old[] x[] y[]", "", "old x y", "")
	check(true, "both[public] copy[public] dup[public]", "", "", "old x y") // half of all, but no loss of rows
	if notes, err := database.Inspect(t.Context(), o); named(notes, "entries of the AI registry") != "prompt hello" || named(notes, "gets error 501") != "maps" {
		t.Errorf("notes: %+v, %v", notes, err)
	}
}

// testPublicWrites checks that writes leave rows that every version reads alike.
func testPublicWrites(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "public_writes")
	addRow(t, d, "old", "", "ann", 2020)
	addRow(t, d, "kept", "", "ann", 2020)
	addRow(t, d, "both", "", "ann", 2020)
	addRow(t, d, "both", "public", "ann", 2021)
	o := options(t, d)
	o.PublicOnly = true
	s, stop := open(t, o)
	defer stop()
	rows := func(dataID, content, want string) {
		t.Helper()
		if got := d.QueryString(t, "SELECT COUNT(*) FROM config_info WHERE data_id = '"+dataID+"' AND content = '"+content+"'"); got != want {
			t.Errorf("%s rows of %s have %s, want %s", got, dataID, content, want)
		}
	}
	for dataID, content := range map[string]string{"new": "1", "old": "[]", "both": "[public]"} { // two repeat what is served
		publish(t, s, dataID, content)
		rows(dataID, content, "2")
	}
	proctest.Eventually(t, time.Minute, "the notes follow, and the new duplicates hide nothing", func() bool {
		return named(s.Notes(), "does not find") == "kept"
	})

	addRow(t, d, "deleted", "", nacosMarker, 2020)
	if err := s.Reload(t.Context()); err != nil || get(t, s, "deleted") != nil {
		t.Fatalf("%+v, %v", get(t, s, "deleted"), err)
	}
	for _, n := range []configs.Name{name("deleted"), name("both")} {
		change(t, s, n, func(current *configs.Config) (configs.Changes, error) {
			return configs.Remove(n, current, 1, configs.Author{}), nil
		})
	}
	rows("deleted", "[]", "1")
	rows("both", "[public]", "0")
	publish(t, s, "deleted", "again")
	rows("deleted", "again", "2")
}

// testStaysHidden checks that deleting the last marked config revives nothing that Nacos 3 has deleted.
func testStaysHidden(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "stays_hidden")
	addRow(t, d, "deleted", "", "ann", 2020)
	addRow(t, d, "marked", "", "ann", 2020)
	addRow(t, d, "marked", "public", nacosMarker, 2021)
	o := options(t, d)
	o.PublicOnly = true
	s, stop := open(t, o)
	defer stop()
	change(t, s, name("marked"), func(current *configs.Config) (configs.Changes, error) {
		return configs.Remove(name("marked"), current, 1, configs.Author{}), nil
	})
	if err := s.Reload(t.Context()); err != nil || served(t, s) != "" || named(s.Notes(), "hidden") != "deleted" {
		t.Errorf("served %s; %+v, %v", served(t, s), s.Notes(), err)
	}
}

// testRepairs checks the PostgreSQL tables against Nacos 3.3, which requires a tenant_id that is never
// NULL, and writes timestamps to tenant_info where earlier versions write milliseconds.
func testRepairs(t *testing.T, server *databasetest.Server) {
	if server.Platform != databasetest.PostgreSQL {
		return
	}
	d := createTables(t, server, "repairs")
	o := options(t, d)
	check := func() {
		t.Helper()
		if got := d.QueryString(t, "SELECT COUNT(*) FROM information_schema.columns WHERE column_name = 'tenant_id' AND is_nullable = 'NO' AND column_default LIKE '''''%' "+
			"AND table_name IN ('config_info', 'config_info_gray', 'config_tags_relation', 'his_config_info')"); got != "4" {
			t.Errorf("%s tables are as Nacos requires", got)
		}
		const insert = "INSERT INTO tenant_info (kp, gmt_create, gmt_modified) VALUES "
		d.Exec(t, insert+"('a', NOW(), NOW())", insert+"('b', 1::bigint, 1::bigint)", "DELETE FROM tenant_info")
		if log := startupLog(t, o); strings.Contains(log, "statement") {
			t.Error(log)
		}
	}
	check()

	d.Exec(t, "ALTER TABLE config_info ALTER tenant_id DROP NOT NULL", "ALTER TABLE his_config_info ALTER tenant_id DROP DEFAULT",
		"INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES ('a', 'G', NULL, 'x')",
		"ALTER TABLE tenant_info ALTER gmt_create TYPE bigint USING 0, ALTER gmt_modified TYPE bigint USING 0")
	for range 2 { // the first start has changed nothing
		if log := startupLog(t, o); strings.Count(log, "nactor.db.repair=true") != 3 {
			t.Error(log)
		}
	}
	o.Repair = true
	startupLog(t, o)
	o.Repair = false
	check()
}

// testNacos33 runs the suite of config stores on tables like those of Nacos 3.3.
func testNacos33(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "nacos33")
	d.Exec(t, "DROP TABLE config_info_aggr, config_info_beta, config_info_tag", "CREATE TABLE ai_resource (id bigint PRIMARY KEY)")
	if d.Platform == databasetest.MySQL {
		for _, table := range []string{"config_info", "config_info_gray", "config_tags_relation", "his_config_info", "tenant_info"} {
			d.Exec(t, "ALTER TABLE "+table+" CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci")
		}
	} else {
		d.Exec(t, "ALTER TABLE ai_resource OWNER TO "+d.User,
			"ALTER TABLE tenant_info ALTER gmt_create TYPE timestamp USING NOW(), ALTER gmt_modified TYPE timestamp USING NOW()",
			"ALTER TABLE config_info ALTER encrypted_data_key DROP DEFAULT", "ALTER TABLE his_config_info ALTER encrypted_data_key DROP DEFAULT")
	}
	o := options(t, d)
	configstest.TestStore(t, func() (configs.Store, func()) {
		s, stop := open(t, o)
		return s.Configurations(), stop
	})
	s, stop := open(t, o)
	defer stop()
	publish(t, s, "new", "1")
	if got := d.QueryString(t, "SELECT COUNT(*) FROM config_info WHERE data_id = 'new' AND tenant_id = 'public'"); got != "1" || len(s.Notes()) > 0 {
		t.Errorf("Nacos finds %s rows; %+v", got, s.Notes())
	}
	dev := naming.Namespace{ID: "dev", Name: "dev"}
	if created, err := s.Namespaces().CreateNamespace(t.Context(), dev); !created {
		t.Error(err)
	}
	if err := s.Namespaces().UpdateNamespace(t.Context(), dev); err != nil {
		t.Error(err)
	}
}
