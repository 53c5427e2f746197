package settings

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// jdbcURL is a parsed JDBC URL.
type jdbcURL struct {
	platform       string
	hosts          []jdbcHost // the first that responds is used
	name           string     // of the database
	params         map[string]string
	user, password string
}

// jdbcHost is one server of a JDBC URL.
type jdbcHost struct {
	addr           string // host:port
	user, password string // if empty, those of the URL apply
}

// parseJDBC parses a URL such as jdbc:mysql://10.0.0.9:3306/nacos?useSSL=false. On failure it
// returns the problem.
func parseJDBC(text string) (u jdbcURL, problem string) {
	const form = "is not a JDBC URL such as jdbc:mysql://10.0.0.9:3306/nacos or jdbc:postgresql://10.0.0.9:5432/nacos"
	if name, ok := strings.CutPrefix(text, "jdbc:postgresql:"); ok && !strings.HasPrefix(name, "//") { // on localhost
		text = "jdbc:postgresql:///" + strings.TrimPrefix(name, "/")
	}
	scheme, rest, ok := strings.Cut(strings.TrimPrefix(text, "jdbc:"), "://")
	port := 0
	switch driver, mode, _ := strings.Cut(scheme, ":"); mode {
	case "loadbalance", "replication", "sequential", "failover": // the first writable server is used in any mode
		scheme = driver
	}
	switch {
	case !ok:
		return u, form
	case scheme == "mysql" || scheme == "mariadb":
		u.platform, port = MySQL, 3306
	case scheme == "postgresql" || scheme == "postgres":
		u.platform, port = PostgreSQL, 5432
	case strings.HasPrefix(scheme, "mysql:"), strings.HasPrefix(scheme, "mysql+"), strings.HasPrefix(scheme, "mariadb:"):
		return u, "uses driver-side server discovery, which is not supported: " +
			"use jdbc:mysql:// and list the servers in the order of preference"
	default:
		return u, form
	}
	rest, query, _ := strings.Cut(rest, "?")
	slash := strings.LastIndex(rest, "/") // a password may contain a slash
	if slash < 0 {
		slash = len(rest)
	}
	var err error
	u.name, err = url.PathUnescape(strings.TrimPrefix(rest[slash:], "/"))
	if err != nil || u.name == "" && u.platform == MySQL { // PostgreSQL's default is the user's name
		return u, "names no database: add its name after the server, as in jdbc:mysql://10.0.0.9:3306/nacos"
	}
	for _, text := range splitOutside(rest[:slash], ",", "") {
		host, problem := parseHost(strings.TrimSpace(text), port)
		if problem != "" {
			return u, "names a server that " + problem
		}
		u.hosts = append(u.hosts, host)
	}
	u.params = map[string]string{}
	for pair := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if u.platform == PostgreSQL && key != "password" && key != "user" {
			value = strings.ReplaceAll(value, "+", " ") // as pgJDBC does; for credentials, a + has always been kept here
		}
		value, err = url.PathUnescape(value) // unlike QueryUnescape, this keeps the + in GMT+8
		if err != nil {
			return u, "has a parameter " + key + " that is not correctly URL-encoded"
		}
		if key != "" {
			u.params[key] = value
		}
	}
	return u, ""
}

// splitOutside splits text at the separators that are outside parentheses and quotes.
func splitOutside(text, separators, quotes string) (all []string) {
	depth, begin, quote, escaped := 0, 0, rune(0), false
	for i, r := range text {
		switch {
		case escaped:
			escaped = false
		case quote != 0:
			escaped = r == '\\'
			if r == quote {
				quote = 0
			}
		case strings.ContainsRune(quotes, r):
			quote = r
		case r == '(':
			depth++
		case r == ')':
			depth--
		case depth == 0 && strings.ContainsRune(separators, r):
			all, begin = append(all, text[begin:i]), i+1
		}
	}
	return append(all, text[begin:])
}

