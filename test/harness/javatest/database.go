package javatest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/persistence/database/databasetest"
)

// UseDatabase makes real nodes share a new database with the tables of their release.
func UseDatabase(t testing.TB, nodes []*Node) databasetest.Database {
	t.Helper()
	schema, err := os.ReadFile(filepath.Join(nodes[0].Home, "conf/mysql-schema.sql"))
	if os.IsNotExist(err) {
		schema, err = os.ReadFile(filepath.Join(nodes[0].Home, "conf/nacos-mysql.sql"))
	}
	if err != nil {
		t.Fatal(err)
	}
	db := databasetest.Start(t, databasetest.MySQL).Create(t, "nacos")
	statements := regexp.MustCompile(`(?s)/\*.*?\*/`).ReplaceAllString(string(schema), "")
	db.Exec(t, strings.Split(strings.TrimSuffix(strings.TrimSpace(statements), ";"), ";\n")...)
	for _, n := range nodes {
		n.External = true
		n.Configure(fmt.Sprintf("spring.datasource.platform=mysql\ndb.num=1\ndb.url.0=jdbc:mysql://%s/nacos?useSSL=false&allowPublicKeyRetrieval=true&serverTimezone=UTC\ndb.user.0=%s\ndb.password.0=%s\nnactor.check.this-host=true",
			db.Addr, db.User, db.Password))
	}
	return db
}
