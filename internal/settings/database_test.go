package settings

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// Nacos's database settings are translated to the driver's data source names.
func TestDatabase(t *testing.T) {
	const login = "db.user=nacos\ndb.password=s@c/r:e?t\n"
	for _, tt := range []struct {
		name, text string
		environ    []string
		want       []string
	}{
		{"as shipped with Nacos", login + "db.num=1\ndb.url.0=jdbc:mysql://127.0.0.1:3306/nacos?characterEncoding=utf8&connectTimeout=1000&socketTimeout=3000&autoReconnect=true&useUnicode=true&useSSL=false&serverTimezone=UTC\n", nil,
			[]string{"nacos:s@c/r:e?t@tcp(127.0.0.1:3306)/nacos?tls=false"}},
		{"no parameters", login + "db.url=jdbc:mysql://db.example/nacos", nil,
			[]string{"nacos:s@c/r:e?t@tcp(db.example:3306)/nacos?loc=Local&tls=preferred"}},
		{"IPv6, MariaDB, a zone", login + "db.url.0=jdbc:mariadb://[fd00::7]:3307/n?serverTimezone=GMT%2B8&requireSSL=true", nil,
			[]string{"nacos:s@c/r:e?t@tcp([fd00::7]:3307)/n?loc=Etc%2FGMT-8&tls=skip-verify"}},
		{"two, one user", "db.num=2\ndb.user.0=u\ndb.password.0=p\ndb.password.1=q\ndb.url.0=jdbc:mysql://a/n?serverTimezone=UTC\ndb.url.1=jdbc:mysql://b/n?serverTimezone=UTC", nil,
			[]string{"u:p@tcp(a:3306)/n?tls=preferred", "u:q@tcp(b:3306)/n?tls=preferred"}},
		{"servers in one address", login + "db.url.0=jdbc:mysql://a,b:1/n?serverTimezone=UTC", nil,
			[]string{"nacos:s@c/r:e?t@tcp(a:3306)/n?tls=preferred", "nacos:s@c/r:e?t@tcp(b:1)/n?tls=preferred"}},
		{"replication", login + "db.url.0=jdbc:mysql:replication://a,b/n?serverTimezone=UTC", nil,
			[]string{"nacos:s@c/r:e?t@tcp(a:3306)/n?tls=preferred", "nacos:s@c/r:e?t@tcp(b:3306)/n?tls=preferred"}},
		{"a user with colons", "db.user=prod:shop:nacos\ndb.password=p\ndb.url=jdbc:mysql://a/n?serverTimezone=UTC", nil,
			[]string{"-:p@tcp(a:3306)/n?tls=preferred&user=prod%3Ashop%3Anacos"}},
		{"PostgreSQL", login + "db.url.0=jdbc:postgresql://pg/nacos?currentSchema=cfg&connectTimeout=2&reWriteBatchedInserts=true", nil,
			[]string{"postgres://nacos:s%40c%2Fr%3Ae%3Ft@pg:5432/nacos?search_path=cfg&sslmode=prefer"}},
		{"Spring's indexed keys", "db.num=1\ndb.user[0]=u\ndb.password[0]=p\ndb.url[0]=jdbc:mysql://a/n?serverTimezone=UTC", nil, []string{"u:p@tcp(a:3306)/n?tls=preferred"}},
		{"key-value hosts", "db.password=p\ndb.url=jdbc:mysql://address=(host=fd00::7)(port=3307)(user=u),v:q%2F@b,(host=C,user=w)/n?serverTimezone=UTC", nil,
			[]string{"u:p@tcp([fd00::7]:3307)/n?tls=preferred", "v:q/@tcp(b:3306)/n?tls=preferred", "w:p@tcp(C:3306)/n?tls=preferred"}},
		{"session variables", login + "db.url=jdbc:mysql://a/n?sessionVariables=wait_timeout=60,sql_mode=''&connectionTimeZone=%2B08:00&forceConnectionTimeZoneToSession=true", nil,
			[]string{"nacos:s@c/r:e?t@tcp(a:3306)/n?loc=Etc%2FGMT-8&tls=preferred&sql_mode=%27%27&time_zone=%27%2B08%3A00%27&wait_timeout=60"}},
		{"custom CA", login + "db.url=jdbc:mysql://a/n?serverTimezone=UTC&sslMode=VERIFY_CA&trustCertificateKeyStoreUrl=file:///etc/ca.pem&enabledTLSProtocols=TLSv1,TLSv1.2", nil,
			[]string{"nacos:s@c/r:e?t@tcp(a:3306)/n?tls=true&tls-ca=%2Fetc%2Fca.pem&tls-name=any&tls-oldest=1.0"}},
		{"PgBouncer", login + "db.url=jdbc:postgresql://pg/nacos?prepareThreshold=0&sslfactory=org.postgresql.ssl.NonValidatingFactory&ssl=true", nil,
			[]string{"postgres://nacos:s%40c%2Fr%3Ae%3Ft@pg:5432/nacos?sslmode=require"}},
		{"the variables of Nacos's image", "", []string{
			"SPRING_DATASOURCE_PLATFORM=mysql", "MYSQL_SERVICE_HOST=my", "MYSQL_SERVICE_PORT=3310", "MYSQL_SERVICE_DB_NAME=n", "MYSQL_SERVICE_USER=u", "MYSQL_SERVICE_PASSWORD=p",
			"MYSQL_SERVICE_DB_PARAM=useSSL=false&serverTimezone=UTC",
		}, []string{"u:p@tcp(my:3310)/n?tls=false"}},
		{"what Kubernetes sets for a service called mysql", "", []string{"MYSQL_SERVICE_HOST=my", "MYSQL_SERVICE_PORT=3306"}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := mustLoad(t, Options{Home: homeWithProperties(t, tt.text), Environ: append([]string{"A=b"}, tt.environ...)})
			if !reflect.DeepEqual(c.Database.Servers, tt.want) || c.Storage != External || len(c.Warnings) > 0 {
				t.Errorf("%q (%s), want %q; warnings %q", c.Database.Servers, c.Storage, tt.want, c.Warnings)
			}
			for _, name := range c.Database.Servers {
				if c.Database.Platform != MySQL {
					continue
				}
				if back, err := mysql.ParseDSN(name); err != nil || strings.HasPrefix(name, "nacos") && back.Passwd != "s@c/r:e?t" {
					t.Errorf("the driver reads %q as %+v, %v", name, back, err)
				}
			}
		})
	}
}

