package settings

import (
	"cmp"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// jdbc is the address of a database as Java programs write it.
type jdbc struct {
	platform       string
	hosts          []jdbcHost // the first that answers is used
	name           string     // of the database
	params         map[string]string
	user, password string
}

// jdbcHost is a server in an address.
type jdbcHost struct {
	addr           string // host:port
	user, password string // "": those of all
}

// parseJDBC reads an address such as jdbc:mysql://10.0.0.9:3306/nacos?useSSL=false. On failure it returns
// what is wrong.
func parseJDBC(text string) (u jdbc, problem string) {
	const form = "is not an address such as jdbc:mysql://10.0.0.9:3306/nacos or jdbc:postgresql://10.0.0.9:5432/nacos"
	scheme, rest, ok := strings.Cut(strings.TrimPrefix(text, "jdbc:"), "://")
	port := 0
	switch {
	case !ok:
		return u, form
	case scheme == "mysql" || scheme == "mariadb":
		u.platform, port = MySQL, 3306
	case scheme == "postgresql" || scheme == "postgres":
		u.platform, port = PostgreSQL, 5432
	case strings.HasPrefix(scheme, "mysql:"), strings.HasPrefix(scheme, "mysql+"), strings.HasPrefix(scheme, "mariadb:"):
		return u, "asks the driver to spread statements over servers or to look them up, which is not supported: write jdbc:mysql:// and the servers in the order of preference"
	default:
		return u, form
	}
	rest, query, _ := strings.Cut(rest, "?")
	slash := strings.LastIndex(rest, "/") // a password may have one
	if slash < 0 {
		slash = len(rest)
	}
	var err error
	if u.name, err = url.PathUnescape(strings.TrimPrefix(rest[slash:], "/")); err != nil || u.name == "" {
		return u, "names no database: write its name behind the server, as in jdbc:mysql://10.0.0.9:3306/nacos"
	}
	for _, text := range splitHosts(rest[:slash]) {
		host, problem := parseHost(strings.TrimSpace(text), port)
		if problem != "" {
			return u, "names a server that " + problem
		}
		u.hosts = append(u.hosts, host)
	}
	u.params = map[string]string{}
	for pair := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if value, err = url.PathUnescape(value); err != nil { // which leaves GMT+8 alone
			return u, "has a parameter " + key + " that is not escaped as in an address"
		}
		if key != "" {
			u.params[key] = value
		}
	}
	return u, ""
}

// splitHosts cuts a list of servers at its commas, but not at those between brackets.
func splitHosts(text string) (all []string) {
	depth, begin := 0, 0
	for i, r := range text {
		switch r {
		case '(':
			depth++
		case ')':
			depth--
		case ',':
			if depth == 0 {
				all, begin = append(all, text[begin:i]), i+1
			}
		}
	}
	return append(all, text[begin:])
}

// parseHost reads a server as Connector/J takes it: host:port, address=(host=…)(port=…), (host=…,port=…), each also with
// a user and a password.
func parseHost(text string, defaultPort int) (h jdbcHost, problem string) {
	if i := strings.LastIndex(text, "@"); i >= 0 {
		user, password, _ := strings.Cut(text[:i], ":")
		var err, err2 error
		h.user, err = url.PathUnescape(user)
		h.password, err2 = url.PathUnescape(password)
		if err != nil || err2 != nil {
			return h, "has a user or a password that is not escaped as in an address"
		}
		text = text[i+1:]
	}
	if fields, ok := strings.CutPrefix(strings.TrimPrefix(strings.ToLower(text), "address="), "("); ok {
		fields = text[len(text)-len(fields):] // in upper and lower case, as it was
		host, port := "", strconv.Itoa(defaultPort)
		for field := range strings.FieldsFuncSeq(fields, func(r rune) bool { return strings.ContainsRune("(),", r) }) {
			key, value, _ := strings.Cut(field, "=")
			switch value = strings.TrimSpace(value); strings.ToLower(strings.TrimSpace(key)) {
			case "host":
				host = strings.Trim(value, "[]")
			case "port":
				port = value
			case "user":
				h.user = value
			case "password":
				h.password = value
			case "type", "protocol", "priority": // tcp, or which of several is the first
			default:
				return h, "has " + key + " in brackets, where host, port, user and password can be: write it behind the ?"
			}
		}
		text = net.JoinHostPort(host, port)
	}
	peer, problem := parsePeer(text, defaultPort)
	h.addr = net.JoinHostPort(peer.Host, strconv.Itoa(peer.Port))
	return h, problem
}

// sources returns a data source name of the driver for each server, and the parameters that mean nothing
// to it. On failure it returns what is wrong.
func (u *jdbc) sources() (names, unknown []string, problem string) {
	one, known := u.mysql, mysqlParams
	if u.platform == PostgreSQL {
		one, known = u.postgresql, postgresqlParams
	}
	for key, value := range u.params {
		switch reason, listed := known[key]; {
		case !listed:
			unknown = append(unknown, key)
		case reason != "" && !strings.EqualFold(value, "false") && value != "":
			return nil, nil, "has " + key + ", which is not supported: " + reason
		}
	}
	for _, host := range u.hosts {
		host.user, host.password = cmp.Or(host.user, u.user), cmp.Or(host.password, u.password)
		name, problem := one(host)
		if problem != "" {
			return nil, nil, problem
		}
		names = append(names, name)
	}
	return names, unknown, ""
}

func (u *jdbc) is(param string) bool { return strings.EqualFold(u.params[param], "true") }

