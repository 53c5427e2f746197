package settings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Database configures the external database for namespaces, users and configs. The zero value means
// that they are stored in the home directory.
type Database struct {
	Platform string // [MySQL] or [PostgreSQL]
	// Servers are the driver's data source names. They contain passwords: never print them.
	Servers          []string
	MaxOpen, MaxIdle int // connection pool limits
	ConnectTimeout   time.Duration
	// The maximum idle time and lifetime of a connection; 0 for no limit.
	IdleTime, LifeTime time.Duration
	InitSQL            string // runs on each new connection
	Repair             bool   // allows changes to Nacos's tables
	PublicOnly         bool   // Nacos 3 used the tables without its compatible mode
}

// The platforms, as Nacos names them.
const (
	MySQL      = "mysql" // MariaDB too
	PostgreSQL = "postgresql"
)

// platform returns the configured database platform, or "" if there is none.
func (r *reader) platform() string {
	key := r.either(keyPlatform, keyPlatform22)
	if platform := platformOf(r.string(key)); platform == "" || platform == MySQL || platform == PostgreSQL {
		if other := r.p.Value(keyPlatform22); other != "" && platformOf(other) != platform {
			r.problem(keyPlatform22, selectsAnother(key))
		}
		return platform
	}
	r.problem(key, "is not supported: use mysql (also for MariaDB) or postgresql. To leave another database, such as Kingbase or Dameng, "+
		"see "+keepAddressGuide)
	return ""
}

// platformOf returns the usual name of a platform, or "" for embedded storage.
func platformOf(value string) string {
	switch value = strings.ToLower(value); value {
	case "derby", `""`: // Nacos's image writes a literal "" for none
		return ""
	case "postgres":
		return PostgreSQL
	case "mariadb":
		return MySQL
	}
	return value
}

// selectsAnother is the problem of a setting that contradicts another name of itself. Versions of
// Nacos differ in which name wins.
func selectsAnother(name string) string {
	return "selects another database than " + name + ": remove the setting that is wrong" + storageCaution
}

// sameDatabase reports whether two JDBC URLs name one database, whatever their parameters are.
func sameDatabase(a, b string) bool {
	x, _ := parseJDBC(a) // an invalid URL has no hosts
	y, _ := parseJDBC(b)
	inY := func(h jdbcHost) bool {
		return slices.ContainsFunc(y.hosts, func(other jdbcHost) bool { return other.addr == h.addr })
	}
	return a == b || (x.name == y.name && slices.ContainsFunc(x.hosts, inY))
}

const keepAddressGuide = "docs/migration.md#keep-the-address-without-the-database"

// KeepAddressAdvice is for a Nacos whose storage this server cannot take over.
const KeepAddressAdvice = "a standalone one can keep its address with the steps of " + keepAddressGuide

// UnsupportedPlatform returns the database platform of the Java server of a home, if this server lacks it.
func (c JavaCommand) UnsupportedPlatform(home string) string {
	java := readJava(home, c, nil)
	for _, key := range []string{keyPlatform33, keyPlatform22, keyPlatform} {
		name := java.value(key)
		r := &reader{p: &Properties{file: map[string]string{keyPlatform: name}}}
		if r.platform() == "" && len(r.errs) > 0 {
			return name
		}
		if name != "" {
			break
		}
	}
	return ""
}

// Database returns the database settings of a home, whose other settings need not be valid. It has no
// servers if none is configured.
func (p *Properties) Database() (Database, error) {
	r := &reader{p: p, home: p.Home()}
	d, _ := r.database(r.platform())
	return d, errors.Join(r.errs...)
}

// database reads db.* as Nacos does: each server has its own URL, and its own user and password or
// else those of the first.
func (r *reader) database(platform string) (d Database, warnings []string) {
	count := read(r, keyDBNum, integer(1, 16))
	var ignored []string
	for i := range count {
		key, text := r.indexed(keyDBURL, i)
		if text == "" && i == 0 {
			text = r.imageURL()
		}
		if text == "" && i == 0 {
			return Database{Platform: platform}, nil // a caller that needs a database reports the error
		}
		if text == "" {
			r.addError(&Error{Key: key, Problem: fmt.Sprintf("is missing: %s says that there are %d databases", keyDBNum, count)})
			continue
		}
		u, problem := parseJDBC(text)
		if problem == "" && d.Platform != "" && d.Platform != u.platform {
			problem = "is for a different platform than the first database"
		}
		if problem == "" && platform != "" && platform != u.platform {
			problem = "does not match " + keyPlatform + ", which is " + platform
		}
		if problem != "" {
			r.problem(key, problem)
			continue
		}
		d.Platform = u.platform
		userKey, user := r.indexed(keyDBUser, i)
		_, password := r.indexed(keyDBPassword, i)
		u.user, u.password = cmp.Or(user, u.params["user"]), cmp.Or(password, u.params["password"])
		if u.user == "" && slices.ContainsFunc(u.hosts, func(h jdbcHost) bool { return h.user == "" }) {
			r.addError(&Error{Key: userKey, Problem: "is missing: set the database user, and its password in " + keyDBPassword})
		}
		names, unknown, problem := u.dataSourceNames()
		if problem != "" {
			r.problem(key, problem)
			continue
		}
		timeout, problem := u.connectTimeout()
		if problem != "" {
			r.problem(key, problem)
		}
		d.ConnectTimeout = cmp.Or(d.ConnectTimeout, timeout)
		d.Servers = append(d.Servers, names...)
		ignored = append(ignored, unknown...)
	}
	d.MaxOpen = read(r, keyDBPoolMax, integer(1, 10_000))
	d.MaxIdle = read(r, keyDBPoolIdle, integer(0, 10_000))
	d.IdleTime = read(r, keyDBPoolIdleTime, millis)
	d.LifeTime = read(r, keyDBPoolLifeTime, millis)
	d.InitSQL, d.Repair = r.string(keyDBPoolInit), r.bool(keyDBRepair)
	d.PublicOnly = !r.bool(keyCompatibleMode)
	d.ConnectTimeout = cmp.Or(d.ConnectTimeout, read(r, keyDBPoolTimeout, millis))
	slices.Sort(ignored)
	if len(ignored) > 0 {
		warnings = append(warnings,
			fmt.Sprintf("%s: these parameters are not supported and are ignored: %s", keyDBURL,
				strings.Join(slices.Compact(ignored), ", ")))
	}
	return d, warnings
}

// indexed returns a property of the i-th database and the key that it was found under. It falls
// back to the key without an index, then to that of the first database. A URL falls back only for
// the first database.
func (r *reader) indexed(key string, i int) (found, value string) {
	own := key + "." + strconv.Itoa(i)
	keys := []string{own, key}
	if key != keyDBURL {
		keys = append(keys, key+".0")
	} else if i > 0 {
		keys = keys[:1]
	}
	for _, k := range keys {
		if r.isSet(k) {
			return k, r.string(k)
		}
	}
	return own, ""
}

// imageURL builds a JDBC URL from the environment variables of Nacos's image. It requires the
// database name, because Kubernetes sets some of the others for any service called mysql.
func (r *reader) imageURL() string {
	if r.p.env["MYSQL_SERVICE_DB_NAME"] == "" || r.p.env["MYSQL_SERVICE_HOST"] == "" {
		return ""
	}
	x := expander{p: r.p}
	text, err := x.expand("jdbc:mysql://${MYSQL_SERVICE_HOST}:${MYSQL_SERVICE_PORT:3306}"+
		"/${MYSQL_SERVICE_DB_NAME}?${MYSQL_SERVICE_DB_PARAM:}", nil)
	r.addError(err)
	return text
}