// The drivers get the values that the Java drivers would read from a URL.
func TestJDBCValuesReachDriver(t *testing.T) {
	const password = "p +%20@/?#&=:'\""
	dsn := func(url string) string {
		text := "db.user=a b\ndb.password=" + password + "\ndb.url=" + url
		return mustLoad(t, Options{Home: homeWithProperties(t, text)}).Database.Servers[0]
	}
	for url, want := range map[string]string{
		"jdbc:postgresql://h/n?options=-c%20search_path=cfg":                    "h n -c search_path=cfg||",
		"jdbc:postgresql://h/n?options=-c+a=1%2B2&ApplicationName=my+app%26co":  "h n -c a=1+2|my app&co|",
		"jdbc:postgresql://[::1]/my%20db%3F?currentSchema=%22A%20b%22,%20other": `::1 my db? ||"A b", other`,
		"jdbc:postgresql:nacos?sslmode=DISABLE":                                 "localhost nacos ||",
		"jdbc:postgresql://h/":                                                  "h a b ||",
	} {
		c, err := pgconn.ParseConfig(dsn(url))
		if err != nil {
			t.Fatal(url, err)
		}
		p := c.RuntimeParams
		got := c.Host + " " + c.Database + " " + p["options"] + "|" + p["application_name"] + "|" + p["search_path"]
		if got != want || c.User != "a b" || c.Password != password {
			t.Errorf("%s: %q, %q, %q", url, got, c.User, c.Password)
		}
	}
	const variables = "jdbc:mysql://h/n?sessionVariables="
	for url, want := range map[string]string{
		variables + "sql_mode='A,B';time_zone='+08:00'":                             "h:3306 n map[sql_mode:'A,B' time_zone:'+08:00']",
		variables + "@@sql_mode=CONCAT(@@sql_mode,',A'),SESSION%20a%20=%201,@b=';'": "h:3306 n map[@b:';' a:1 sql_mode:CONCAT(@@sql_mode,',A')]",
		"jdbc:mysql:///my%20db%2F1":                                                 "localhost:3306 my db/1 map[]",
		"jdbc:mysql://(host=fd00%3A%3A7,port=1)/n":                                  "[fd00::7]:1 n map[]",
	} {
		c, err := mysql.ParseDSN(dsn(url))
		if err != nil {
			t.Fatal(url, err)
		}
		if got := fmt.Sprint(c.Addr, " ", c.DBName, " ", c.Params); got != want || c.User != "a b" || c.Passwd != password {
			t.Errorf("%s: %q, %q, %q", url, got, c.User, c.Passwd)
		}
	}
}

