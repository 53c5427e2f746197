package database

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// newPostgreSQL returns a server, without its pool, and a connector to it.
func newPostgreSQL(o *Options, dsn string) (*server, driver.Connector, error) {
	c, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, nil, err
	}
	requireHostName(c.TLSConfig, c.Host)
	s := &server{platform: PostgreSQL, name: fmt.Sprintf("%s:%d/%s", c.Host, c.Port, c.Database), zone: time.Local}
	for name, value := range c.RuntimeParams {
		if strings.EqualFold(name, "timezone") {
			s.zone, err = time.LoadLocation(value)
			if err != nil {
				return nil, nil, err
			}
			delete(c.RuntimeParams, name)
		}
	}
	c.ConnectTimeout, c.DialFunc = o.ConnectTimeout, dial
	// Avoid prepared statements: they are lost behind a pooler such as PgBouncer, which gives each
	// transaction a different connection. Without them the session's time zone affects timestamps,
	// so it must be UTC, like the values that are sent.
	c.DefaultQueryExecMode, c.RuntimeParams["timezone"] = pgx.QueryExecModeExec, "UTC"
	// Like pgJDBC, do not depend on the server's defaults for these.
	c.RuntimeParams["client_encoding"], c.RuntimeParams["DateStyle"] = "UTF8", "ISO"
	return s, stdlib.GetConnector(*c, stdlib.OptionAfterConnect(func(ctx context.Context, conn *pgx.Conn) (err error) {
		// Such a database stores any bytes. The server would fail a query for one invalid row.
		if conn.PgConn().ParameterStatus("server_encoding") == "SQL_ASCII" {
			_, err = conn.Exec(ctx, "SET client_encoding = SQL_ASCII")
		}
		if err == nil && o.InitSQL != "" {
			err = initError(conn.PgConn().Exec(ctx, o.InitSQL).Close())
		}
		return err
	})), nil
}

// requireHostName turns verify-ca into verify-full if no CA is given. pgx would trust the system's
// roots, from which anyone can get a certificate for some name.
func requireHostName(c *tls.Config, host string) {
	verifiesOnlyCA := c != nil && c.VerifyPeerCertificate != nil
	if verifiesOnlyCA && c.RootCAs == nil {
		c.InsecureSkipVerify = false
		c.ServerName = host
	}
}
