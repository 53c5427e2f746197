package database_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
)

// testOpenErrors checks that a server does not start with an unusable database, and that the error
// says what to do.
func testOpenErrors(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "refusals")
	wrongPassword, wrongName, unknownUser := d, d, d
	wrongPassword.Password, wrongName.Name = "wrong", "missing"
	unknownUser.User = "nobody"
	for _, test := range []struct {
		database databasetest.Database
		want     string
	}{
		{wrongPassword, "wrong user or password"},
		{unknownUser, "wrong user or password"},
		{wrongName, "in this database|there is no such database"}, // MySQL does not reveal which databases exist
	} {
		wantOpenError(t, options(t, test.database), test.want)
	}

	// A user who may not create tables can use existing ones.
	limited := d.AddUser(t, "limited")
	if d.Platform == databasetest.MySQL {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON refusals.* TO limited")
	}
	wantOpenError(t, options(t, limited), "^open the database: the tables config_info, .* are missing")
	_, stop := open(t, options(t, d))
	stop()
	if d.Platform == databasetest.PostgreSQL {
		wantOpenError(t, options(t, limited), "the user has no privileges on them")
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO limited", "GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA public TO limited")
	}
	o := options(t, limited)
	s, stop := open(t, o)
	publish(t, s, "a", "1")
	stop()

	// With the wrong database, clients do not lose their configs.
	other := server.Create(t, "refusals_other")
	o.Servers[0] = other.DSN()
	wantOpenError(t, o, "incomplete.*the local copy is from .*/refusals: check db.url")
	_, stop = open(t, options(t, other))
	stop()
	wantOpenError(t, o, "is empty, but the local copy has 1 configs")
}

// A fork of Nacos has another name for a column. Only a node that needs accounts minds.
func testAccountColumns(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "forked")
	o := options(t, d)
	if err := database.Check(t.Context(), o, true); err != nil {
		t.Errorf("an empty database: %v", err)
	}
	_, stop := open(t, o)
	stop()
	d.Exec(t, "ALTER TABLE permissions RENAME COLUMN resource TO resources")
	if err := database.Check(t.Context(), o, false); err != nil {
		t.Errorf("without authentication: %v", err)
	}
	const want = "permissions has no column resource"
	if err := database.Check(t.Context(), o, true); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// Account tables that cannot be read fail the check, and are a problem until their repair.
func testUnreadableAccounts(t *testing.T, server *databasetest.Server) {
	for name, tt := range map[string]struct{ damage, repair, want string }{
		"column":   {"ALTER TABLE roles RENAME COLUMN role TO r", "ALTER TABLE roles RENAME COLUMN r TO role", "roles has no column role"},
		"table":    {"ALTER TABLE roles RENAME TO r", "ALTER TABLE r RENAME TO roles", "roles, with the column username, is missing"},
		"hidden":   {"REVOKE ALL ON roles FROM %s", "GRANT ALL ON roles TO %s", "roles, with the column username, is missing"},
		"noselect": {"REVOKE SELECT ON roles FROM %s", "GRANT SELECT ON roles TO %s", "lacks a privilege.*roles"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			user := "unreadable_" + name
			d := createTables(t, server, user)
			limited := d.AddUser(t, user)
			for table := range strings.FieldsSeq("users roles permissions config_info config_info_beta config_info_tag config_tags_relation his_config_info") {
				d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON "+table+" TO "+user)
			}
			d.Exec(t, "INSERT INTO users (username, password, enabled) VALUES ('u', 'h', TRUE)", strings.ReplaceAll(tt.damage, "%s", user))
			o, want := options(t, limited), regexp.MustCompile(tt.want)
			o.NeedsAccounts = true
			if err := database.Check(t.Context(), o, true); !want.MatchString(fmt.Sprint(err)) {
				t.Errorf("the check: got %v, want %q", err, want)
			}
			s, stop := open(t, o)
			if got := s.AccountsProblem(); !want.MatchString(got) {
				t.Errorf("the problem is %q, want %q", got, want)
			}
			d.Exec(t, strings.ReplaceAll(tt.repair, "%s", user))
			proctest.Eventually(t, proctest.Timeout, "the accounts are read", func() bool { return s.AccountsProblem() == "" })
			stop()

			d.Exec(t, "ALTER TABLE users RENAME COLUMN password TO p")
			s, stop = open(t, o)
			defer stop()
			if got := s.AccountsProblem(); got != "" {
				t.Errorf("with cached accounts: %s", got)
			}
		})
	}
}

// With an empty history, only the indexes of PostgreSQL show that a restore has ended.
func testNoPrimaryKey(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "keyless")
	_, stop := open(t, options(t, d))
	stop()
	d.Exec(t, "ALTER TABLE config_info DROP CONSTRAINT config_info_pkey")
	_, stop = open(t, options(t, d))
	stop()
	d.Exec(t, "ALTER TABLE config_info DROP CONSTRAINT uk_configinfo_datagrouptenant")
	wantOpenError(t, options(t, d), "incomplete: config_info has no primary key or unique index")
}

func wantOpenError(t *testing.T, o database.Options, want string) {
	t.Helper()
	s, err := database.Open(t.Context(), o)
	if err == nil {
		s.Close()
	}
	if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
		t.Errorf("want %q, got %v", want, err)
	}
}

// testManyRows loads more rows than one query reads.
func testManyRows(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "manyrows")
	_, stop := open(t, options(t, d))
	stop()
	const rows = 2100
	for first := 0; first < rows; first += 700 {
		values := make([]string, 700)
		for i := range values {
			values[i] = fmt.Sprintf("('d%d', 'G', 'text %d', '')", first+i, first+i)
		}
		d.Exec(t, "INSERT INTO config_info (data_id, group_id, content, tenant_id) VALUES "+strings.Join(values, ","))
	}
	o := options(t, d)
	s, stop := open(t, o)
	largest := strings.Repeat("'\n", 1<<20)
	publish(t, s, "largest", largest)
	if get(t, s, "largest").Content != largest {
		t.Error("the largest content did not round-trip")
	}
	stop()
	for range 2 { // the second time nothing has changed
		s, stop := open(t, o)
		all, err := s.Configurations().Load()
		if err != nil || len(all) != rows+1 {
			t.Fatalf("%d configs, %v", len(all), err)
		}
		if c, err := s.Configurations().Get(configs.Name{Key: configs.Key{Group: "G", DataID: "d2099"}}); err != nil || c.Content != "text 2099" {
			t.Errorf("%+v, %v", c, err)
		}
		stop()
	}
}
