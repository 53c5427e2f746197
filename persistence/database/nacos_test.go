package database_test

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
)

// testNacos checks that the tables and rows of a Nacos before 2.4 are used unchanged. On MySQL the
// tables use utf8, which cannot store emoji.
func testNacos(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "nacos")
	o := options(t, d)
	if d.Platform == databasetest.MySQL {
		o.Servers[0] += "?loc=Asia%2FShanghai"
	} else {
		o.Servers[0] += " timezone=Asia/Shanghai"
	}
	_, stop := open(t, o) // creates the tables
	stop()
	d.Exec(t, "DROP TABLE config_info_gray", "ALTER TABLE his_config_info DROP COLUMN publish_type, DROP COLUMN gray_name, DROP COLUMN ext_info", "ALTER TABLE config_info_tag DROP COLUMN encrypted_data_key")
	if d.Platform == databasetest.MySQL {
		for _, table := range []string{"config_info", "config_info_beta", "config_info_tag", "config_tags_relation", "his_config_info"} {
			d.Exec(t, "ALTER TABLE "+table+" CONVERT TO CHARACTER SET utf8 COLLATE utf8_bin")
		}
		d.Exec(t, "ALTER TABLE config_info MODIFY encrypted_data_key text NOT NULL, MODIFY src_ip varchar(20)", "ALTER TABLE his_config_info MODIFY encrypted_data_key text NOT NULL")
	} else { // as the plugin creates them
		for _, column := range []string{"usage", "max_history_count", "gmt_create"} {
			d.Exec(t, "ALTER TABLE tenant_capacity ALTER "+column+" DROP DEFAULT")
		}
	}
	rows, err := os.ReadFile("testdata/nacos.sql")
	if err != nil {
		t.Fatal(err)
	}
	session := d.Begin(t)
	if d.Platform == databasetest.MySQL {
		session.Exec(t, "SET sql_mode = ''") // for encrypted_data_key
	}
	session.Exec(t, strings.Split(string(rows), ";\n")...)
	session.Commit(t)

	s, stop := open(t, o)
	defer stop()
	app, china := name("app.yaml"), time.FixedZone("", 8*3600)
	want := &configs.Config{
		Name: app, Content: "a: 2", Created: time.Date(2021, 8, 3, 14, 0, 0, 0, china).UnixMilli(),
		Summary: configs.Summary{ID: 7, MD5: configs.MD5("a: 2"), Type: "yaml", AppName: "shop", Desc: "about", Tags: []string{"two", "one"}, IP: "10.0.0.9", Modified: time.Date(2021, 8, 3, 14, 30, 0, 0, china).UnixMilli()},
	}
	if got := get(t, s, "app.yaml"); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	store := s.Configurations()
	e, err := store.Entry(app.Key)
	if err != nil || e.Beta == nil || !slices.Equal(e.Beta.IPs, []string{"10.0.0.1", "10.0.0.2"}) || e.Beta.MD5 != configs.MD5("a: beta") || e.Beta.Type != "yaml" || e.ByTag["blue"] == nil {
		t.Errorf("gray releases: %+v, %v", e, err)
	}
	if list, total, err := store.History(app.Key, configs.MainHistory, 0, 10); err != nil || total != 2 || list[0].Op != configs.Updated || list[0].Modified != want.Modified {
		t.Errorf("history: %+v, %d, %v", list, total, err)
	}
	group := configs.Scope{Group: "DEFAULT_GROUP"}
	if limits, err := store.Capacity(group); err != nil || limits[group].Quota != 300 {
		t.Errorf("capacity: %+v, %v", limits, err)
	}
	if err := store.UpdateCapacity(t.Context(), configs.Scope{Namespace: "dev"}, func(c *configs.Capacity) { *c = configs.Capacity{Quota: 7} }); err != nil {
		t.Error(err)
	}
	blue := configs.Publish{Name: configs.Name{Key: app.Key, Variant: configs.TagVariant("blue")}, Content: "x", EncryptedDataKey: "key"}
	err = store.Change(t.Context(), []configs.Name{blue.Name}, func(current []*configs.Config) (configs.Changes, error) { return blue.Apply(current[0], 1) })
	if errdefs.KindOf(err) != errdefs.KindRejected || !strings.Contains(err.Error(), "ALTER TABLE config_info_tag ADD encrypted_data_key") {
		t.Errorf("an encrypted data key without a column for it: %v", err)
	}
	accounts := s.Accounts().Accounts()
	if !accounts.Admin("nacos") || !accounts.Allows("reader", auth.Read, auth.Resource{Namespace: "dev"}) || accounts.Allows("forgotten", auth.Read, auth.Resource{Namespace: "dev"}) {
		t.Errorf("accounts: %+v", accounts.Tables())
	}
	if all := s.Namespaces().Namespaces(); !slices.Equal(all, []naming.Namespace{{ID: "dev", Name: "Development", Description: "d"}}) {
		t.Errorf("namespaces: %v", all)
	}

	// The public namespace has two names.
	if both, only := get(t, s, "both"), get(t, s, "only"); both.Content != "shown" || only == nil || get(t, s, "unreadable") != nil {
		t.Errorf("%+v, %+v", both, only)
	}
	if got := named(s.Notes(), "other content"); got != "both" || len(s.Notes()) != 1 {
		t.Errorf("notes: %+v", s.Notes())
	}
	publish(t, s, "only", "changed")
	if tenant := d.QueryString(t, "SELECT tenant_id FROM config_info WHERE data_id = 'only'"); tenant != "public" {
		t.Errorf("the row moved to namespace %q", tenant)
	}
	if err := store.Change(t.Context(), []configs.Name{name("both")}, func(current []*configs.Config) (configs.Changes, error) {
		return configs.Remove(name("both"), current[0], 1, configs.Author{}), nil
	}); err != nil || get(t, s, "both") != nil {
		t.Errorf("the removed config still exists: %+v, %v", get(t, s, "both"), err)
	}

	long := configs.Publish{Name: app, Content: "a: 3", By: configs.Author{IP: "2001:0db8:85a3:0000:0000:8a2e:0370:7334"}}
	if err := store.Change(t.Context(), []configs.Name{app}, func(current []*configs.Config) (configs.Changes, error) { return long.Apply(current[0], 1) }); err != nil {
		t.Errorf("publish from a long IPv6 address: %v", err)
	}
	if d.Platform == databasetest.MySQL {
		testMySQLNames(t, d, s)
	}
}

