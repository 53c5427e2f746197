package settings

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Database is where platform data is kept outside of the home: namespaces, users and
// configurations. The zero value: in the home.
type Database struct {
	Platform string // [MySQL] or [PostgreSQL]
	// Servers are data source names of the driver. They hold passwords: never print them.
	Servers          []string
	MaxOpen, MaxIdle int // connections of this node
	ConnectTimeout   time.Duration
	// How long a connection is kept that nobody uses, and how long any; 0: for ever.
	IdleTime, LifeTime time.Duration
}

// The platforms, as Nacos names them.
const (
	MySQL      = "mysql" // MariaDB too
	PostgreSQL = "postgresql"
)

// platform returns the kind of database that the operator asks for, "" for none.
func (r *reader) platform() string {
	key := r.either(keyPlatform, keyPlatform22)
	switch v := strings.ToLower(r.string(key, "")); v {
	case "", "derby", `""`: // the properties of Nacos's image write "" for none
		return ""
	case MySQL, PostgreSQL:
		return v
	case "postgres":
		return PostgreSQL
	case "mariadb":
		return MySQL
	}
	r.problem(key, "is not supported: use mysql, which MariaDB is too, or postgresql")
	return ""
}

// database reads db.* as Nacos does: each server has its address, and a user and a password of its own or
// those of the first.
func (r *reader) database(platform string) (d Database, warnings []string) {
	count := r.int(keyDBNum, 1, 1, 16)
	var ignored []string
	for i := range count {
		key, text := r.numbered(keyDBURL, i)
		if text == "" && i == 0 {
			text = r.imageURL()
		}
		if text == "" && i == 0 {
			return Database{Platform: platform}, nil // whoever needs one says so
		}
		if text == "" {
			r.note(&Error{Key: key, Problem: fmt.Sprintf("is missing: %s says that there are %d databases", keyDBNum, count)})
			continue
		}
		u, problem := parseJDBC(text)
		if problem == "" && d.Platform != "" && d.Platform != u.platform {
			problem = "is of another kind than the first database"
		}
		if problem == "" && platform != "" && platform != u.platform {
			problem = "does not fit " + keyPlatform + ", which is " + platform
		}
		if problem != "" {
			r.problem(key, problem)
			continue
		}
		d.Platform = u.platform
		userKey, user := r.numbered(keyDBUser, i)
		_, password := r.numbered(keyDBPassword, i)
		u.user, u.password = cmp.Or(user, u.params["user"]), cmp.Or(password, u.params["password"])
		if u.user == "" && slices.ContainsFunc(u.hosts, func(h jdbcHost) bool { return h.user == "" }) {
			r.note(&Error{Key: userKey, Problem: "is missing: name the user of the database, and its password in " + keyDBPassword})
		}
		names, unknown, problem := u.sources()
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
	d.MaxOpen = r.int(keyDBPoolMax, 20, 1, 10_000)
	d.MaxIdle = r.int(keyDBPoolIdle, 2, 0, 10_000)
	d.IdleTime = r.millis(keyDBPoolIdleTime, 10*time.Minute)
	d.LifeTime = r.millis(keyDBPoolLifeTime, 30*time.Minute)
	if r.given(keyDBPoolInit) {
		r.problem(keyDBPoolInit, "is not supported: write variables of the session into the address, as in sessionVariables=name=value")
	}
	d.ConnectTimeout = cmp.Or(d.ConnectTimeout, r.millis(keyDBPoolTimeout, 3*time.Second))
	if slices.Sort(ignored); len(ignored) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s: these parameters have no meaning here and are ignored: %s", keyDBURL, strings.Join(slices.Compact(ignored), ", ")))
	}
	return d, warnings
}

// numbered returns a property of the i-th database, and the key that it was found under: its own, the one
// of the first, or the one without a number.
func (r *reader) numbered(key string, i int) (found, value string) {
	own := key + "." + strconv.Itoa(i)
	keys := []string{own, key}
	if key != keyDBURL {
		keys = append(keys, key+".0")
	} else if i > 0 {
		keys = keys[:1]
	}
	for _, k := range keys {
		if r.given(k) {
			return k, r.string(k, "")
		}
	}
	return own, ""
}

// imageURL returns the address that the variables of Nacos's image give. Kubernetes sets some of them for any
// service that is called mysql, but never the name of the database.
func (r *reader) imageURL() string {
	if r.p.env["MYSQL_SERVICE_DB_NAME"] == "" || r.p.env["MYSQL_SERVICE_HOST"] == "" {
		return ""
	}
	x := expander{lookup: r.p.resolve}
	text, err := x.expand("jdbc:mysql://${MYSQL_SERVICE_HOST}:${MYSQL_SERVICE_PORT:3306}/${MYSQL_SERVICE_DB_NAME}?${MYSQL_SERVICE_DB_PARAM:}", nil)
	r.note(err)
	return text
}
