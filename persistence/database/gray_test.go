package database_test

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
)

// testGray checks a Nacos 2.5.1 or 3.x database: gray releases have their own table, the public
// namespace has duplicate rows, and timestamps use the database's clock whatever zone is
// configured. The user may not create tables.
func testGray(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "gray")
	_, stop := open(t, options(t, d))
	stop()
	mysql := d.Platform == databasetest.MySQL
	d.Exec(t, "DROP TABLE config_info_beta", "DROP TABLE config_info_tag", "DROP TABLE config_info_aggr")
	d.Exec(t, `INSERT INTO config_info (data_id, group_id, tenant_id, content, md5, src_user) VALUES
		('a', 'DEFAULT_GROUP', 'public', 'one', 'f97c5d29941bfb1b2fdab0874906ab82', 'ann'), ('a', 'DEFAULT_GROUP', '', 'one', 'f97c5d29941bfb1b2fdab0874906ab82', 'nacos_namespace_migrate')`,
		`INSERT INTO config_info_gray (data_id, group_id, tenant_id, content, gray_name, gray_rule, encrypted_data_key) VALUES
		('a', 'DEFAULT_GROUP', 'public', 'for some', 'beta', '{"type":"beta","version":"1.0.0","expr":"10.0.0.1,10.0.0.2","priority":2147483647}', 'key'),
		('a', 'DEFAULT_GROUP', 'public', 'blue', 'tag_blue', '{"type":"tag","version":"1.0.0","expr":"blue","priority":2147483646}', ''),
		('a', 'DEFAULT_GROUP', 'public', '?', 'of a later version', '{}', '')`,
		"INSERT INTO his_config_info (id, data_id, group_id, tenant_id, content, op_type, publish_type, gray_name) VALUES (0, 'a', 'DEFAULT_GROUP', 'public', 'blue', 'I', 'gray', 'tag_blue')")
	limited := d.AddUser(t, "limited_gray")
	if mysql {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON gray.* TO limited_gray")
	} else {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO limited_gray", "GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA public TO limited_gray")
	}
	o := options(t, limited)
	if mysql {
		o.Servers[0] += "?loc=Asia%2FShanghai"
	}
	s, stop := open(t, o)
	defer stop()
	store, a := s.Configurations(), name("a")
	beta, blue := configs.Name{Key: a.Key, Variant: configs.Beta}, configs.Name{Key: a.Key, Variant: configs.TagVariant("blue")}
	e, err := store.Entry(a.Key)
	if err != nil || e.Main == nil || e.Beta == nil || !slices.Equal(e.Beta.IPs, []string{"10.0.0.1", "10.0.0.2"}) || len(e.ByTag) != 1 || e.ByTag["blue"] == nil {
		t.Fatalf("%+v, %v", e, err)
	}
	if c, err := store.Get(beta); err != nil || c.EncryptedDataKey != "key" || time.Since(time.UnixMilli(c.Modified)).Abs() > time.Hour {
		t.Errorf("the beta release: %+v, %v", c, err)
	}
	if _, total, err := store.History(a.Key, configs.MainHistory, 0, 9); err != nil || total != 0 {
		t.Errorf("%d gray releases are in the config's history, %v", total, err)
	}
	if list, _, err := store.History(a.Key, configs.FullHistory, 0, 9); err != nil || len(list) != 1 || list[0].Name() != blue {
		t.Errorf("the full history: %+v, %v", list, err)
	}

	for _, p := range []configs.Publish{{Name: a, Content: "two", Tags: &[]string{"label"}}, {Name: name("b"), Content: "new", Tags: &[]string{"label"}}, {Name: beta, Content: "for another", IPs: []string{"10.0.0.3"}}, {Name: configs.Name{Key: a.Key, Variant: configs.TagVariant("red")}, Content: "red"}} {
		change(t, s, p.Name, func(current *configs.Config) (configs.Changes, error) {
			return p.Apply(current, time.Now().UnixMilli())
		})
	}
	change(t, s, blue, func(current *configs.Config) (configs.Changes, error) {
		return configs.Remove(blue, current, 1, configs.Author{}), nil
	})
	now := "NOW()"
	if !mysql {
		now = "LOCALTIMESTAMP"
	}
	for query, want := range map[string]string{
		"SELECT COUNT(*) FROM config_info WHERE content = 'two'":                                                                                            "2",
		"SELECT COUNT(*) FROM config_info WHERE tenant_id = '' AND src_user = 'nacos_namespace_migrate'":                                                    "2",
		"SELECT COUNT(*) FROM config_tags_relation WHERE tenant_id = 'public'":                                                                              "2",
		"SELECT COUNT(*) FROM config_tags_relation":                                                                                                         "4",
		"SELECT COUNT(*) FROM config_info WHERE gmt_modified > " + now + " + INTERVAL '1' HOUR":                                                             "0",
		"SELECT gray_rule FROM config_info_gray WHERE gray_name = 'beta'":                                                                                   `{"type":"beta","version":"1.0.0","expr":"10.0.0.3","priority":2147483647}`,
		"SELECT gray_rule FROM config_info_gray WHERE gray_name = 'tag_red' AND tenant_id = 'public'":                                                       `{"type":"tag","version":"1.0.0","expr":"red","priority":2147483646}`,
		"SELECT COUNT(*) FROM config_info_gray WHERE gray_name = 'tag_blue'":                                                                                "0",
		"SELECT COUNT(*) FROM his_config_info WHERE publish_type = 'gray' AND tenant_id = 'public'":                                                         "4",
		"SELECT content FROM his_config_info WHERE op_type = 'U' AND publish_type = 'formal' AND tenant_id = 'public'":                                      "one",
		"SELECT COUNT(*) FROM information_schema.tables WHERE table_name IN ('config_info_beta', 'config_info_tag') AND table_schema IN ('gray', 'public')": "0",
	} {
		if got := d.QueryString(t, query); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	stop()

	// Nactor releases that did not know config_info_gray created the Nacos 2.0 tables and published
	// there, with timestamps in the future.
	d.Exec(t, `CREATE TABLE config_info_beta (id bigint PRIMARY KEY, data_id varchar(255), group_id varchar(128), tenant_id varchar(128), app_name varchar(128), content text,
			beta_ips varchar(1024), md5 varchar(32), gmt_create timestamp, gmt_modified timestamp, src_user text, src_ip varchar(50))`,
		"INSERT INTO config_info_beta VALUES (1, 'a', 'DEFAULT_GROUP', '', '', 'newer', '10.0.0.4', '', '2037-01-01 00:00:00', '2037-01-01 00:00:00', NULL, NULL)")
	if !mysql {
		d.Exec(t, "ALTER TABLE config_info_beta OWNER TO "+d.User)
	}
	latest := "2036-01-01"
	if !mysql {
		latest = "2038-01-01" // timestamps are not repaired on PostgreSQL
	}
	o.Servers = []string{d.DSN()}
	_, stop = open(t, o)
	stop()
	if got := d.QueryString(t, "SELECT COUNT(*) FROM information_schema.columns WHERE table_name = 'config_info_beta' AND column_name = 'encrypted_data_key' AND table_schema IN ('gray', 'public')"); got != "0" {
		t.Error("a table was altered without the setting")
	}
	o.Repair = true
	s, stop = open(t, o)
	defer stop()
	if c, err := s.Configurations().Get(beta); err != nil || c.Content != "newer" {
		t.Errorf("%+v, %v", c, err)
	}
	if got := d.QueryString(t, "SELECT CONCAT(g.content, b.encrypted_data_key) FROM config_info_gray g, config_info_beta b WHERE g.gray_name = 'beta' AND g.gmt_modified >= b.gmt_modified AND g.gmt_modified < '"+latest+"'"); got != "newer" {
		t.Errorf("config_info_gray has %q", got)
	}

	// A Nacos that does not maintain the legacy tables deletes the gray release, and it does not
	// come back.
	d.Exec(t, "INSERT INTO his_config_info (id, data_id, group_id, tenant_id, content, md5, op_type, publish_type, gray_name) SELECT id, data_id, group_id, tenant_id, content, md5, 'D', 'gray', gray_name FROM config_info_gray WHERE gray_name = 'beta'",
		"DELETE FROM config_info_gray WHERE gray_name = 'beta'")
	proctest.Eventually(t, time.Minute, "the gray release is deleted from the legacy table", func() bool { return d.QueryString(t, "SELECT COUNT(*) FROM config_info_beta") == "0" })
	if c, err := s.Configurations().Get(beta); c != nil || err != nil {
		t.Errorf("a stopped beta release still exists: %+v, %v", c, err)
	}

	if mysql { // Nacos's own table is case-insensitive
		d.Exec(t, "ALTER TABLE config_info_gray CONVERT TO CHARACTER SET utf8 COLLATE utf8_general_ci",
			"INSERT INTO config_info_gray (data_id, group_id, tenant_id, content, gray_name, gray_rule) VALUES ('A', 'DEFAULT_GROUP', 'public', 'x', 'tag_x', '{}')")
	}
	change(t, s, a, func(current *configs.Config) (configs.Changes, error) {
		return configs.Remove(a, current, 1, configs.Author{}), nil
	})
	if got := d.QueryString(t, "SELECT COUNT(*) FROM config_info_gray WHERE data_id = 'a' AND content <> 'x'"); got != "0" {
		t.Errorf("%s gray releases of a removed config remain", got)
	}
	if mysql && d.QueryString(t, "SELECT data_id FROM config_info_gray") != "A" {
		t.Error("a gray release was deleted with a config whose name differs in case")
	}
}

