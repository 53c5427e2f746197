package databasetest

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver
)

// The credentials of the server's administrator.
const (
	adminUser     = "root"
	adminPassword = "administrator"
)

// Database is a database on a [Server], and the user who owns it.
type Database struct {
	Platform, Addr       string
	Name, User, Password string

	server *Server
}

// Create creates an empty database.
func (s *Server) Create(t testing.TB, name string) Database {
	t.Helper()
	d := Database{Platform: s.Platform, Addr: s.Addr, Name: name, User: name + "_user", Password: "pass word'1", server: s}
	admin := s.admin("")
	defer admin.Close()
	execute(t, admin, []string{d.createUser()})
	if s.Platform == PostgreSQL {
		execute(t, admin, []string{fmt.Sprintf("CREATE DATABASE %s OWNER %s", name, d.User)})
	} else {
		execute(t, admin, []string{"CREATE DATABASE " + name, fmt.Sprintf("GRANT ALL ON %s.* TO %s", name, d.User)})
	}
	return d
}

// AddUser creates a user without privileges, and returns the same database for that user.
func (d Database) AddUser(t testing.TB, name string) Database {
	t.Helper()
	d.User = name
	d.Exec(t, d.createUser())
	return d
}

func (d Database) createUser() string {
	by := "IDENTIFIED BY"
	if d.Platform == PostgreSQL {
		by = "PASSWORD"
	}
	return fmt.Sprintf("CREATE USER %s %s '%s'", d.User, by, strings.ReplaceAll(d.Password, "'", "''"))
}

// DSN returns the data source name for the platform's driver.
func (d Database) DSN() string {
	if d.Platform == PostgreSQL {
		host, port, _ := net.SplitHostPort(d.Addr) // always valid
		return fmt.Sprintf(`host=%s port=%s dbname=%s user=%s password='%s' sslmode=disable`, host, port, d.Name, d.User, strings.ReplaceAll(d.Password, "'", `\'`))
	}
	c := mysql.NewConfig()
	c.Net, c.Addr, c.DBName, c.User, c.Passwd = "tcp", d.Addr, d.Name, d.User, d.Password
	return c.FormatDSN()
}

// ServerArgs returns the arguments that make a Nactor server use the database.
func (d Database) ServerArgs() []string {
	return []string{
		"--set", "spring.datasource.platform=" + d.Platform, "--set", "db.url=jdbc:" + d.Platform + "://" + d.Addr + "/" + d.Name + "?connectTimeout=1000",
		"--set", "db.user=" + d.User, "--set", "db.password=" + d.Password,
	}
}

// Exec runs statements as the administrator of the server.
func (d Database) Exec(t testing.TB, statements ...string) {
	t.Helper()
	admin := d.server.admin(d.Name)
	defer admin.Close()
	execute(t, admin, statements)
}

// Transaction is a transaction of the administrator.
type Transaction struct{ tx *sql.Tx }

// Begin starts a transaction. Unless committed, it is rolled back when the test ends.
func (d Database) Begin(t testing.TB) Transaction {
	t.Helper()
	admin := d.server.admin(d.Name)
	tx, err := admin.BeginTx(context.Background(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = tx.Rollback() // fails harmlessly after Commit
		admin.Close()
	})
	return Transaction{tx}
}

// Exec runs statements.
func (x Transaction) Exec(t testing.TB, statements ...string) {
	t.Helper()
	execute(t, x.tx, statements)
}

// Commit commits the transaction.
func (x Transaction) Commit(t testing.TB) {
	t.Helper()
	if err := x.tx.Commit(); err != nil {
		t.Fatal(err)
	}
}

// QueryString runs a query as the administrator and returns its single value.
func (d Database) QueryString(t testing.TB, query string) string {
	t.Helper()
	admin := d.server.admin(d.Name)
	defer admin.Close()
	var v sql.NullString
	if err := admin.QueryRowContext(t.Context(), query).Scan(&v); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return v.String
}

func execute(t testing.TB, db interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
}, statements []string) {
	t.Helper()
	for _, s := range statements {
		if _, err := db.ExecContext(t.Context(), s); err != nil {
			t.Fatalf("%.300s: %v", s, err)
		}
	}
}

// admin connects as the administrator.
func (s *Server) admin(database string) *sql.DB {
	s.t.Helper()
	driver, dsn := "mysql", fmt.Sprintf("%s@tcp(%s)/%s", adminUser, s.Addr, database)
	if s.Platform == PostgreSQL {
		if database == "" {
			database = "postgres"
		}
		driver, dsn = "pgx", fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", adminUser, adminPassword, s.Addr, database)
	}
	db, err := sql.Open(driver, dsn)
	if err != nil {
		s.t.Fatal(err)
	}
	return db
}
