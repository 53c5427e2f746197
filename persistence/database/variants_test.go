package database_test

import (
	"bytes"
	"log/slog"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// createTables creates a database with the tables, and no rows.
func createTables(t *testing.T, server *databasetest.Server, name string) databasetest.Database {
	t.Helper()
	d := server.Create(t, name)
	_, stop := open(t, options(t, d))
	stop()
	return d
}

// startupLog opens and closes a store, and returns what it logged.
func startupLog(t *testing.T, o database.Options) string {
	t.Helper()
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	_, stop := open(t, o)
	stop()
	return log.String()
}

// testIrregularRows checks schemas that allow NULL and invalid dates everywhere.
func testIrregularRows(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "irregular")
	insert, invalidDate := "INSERT", "'infinity'"
	if d.Platform == databasetest.MySQL {
		insert, invalidDate = "INSERT IGNORE", "'0000-00-00 00:00:00'" // MySQL 8 rejects that date by default
		d.Exec(t, "ALTER TABLE config_info MODIFY content longtext, CHANGE encrypted_data_key ENCRYPTED_DATA_KEY text, MODIFY gmt_create datetime, MODIFY gmt_modified datetime",
			"ALTER TABLE his_config_info MODIFY content longtext, MODIFY id bigint, MODIFY encrypted_data_key text, MODIFY gmt_modified datetime",
			"ALTER TABLE users MODIFY password text", "ALTER TABLE roles DROP PRIMARY KEY, MODIFY role varchar(50)", "ALTER TABLE group_capacity MODIFY quota int")
	} else {
		d.Exec(t, "ALTER TABLE roles DROP CONSTRAINT idx_user_role")
		for table, columns := range map[string]string{
			"config_info": "content tenant_id encrypted_data_key gmt_create gmt_modified", "his_config_info": "content id encrypted_data_key gmt_modified",
			"users": "password", "roles": "role", "group_capacity": "quota",
		} {
			for column := range strings.FieldsSeq(columns) {
				d.Exec(t, "ALTER TABLE "+table+" ALTER "+column+" DROP NOT NULL")
			}
		}
	}
	d.Exec(t, insert+` INTO config_info (data_id, group_id, tenant_id, content, encrypted_data_key, gmt_create, gmt_modified) VALUES
			('nulls', 'DEFAULT_GROUP', '', 'x', NULL, NULL, NULL), ('dates', 'DEFAULT_GROUP', '', 'x', 'key', `+invalidDate+`, `+invalidDate+`),
			('no-tenant', 'DEFAULT_GROUP', NULL, 'x', '', NULL, NULL), ('no-content', 'DEFAULT_GROUP', '', NULL, '', NULL, NULL), ('no-group', NULL, '', 'x', '', NULL, NULL)`,
		"INSERT INTO his_config_info (id, data_id, group_id, tenant_id, content, encrypted_data_key, gmt_modified) VALUES (NULL, 'nulls', 'DEFAULT_GROUP', '', NULL, NULL, NULL)",
		"INSERT INTO users VALUES ('u', NULL, TRUE)", "INSERT INTO roles VALUES ('u', NULL)", "INSERT INTO group_capacity (group_id, quota) VALUES ('G', NULL)")

	o := options(t, d)
	if log := startupLog(t, o); !strings.Contains(log, "no-content") || !strings.Contains(log, "no-group") || strings.Count(log, "cannot be served") != 2 {
		t.Errorf("want warnings about two rows:\n%s", log)
	}
	s, stop := open(t, o)
	defer stop()
	if _, total, err := s.Configurations().History(name("nulls").Key, configs.MainHistory, 0, 10); err != nil || total != 1 {
		t.Errorf("history: %d, %v", total, err)
	}
	if c := get(t, s, "dates"); c.EncryptedDataKey != "key" {
		t.Errorf("%+v", c)
	}
	if c, err := s.Configurations().Get(name("no-content")); err == nil || !strings.Contains(err.Error(), "no-content") {
		t.Errorf("a row without content: %+v, %v", c, err)
	}
	if e, err := s.Configurations().Entry(name("no-content").Key); err != nil || e == nil || e.Outdates(configs.Caller{}, "any") {
		t.Errorf("listeners of a row without content would be notified: %+v, %v", e, err)
	}
	for _, dataID := range []string{"nulls", "dates", "no-tenant"} {
		if c := get(t, s, dataID); c == nil || c.Content != "x" {
			t.Errorf("%s: %+v", dataID, c)
		}
	}
	for _, dataID := range []string{"nulls", "dates", "no-tenant", "no-content"} {
		publish(t, s, dataID, "new")
		if got := d.QueryString(t, "SELECT content FROM config_info WHERE tenant_id = '' AND data_id = '"+dataID+"'"); got != "new" || get(t, s, dataID).Content != "new" {
			t.Errorf("%s: the table has %q, and the store %+v", dataID, got, get(t, s, dataID))
		}
		change(t, s, name(dataID), func(current *configs.Config) (configs.Changes, error) {
			return configs.Remove(name(dataID), current, 1, configs.Author{}), nil
		})
		if c := get(t, s, dataID); c != nil {
			t.Errorf("%s was not deleted: %+v", dataID, c)
		}
	}
}