// parseHost parses a server in any of Connector/J's forms: host:port, address=(host=…)(port=…)
// or (host=…,port=…), each with an optional user and password.
func parseHost(text string, defaultPort int) (h jdbcHost, problem string) {
	if i := strings.LastIndex(text, "@"); i >= 0 {
		user, password, _ := strings.Cut(text[:i], ":")
		var err, err2 error
		h.user, err = url.PathUnescape(user)
		h.password, err2 = url.PathUnescape(password)
		if err != nil || err2 != nil {
			return h, "has a user or a password that is not correctly URL-encoded"
		}
		text = text[i+1:]
	}
	if fields, ok := strings.CutPrefix(strings.TrimPrefix(strings.ToLower(text), "address="), "("); ok {
		fields = text[len(text)-len(fields):] // restore the original case
		host, port := "", strconv.Itoa(defaultPort)
		for field := range strings.FieldsFuncSeq(fields, func(r rune) bool { return strings.ContainsRune("(),", r) }) {
			key, value, _ := strings.Cut(field, "=")
			value = strings.TrimSpace(value)
			if decoded, err := url.PathUnescape(value); err == nil {
				value = decoded
			}
			switch strings.ToLower(strings.TrimSpace(key)) {
			case "host":
				host = strings.Trim(value, "[]")
			case "port":
				port = value
			case "user":
				h.user = value
			case "password":
				h.password = value
			case "type", "protocol", "priority": // ignored: always tcp, and tried in the listed order
			default:
				return h, "has " + key + " in parentheses, where only host, port, user and password are allowed: move it after the ?"
			}
		}
		text = net.JoinHostPort(host, port)
	}
	if text == "" || text[0] == ':' && strings.Count(text, ":") == 1 {
		text = "localhost" + text
	}
	peer, problem := parsePeer(text, defaultPort)
	h.addr = net.JoinHostPort(peer.Host, strconv.Itoa(peer.Port))
	return h, problem
}

// dataSourceNames returns a data source name for each server, and the unknown parameters. On
// failure it returns the problem.
func (u *jdbcURL) dataSourceNames() (names, unknown []string, problem string) {
	format, known := u.mysql, mysqlParams
	if u.platform == PostgreSQL {
		format, known = u.postgresql, postgresqlParams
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
		name, problem := format(host)
		if problem != "" {
			return nil, nil, problem
		}
		names = append(names, name)
	}
	return names, unknown, ""
}

func (u *jdbcURL) isTrue(param string) bool { return strings.EqualFold(u.params[param], "true") }

func (u *jdbcURL) mysql(host jdbcHost) (name, problem string) {
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr, c.DBName, c.Params = host.user, host.password, "tcp", host.addr, u.name, map[string]string{}
	if strings.Contains(c.User, ":") { // a data source name would split it there
		c.User, c.Params["user"] = "-", c.User
	}
	for _, variable := range splitOutside(u.params["sessionVariables"], ",;", "'\"`") {
		if strings.TrimSpace(variable) == "" {
			continue
		}
		match := sessionVariable.FindStringSubmatch(variable)
		if match == nil {
			return "", "has sessionVariables that are not of the form name=value,name=value"
		}
		c.Params[match[1]] = match[2]
	}
	zoneName := cmp.Or(u.params["connectionTimeZone"], u.params["serverTimezone"])
	if strings.EqualFold(u.params["preserveInstants"], "false") {
		zoneName = "" // times are written in the local time zone
	}
	zone, problem := parseZone(zoneName)
	if problem != "" {
		return "", problem
	}
	c.Loc = zone.Location
	if c.Loc == nil {
		c.Loc, c.Params["offset"] = time.UTC, zone.offset
	}
	if u.isTrue("forceConnectionTimeZoneToSession") && c.Loc != time.Local {
		c.Params["time_zone"] = "'" + cmp.Or(zone.offset, zone.String()) + "'"
	}
	if c.Loc == time.Local { // its own name is $TZ, which may be a path that the driver cannot load
		c.Loc = time.FixedZone("Local", 0)
	}
	c.TLSConfig, problem = u.mysqlTLS(c.Params)
	if problem != "" {
		return "", problem
	}
	return c.FormatDSN(), ""
}