// testClock checks that timestamps are written as Nacos 2.4 would write them in an older schema:
// using the database's clock, except in the history.
func testClock(t *testing.T, server *databasetest.Server) {
	if server.Platform != databasetest.MySQL {
		return // the PostgreSQL plugin uses one zone for everything
	}
	d := server.Create(t, "clock")
	_, stop := open(t, options(t, d))
	stop()
	d.Exec(t, "DROP TABLE config_info_gray", "ALTER TABLE config_info MODIFY encrypted_data_key text NOT NULL",
		"INSERT INTO config_info (data_id, group_id, content, encrypted_data_key) VALUES ('a', 'DEFAULT_GROUP', '1', '')",
		"INSERT INTO his_config_info (id, data_id, group_id, content, op_type, gmt_modified) VALUES (0, 'a', 'DEFAULT_GROUP', '1', 'I', NOW() + INTERVAL 8 HOUR)")
	o := options(t, d)
	o.Servers[0] += "?offset=%2B08:00"           // a zone that the database is not in
	for _, content := range []string{"2", "3"} { // the second run detects the clock from the first run's history
		s, stop := open(t, o)
		if at := time.UnixMilli(get(t, s, "a").Modified); time.Since(at).Abs() > time.Hour {
			t.Errorf("%s is the timestamp of a config that was published just now", at)
		}
		publish(t, s, "a", content)
		stop()
		if ahead := d.QueryString(t, "SELECT COUNT(*) FROM config_info WHERE ABS(TIMESTAMPDIFF(MINUTE, gmt_modified, NOW())) > 60"); ahead != "0" {
			t.Error("a timestamp does not use the database's clock")
		}
	}
}

func change(t *testing.T, s *database.Store, n configs.Name, compute func(*configs.Config) (configs.Changes, error)) {
	t.Helper()
	if err := s.Configurations().Change(t.Context(), []configs.Name{n}, func(current []*configs.Config) (configs.Changes, error) { return compute(current[0]) }); err != nil {
		t.Fatal(err)
	}
}