// testOptionalTables checks a schema without the tables that Nacos needs only for authentication,
// quotas and its console, and a user who cannot create them.
func testOptionalTables(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "optional")
	d.Exec(t, "DROP TABLE users, roles, permissions, tenant_info, group_capacity, tenant_capacity", "CREATE TABLE users (email text)")
	limited := d.AddUser(t, "optional_limited")
	if d.Platform == databasetest.MySQL {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON optional.* TO optional_limited")
	} else {
		d.Exec(t, "GRANT ALL ON ALL TABLES IN SCHEMA public TO optional_limited", "GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO optional_limited")
	}
	o := options(t, limited)
	if log := startupLog(t, o); !strings.Contains(log, "group_capacity, permissions, roles, tenant_capacity, tenant_info are missing") {
		t.Errorf("no warning:\n%s", log)
	}
	s, stop := open(t, o)
	defer stop()
	publish(t, s, "a", "1")
	if err := s.Accounts().Change(t.Context(), auth.CreateUser{User: auth.User{Name: "u", Hash: "x"}}); errdefs.KindOf(err) != errdefs.KindRejected {
		t.Errorf("create a user: %v", err)
	}
}

// testPostgreSQLSettings checks the database settings that pgJDBC hides from Nacos.
func testPostgreSQLSettings(t *testing.T, server *databasetest.Server) {
	if server.Platform != databasetest.PostgreSQL {
		return // see TestMySQLSettings
	}
	d := createTables(t, server, "settings")
	d.Exec(t, "CREATE SCHEMA AUTHORIZATION "+d.User, // first in search_path
		"DROP TABLE tenant_info", "ALTER TABLE config_info ALTER gmt_modified TYPE timestamptz",
		"ALTER DATABASE settings SET DateStyle = 'German'", "ALTER DATABASE settings SET client_encoding = 'GBK'",
		"INSERT INTO config_info (data_id, group_id, content, gmt_modified) VALUES ('a', 'DEFAULT_GROUP', U&'\\914D\\7F6E', '2024-03-02 01:00:00+00')")
	o := options(t, d)
	o.Servers[0] += " timezone=Asia/Shanghai"
	s, stop := open(t, o)
	defer stop()
	if c := get(t, s, "a"); c == nil || c.Content != "配置" || c.Modified != time.Date(2024, 3, 2, 1, 0, 0, 0, time.UTC).UnixMilli() {
		t.Errorf("%+v", c)
	}
	if got := d.QueryString(t, "SELECT string_agg(schemaname, ',') FROM pg_tables WHERE tablename IN ('config_info', 'tenant_info')"); got != "public,public" {
		t.Errorf("the tables are in the schemas %s", got)
	}
}

// startWithCiphers starts MariaDB with TLS 1.2, limited to the given OpenSSL cipher suites.
func startWithCiphers(t *testing.T, ciphers string, args ...string) *databasetest.Server {
	dir, err := os.MkdirTemp("", "nactor-certificates-") // unlike t.TempDir, it can be opened to the server's user
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	proctest.Require(t, exec.Command("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", cert, "-subj", "/CN=db").Run())
	for _, path := range []string{dir, key, cert} {
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return databasetest.Start(t, databasetest.MySQL, append(args, "--ssl-cert="+cert, "--ssl-key="+key, "--tls-version=TLSv1.2", "--ssl-cipher="+ciphers)...)
}

// The store works with the server settings that Connector/J hides from Nacos, and with the cipher
// suites of MySQL 5.7.
func TestMySQLSettings(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	server := startWithCiphers(t, "DHE-RSA-AES128-GCM-SHA256:AES128-GCM-SHA256", "--log-bin", "--binlog-format=STATEMENT", "--lower-case-table-names=1")
	d := server.Create(t, "settings")
	d.Exec(t, "CREATE USER 'prod:shop:nacos' IDENTIFIED BY 'secret' REQUIRE SSL", "GRANT ALL ON *.* TO 'prod:shop:nacos'",
		"SET GLOBAL autocommit = 0, GLOBAL sql_safe_updates = 1, GLOBAL sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES'")
	d.Password = "secret"
	o := options(t, d)
	o.Servers[0] += "?tls=preferred&user=" + url.QueryEscape("prod:shop:nacos")
	o.InitSQL = "SET NAMES latin1"
	s, stop := open(t, o)
	defer stop()
	for _, content := range []string{"1", `配置 \'`} {
		publish(t, s, "a", content)
		if got := d.QueryString(t, "SELECT content FROM config_info"); got != content || get(t, s, "a").Content != content {
			t.Errorf("the table has %q, and the store %+v", got, get(t, s, "a"))
		}
		d.Exec(t, "SET GLOBAL read_only = 1") // does not apply to this user
	}
	if err := database.Check(t.Context(), o, false); err != nil {
		t.Error(err)
	}
	if err := s.Configurations().PruneHistory(t.Context(), time.Now().Add(time.Hour).UnixMilli()); err != nil {
		t.Error(err)
	}
	o.InitSQL, o.CopyDir = "nonsense", t.TempDir()
	wantOpenError(t, o, "connectionInitSql")
}

// Without a common cipher suite, optional TLS falls back to plaintext, and required TLS fails.
func TestMySQLWithoutCommonCipher(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	d := startWithCiphers(t, "ECDHE-ECDSA-AES128-GCM-SHA256").Create(t, "ciphers") // which does not suit the RSA certificate
	o := options(t, d)
	o.Servers[0] = d.DSN() + "?tls=preferred"
	if log := startupLog(t, o); !strings.Contains(log, "connecting without TLS") {
		t.Errorf("no warning:\n%s", log)
	}
	o.Servers[0] = d.DSN() + "?tls=skip-verify"
	wantOpenError(t, o, "no TLS version or cipher suite")
}