// sessionVariable matches an assignment to a session variable or a user variable, as SET takes it.
var sessionVariable = regexp.MustCompile(`(?is)^\s*(?:@@session\.|@@local\.|@@|session\s+)?(@?\w+)\s*:?=\s*(.*)$`)

// mysqlTLS returns the Go driver's tls mode that matches Connector/J's behavior, which by default
// is to encrypt if the server supports it. It adds further TLS options to params.
func (u *jdbcURL) mysqlTLS(params map[string]string) (name, problem string) {
	versions := cmp.Or(u.params["enabledTLSProtocols"], u.params["tlsVersions"], u.params["enabledSslProtocolSuites"])
	for version := range strings.SplitSeq(versions, ",") {
		version = strings.TrimSpace(version)
		if version == "TLSv1" || version == "TLSv1.1" {
			params["tls-oldest"] = "1.0"
		}
	}
	mode := strings.ToUpper(cmp.Or(u.params["sslMode"], u.params["ssl-mode"]))
	switch {
	case mode == "DISABLED", mode == "DISABLE", mode == "" && strings.EqualFold(u.params["useSSL"], "false"):
		return "false", ""
	case mode == "VERIFY_CA", mode == "VERIFY-CA", mode == "" && u.isTrue("verifyServerCertificate"):
		// None of these verifies the host name.
		params["tls-name"] = "any"
		name = "true"
	case mode == "VERIFY_IDENTITY", mode == "VERIFY-FULL":
		name = "true"
	case mode == "REQUIRED", mode == "TRUST", mode == "" && u.isTrue("requireSSL"):
		return "skip-verify", ""
	case mode == "PREFERRED", mode == "":
		return "preferred", ""
	default:
		return "", "has an sslMode that is not one of DISABLED, PREFERRED, REQUIRED, VERIFY_CA and VERIFY_IDENTITY"
	}
	if ca := cmp.Or(u.params["serverSslCert"], u.params["trustCertificateKeyStoreUrl"]); ca != "" {
		params["tls-ca"] = strings.TrimPrefix(strings.TrimPrefix(ca, "file:"), "//")
	}
	return name, ""
}

func (u *jdbcURL) postgresql(host jdbcHost) (name, problem string) {
	q := url.Values{}
	for param, jdbcParam := range map[string]string{
		"sslmode": "sslmode", "sslrootcert": "sslrootcert", "sslcert": "sslcert", "sslkey": "sslkey",
		"search_path": "currentSchema", "application_name": "ApplicationName", "options": "options",
	} {
		if v := u.params[jdbcParam]; v != "" {
			q.Set(param, v)
		}
	}
	if ssl, given := u.params["ssl"]; q.Get("sslmode") == "" && given && !strings.EqualFold(ssl, "false") {
		q.Set("sslmode", "verify-full") // as pgJDBC does
	}
	switch factory := u.params["sslfactory"]; {
	case factory == "", strings.HasSuffix(factory, ".LibPQFactory"):
	case strings.HasSuffix(factory, ".NonValidatingFactory"):
		q.Set("sslmode", "require")
	default:
		return "", "has an sslfactory, which is a Java class: set the CA certificate in sslrootcert"
	}
	switch mode := strings.ToLower(cmp.Or(q.Get("sslmode"), "prefer")); mode {
	case "disable", "allow", "prefer", "require", "verify-ca", "verify-full":
		q.Set("sslmode", mode)
	default:
		return "", "has an sslmode that is not one of disable, allow, prefer, require, verify-ca and verify-full"
	}
	switch strings.ToLower(u.params["targetServerType"]) {
	case "", "any", "primary", "master", "preferprimary":
	default:
		return "", "selects a read-only server: remove targetServerType"
	}
	dsn := url.URL{
		Scheme: "postgres", User: url.UserPassword(host.user, host.password), Host: host.addr, Path: "/" + cmp.Or(u.name, host.user),
		RawQuery: strings.ReplaceAll(q.Encode(), "+", "%20"), // like libpq, pgx takes a + literally
	}
	return dsn.String(), ""
}

// connectTimeout returns the URL's connect timeout, or 0 if it has none.
func (u *jdbcURL) connectTimeout() (d time.Duration, problem string) {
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