func (u *jdbc) mysql(host jdbcHost) (name, problem string) {
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr, c.DBName, c.Params = host.user, host.password, "tcp", host.addr, u.name, map[string]string{}
	for variable := range strings.FieldsFuncSeq(u.params["sessionVariables"], func(r rune) bool { return r == ',' || r == ';' }) {
		key, value, ok := strings.Cut(strings.TrimPrefix(strings.TrimSpace(variable), "@@session."), "=")
		if !ok || !isWord(key) {
			return "", "has sessionVariables that are not of the form name=value,name=value"
		}
		c.Params[key] = value
	}
	zoneName := cmp.Or(u.params["connectionTimeZone"], u.params["serverTimezone"])
	if strings.EqualFold(u.params["preserveInstants"], "false") {
		zoneName = "" // times are written as this machine shows them
	}
	zone, problem := parseZone(zoneName)
	if problem != "" {
		return "", problem
	}
	if c.Loc = zone.Location; c.Loc == nil {
		c.Loc, c.Params["offset"] = time.UTC, zone.offset
	}
	if u.is("forceConnectionTimeZoneToSession") && c.Loc != time.Local {
		c.Params["time_zone"] = "'" + cmp.Or(zone.offset, zone.String()) + "'"
	}
	if c.TLSConfig, problem = u.mysqlTLS(c.Params); problem != "" {
		return "", problem
	}
	return c.FormatDSN(), ""
}

// isWord reports whether a text can be the name of a variable.
func isWord(s string) bool {
	return s != "" && strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz_0123456789") == ""
}

// mysqlTLS returns what the driver calls the way that Java's takes: encrypted if the server can do it,
// unless told otherwise. What else there is to know it adds to the parameters.
func (u *jdbc) mysqlTLS(params map[string]string) (name, problem string) {
	for version := range strings.SplitSeq(cmp.Or(u.params["enabledTLSProtocols"], u.params["tlsVersions"], u.params["enabledSslProtocolSuites"]), ",") {
		if version = strings.TrimSpace(version); version == "TLSv1" || version == "TLSv1.1" {
			params["tls-oldest"] = "1.0"
		}
	}
	mode := strings.ToUpper(cmp.Or(u.params["sslMode"], u.params["ssl-mode"]))
	switch {
	case mode == "DISABLED", mode == "DISABLE", mode == "" && strings.EqualFold(u.params["useSSL"], "false"):
		return "false", ""
	case mode == "VERIFY_CA", mode == "VERIFY-CA", mode == "" && u.is("verifyServerCertificate"): // this does not look at the name either
		params["tls-name"] = "any"
		name = "true"
	case mode == "VERIFY_IDENTITY", mode == "VERIFY-FULL":
		name = "true"
	case mode == "REQUIRED", mode == "TRUST", mode == "" && u.is("requireSSL"):
		return "skip-verify", ""
	case mode == "PREFERRED", mode == "":
		return "preferred", ""
	default:
		return "", "has an sslMode that is none of DISABLED, PREFERRED, REQUIRED, VERIFY_CA and VERIFY_IDENTITY"
	}
	if ca := cmp.Or(u.params["serverSslCert"], u.params["trustCertificateKeyStoreUrl"]); ca != "" {
		params["tls-ca"] = strings.TrimPrefix(strings.TrimPrefix(ca, "file:"), "//")
	}
	return name, ""
}

func (u *jdbc) postgresql(host jdbcHost) (name, problem string) {
	q := url.Values{}
	for ours, theirs := range map[string]string{
		"sslmode": "sslmode", "sslrootcert": "sslrootcert", "sslcert": "sslcert", "sslkey": "sslkey",
		"search_path": "currentSchema", "application_name": "ApplicationName", "options": "options",
	} {
		if v := u.params[theirs]; v != "" {
			q.Set(ours, v)
		}
	}
	if ssl, given := u.params["ssl"]; q.Get("sslmode") == "" && given && !strings.EqualFold(ssl, "false") {
		q.Set("sslmode", "verify-full") // as Java's driver does
	}
	switch factory := u.params["sslfactory"]; {
	case factory == "", strings.HasSuffix(factory, ".LibPQFactory"):
	case strings.HasSuffix(factory, ".NonValidatingFactory"):
		q.Set("sslmode", "require")
	default:
		return "", "has an sslfactory, which is a class of Java: name the certificate of the authority in sslrootcert"
	}
	switch mode := q.Get("sslmode"); mode {
	case "":
		q.Set("sslmode", "prefer")
	case "disable", "allow", "prefer", "require", "verify-ca", "verify-full":
	default:
		return "", "has an sslmode that is none of disable, allow, prefer, require, verify-ca and verify-full"
	}
	switch strings.ToLower(u.params["targetServerType"]) {
	case "", "any", "primary", "master", "preferprimary":
	default:
		return "", "asks for a server that cannot be written to: leave out targetServerType"
	}
	dsn := url.URL{Scheme: "postgres", User: url.UserPassword(host.user, host.password), Host: host.addr, Path: "/" + u.name, RawQuery: q.Encode()}
	return dsn.String(), ""
}

// connectTimeout returns how long a connection may take; 0: the address does not say.
func (u *jdbc) connectTimeout() (d time.Duration, problem string) {
	v, unit := u.params["connectTimeout"], time.Millisecond
	if u.platform == PostgreSQL {
		unit = time.Second
	}
	if v == "" {
		return 0, ""
	}
	n, err := strconv.ParseInt(v, 10, 32)
	if err != nil || n < 0 {
		return 0, "has a connectTimeout that is not a number"
	}
	return time.Duration(n) * unit, ""
}