func TestDatabasePool(t *testing.T) {
	const text = "db.url=jdbc:mysql://a/n?x=1&y=2\ndb.user=u\ndb.password=p\n"
	d := mustLoad(t, Options{Home: homeWithProperties(t, text)}).Database
	if d.MaxOpen != 20 || d.MaxIdle != 2 || d.ConnectTimeout != 3*time.Second {
		t.Errorf("%+v", d)
	}
	c := mustLoad(t, Options{Home: homeWithProperties(t, text+"db.pool.config.maximum-pool-size=7\ndb.pool.config.max_lifetime=60000\ndb.pool.config.minimumIdle=3\ndb.pool.config.connectionTimeout=500\ndb.pool.config.connection-init-sql=SET x=1\nnactor.db.repair=true")})
	if c.Database.MaxOpen != 7 || c.Database.LifeTime != time.Minute || c.Database.MaxIdle != 3 || c.Database.ConnectTimeout != 500*time.Millisecond || c.Database.InitSQL != "SET x=1" || !c.Database.Repair {
		t.Errorf("%+v", c.Database)
	}
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "ignored: x, y") {
		t.Errorf("%q", c.Warnings)
	}
}

func TestBadDatabase(t *testing.T) {
	const login = "db.user=nacos\ndb.password=geheim\n"
	for _, tt := range []struct{ text, want string }{
		{login + "db.url.0=10.0.0.9:3306", "db.url.0: \"10.0.0.9:3306\" is not a JDBC URL such as jdbc:mysql://"},
		{login + "db.url.0=jdbc:oracle:thin:@//a:1521/n", "is not a JDBC URL such as"},
		{login + "db.url.0=jdbc:mysql://a:3306", "names no database: add its name"},
		{login + "db.url.0=jdbc:mysql+srv://a/n", "in the order of preference"},
		{login + "db.url.0=jdbc:mysql://a/n?serverTimezone=CCT", "use one such as UTC"},
		{login + "db.url.0=jdbc:mysql://a/n?connectTimeout=soon", "connectTimeout that is not a number"},
		{login + "db.url.0=jdbc:mysql://a/n?sslMode=ON", "not one of DISABLED"},
		{login + "db.url.0=jdbc:mysql://a:b:c/n", "names a server that is not an address of the form ip:port"},
		{login + "spring.datasource.platform=postgresql\ndb.url.0=jdbc:mysql://a/n", "does not match spring.datasource.platform, which is postgresql"},
		{login + "spring.datasource.platform=oracle", "use mysql (also for MariaDB) or postgresql"},
		{login + "db.num=2\ndb.url.0=jdbc:mysql://a/n", `db.url.1: "" is missing: db.num says that there are 2 databases`},
		{"db.url.0=jdbc:mysql://a/n", `db.user.0: "" is missing`},
		{"db.url.0=jdbc:mysql://a?user=u&password=geheim&x=y", `?user=u&password=******&x=y" names no database`},
		{"db.url.0=jdbc:mysql://u:geheim@a:b:c/n", `//u:******@a:b:c/n" names a server that`},
		{"db.url.0=jdbc:mysql://address=(host=a)(password=geheim)(port=x)/n", `(password=******)(port=x)/n" names a server that`},
		{login + "db.url.0=jdbc:mysql://a/n?socketFactory=com.example.F", "has socketFactory, which is not supported: it names a Java class"},
		{login + "db.url.0=jdbc:postgresql://a/n?targetServerType=secondary", "read-only server"},
		{login + "db.url.0=jdbc:postgresql://a/n?sslfactory=com.example.F", "sslrootcert"},
	} {
		_, err := Load(Options{Home: homeWithProperties(t, tt.text), Environ: []string{}})
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: error %v, want %q", tt.text, err, tt.want)
		}
		if err != nil && strings.Contains(err.Error(), "geheim") {
			t.Errorf("the password is in the error: %v", err)
		}
	}
}