// testMySQLNames checks content that utf8 tables cannot store, and names that they treat as equal.
func testMySQLNames(t *testing.T, d databasetest.Database, s *database.Store) {
	err := put(t.Context(), s, "app.yaml", "a: 🚀")
	if errdefs.KindOf(err) != errdefs.KindRejected || !strings.Contains(err.Error(), "CONVERT TO CHARACTER SET utf8mb4") || get(t, s, "app.yaml").Content != "a: 3" {
		t.Errorf("an emoji: %v, %+v", err, get(t, s, "app.yaml"))
	}
	d.Exec(t, "INSERT INTO config_info (data_id, group_id, content, encrypted_data_key) VALUES ('blank ', 'DEFAULT_GROUP', '1', '')")
	publish(t, s, "blank", "2")
	if got := d.QueryString(t, "SELECT GROUP_CONCAT(content) FROM config_info WHERE data_id = 'blank'"); got != "2" || get(t, s, "blank") == nil {
		t.Errorf("a name with a trailing space: %s, %v", got, get(t, s, "blank"))
	}
	d.Exec(t, "ALTER TABLE config_info CONVERT TO CHARACTER SET utf8 COLLATE utf8_general_ci")
	if err := put(t.Context(), s, "APP.yaml", "x"); errdefs.KindOf(err) != errdefs.KindRejected || get(t, s, "app.yaml").Content != "a: 3" {
		t.Errorf("a name that differs only in case: %v, %+v", err, get(t, s, "app.yaml"))
	}
	d.Exec(t, "ALTER TABLE users CONVERT TO CHARACTER SET utf8 COLLATE utf8_general_ci")
	if err := s.Accounts().Change(t.Context(), auth.CreateUser{User: auth.User{Name: "Nacos", Hash: "x"}}); errdefs.KindOf(err) != errdefs.KindRejected {
		t.Errorf("a user name that differs only in case: %v", err)
	}
}
