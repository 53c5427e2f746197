package healthcheck

import (
	"bytes"
	"context"
	"crypto/tls"
	"database/sql/driver"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"

	"nactor/internal/healthcheck/mysqltest"
	"nactor/internal/naming"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func mysqlPlan(user, password, command string) *plan {
	return newPlan(specOf(withChecker(naming.HealthChecker{Type: "MYSQL", User: user, Password: password, Command: command}), naming.DefaultCluster))
}

func TestMySQL(t *testing.T) {
	p := networkProber(t)
	secured := mysqltest.Certificate(t)
	old := secured.Clone()
	old.MaxVersion, old.MinVersion = tls.VersionTLS11, tls.VersionTLS10
	results := mysqltest.ReadOnly("OFF")
	results["select 1"] = mysqltest.Result{Columns: []string{"1"}, Rows: [][]string{{"1"}}}
	results["select 2"] = mysqltest.Result{Columns: []string{"1"}}
	results["do 1"] = mysqltest.Result{}
	results["broken"] = mysqltest.Result{Err: "disk full\n\x00 of \x1b[31m"}
	results["many"] = mysqltest.Result{Columns: []string{"a", "b"}, Rows: slices.Repeat([][]string{{"NULL", strings.Repeat("x", 1<<10)}}, 2<<10)}
	results["wide"] = mysqltest.Result{Columns: slices.Repeat([]string{"a"}, 200), Rows: [][]string{slices.Repeat([]string{"v"}, 200)}}
	results["delete from t"] = mysqltest.Result{}
	good := mysqltest.Server{User: "u", Password: "p", Results: results}
	for _, c := range []struct {
		name                    string
		change                  func(*mysqltest.Server)
		user, password, command string
		result                  result
		err                     string
	}{
		{"master", nil, "u", "p", readOnlyCommand, passed, ""},
		{"slave", func(s *mysqltest.Server) { s.Results = mysqltest.ReadOnly("ON") }, "u", "p", readOnlyCommand, failed, "the server is read-only"},
		{"role unknown", func(s *mysqltest.Server) { s.Results = mysqltest.ReadOnly("NULL") }, "u", "p", readOnlyCommand, passed, ""},
		{"no role", func(s *mysqltest.Server) {
			s.Results = map[string]mysqltest.Result{readOnlyCommand: {Columns: []string{"a", "b"}}}
		}, "u", "p", readOnlyCommand, failedImmediately, "the result has no rows"},
		{"role result with one column", func(s *mysqltest.Server) {
			s.Results = map[string]mysqltest.Result{readOnlyCommand: {Columns: []string{"a"}, Rows: [][]string{{"ON"}}}}
		}, "u", "p", readOnlyCommand, failedImmediately, "run the command: the result has too few columns"},
		{"row", nil, "u", "p", "select 1", passed, ""},
		{"no row", nil, "u", "p", "select 2", passed, ""},
		{"no result", nil, "u", "p", "do 1", failedImmediately, "run the command: the command has no result"},
		{"large result", nil, "u", "p", "many", passed, ""},
		{"wide result", nil, "u", "p", "wide", passed, ""},
		{"wrong command", nil, "u", "p", "selekt", failedImmediately, "run the command: 1064 You have an error in your SQL syntax"},
		{"error", nil, "u", "p", "broken", failedImmediately, "run the command: 1105 disk full?? of ?[31m"},
		{"no command", nil, "u", "p", " ", failedImmediately, "no command to run"},
		{"change", nil, "u", "p", "/* x */ Delete from t", failedImmediately, "commands that change data are not run"},
		{"bad password", nil, "u", "q", "select 1", failedImmediately, "log in: 1045 Access denied for user 'u'@'127.0.0.1' (using password: YES)"},
		{"no password", nil, "u", "", "select 1", failedImmediately, "log in: 1045 Access denied for user 'u'@'127.0.0.1' (using password: YES)"},
		{"other user", nil, "v", "p", "select 1", failedImmediately, "log in: 1045 Access denied for user 'v'@'127.0.0.1' (using password: YES)"},
		{"zero byte", nil, "u\x00", "p", "select 1", failedImmediately, "log in: the user name or password contains a NUL byte"},
		{"empty user and password", func(s *mysqltest.Server) { s.User, s.Password = "", "" }, "", "", "select 1", passed, ""},
		{"other default plugin", func(s *mysqltest.Server) { s.Default = mysqltest.Caching }, "u", "p", "select 1", passed, ""},
		{"unknown default plugin", func(s *mysqltest.Server) { s.Default = "auth_gssapi_client" }, "u", "p", "select 1", passed, ""},
		{"unknown user plugin", func(s *mysqltest.Server) { s.Plugin = "dialog" }, "u", "p", "select 1", failedImmediately, "log in: unsupported authentication plugin dialog"},
		{"sha2", func(s *mysqltest.Server) { s.Plugin = mysqltest.Caching }, "u", "p", "select 1", passed, ""},
		{"sha2, bad password", func(s *mysqltest.Server) { s.Plugin = mysqltest.Caching }, "u", "q", "select 1", failedImmediately, "log in: 1045 Access denied for user 'u'@'127.0.0.1' (using password: YES)"},
		{"sha2, full authentication", func(s *mysqltest.Server) { s.Plugin, s.ColdCache = mysqltest.Caching, true }, "u", "p", "select 1", failedImmediately, "log in: the server requires a cleartext password but does not offer TLS"},
		{"sha2, full authentication, TLS", func(s *mysqltest.Server) { s.Plugin, s.ColdCache, s.TLS = mysqltest.Caching, true, secured }, "u", "p", "select 1", passed, ""},
		{"sha256", func(s *mysqltest.Server) { s.Plugin = mysqltest.SHA256 }, "u", "p", "select 1", failedImmediately, "log in: the server requires a cleartext password but does not offer TLS"},
		{"sha256, TLS", func(s *mysqltest.Server) { s.Plugin, s.TLS = mysqltest.SHA256, secured }, "u", "p", "select 1", passed, ""},
		{"TLS", func(s *mysqltest.Server) { s.TLS, s.RequireTLS = secured, true }, "u", "p", "select 1", passed, ""},
		{"old TLS", func(s *mysqltest.Server) { s.TLS, s.RequireTLS = old, true }, "u", "p", "select 1", passed, ""},
		{"needs TLS, has none", func(s *mysqltest.Server) { s.RequireTLS = true }, "u", "p", "select 1", failedImmediately, "log in: 3159 Connections using insecure transport are prohibited while --require_secure_transport=ON."},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := mysqltest.Server{User: good.User, Password: good.Password, Results: good.Results}
			if c.change != nil {
				c.change(&s)
			}
			out := p.probe(mysqlPlan(c.user, c.password, c.command), addrOf(s.Listen(t)))
			text := ""
			if out.err != nil {
				text = out.err.Error()
			}
			if out.result != c.result || text != c.err {
				t.Errorf("%v %q, want %v %q", out.result, text, c.result, c.err)
			}
			if strings.HasPrefix(strings.ToLower(strings.Join(s.Queries(), "")), "delete") {
				t.Error("the command was run")
			}
			proctest.Eventually(t, time.Minute, "the connection is closed", func() bool { open, _ := s.Connections(); return open == 0 })
		})
	}
	if out := p.probe(mysqlPlan("u", "p", "select 1"), closedAddr(t)); out.result != failedImmediately || out.String()[:6] != "mysql:" {
		t.Errorf("closed port: %+v", out)
	}
	s := mysqltest.Server{User: "u", Password: "p", Results: results}
	p.probe(mysqlPlan("u", "p", "select 1"), addrOf(s.Listen(t)))
	proctest.Eventually(t, time.Minute, "the client sends COM_QUIT", func() bool { _, quits := s.Connections(); return quits > 0 })
}

// The fake server also works with a real driver.
func TestFakeMySQL(t *testing.T) {
	for _, plugin := range []string{mysqltest.Native, mysqltest.Caching, mysqltest.SHA256} {
		s := mysqltest.Server{User: "u", Password: "p", Plugin: plugin, TLS: mysqltest.Certificate(t), Results: mysqltest.ReadOnly("OFF")}
		cfg := mysql.NewConfig()
		cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.TLSConfig = "u", "p", "tcp", s.Listen(t).String(), "preferred"
		connector, err := mysql.NewConnector(cfg)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := connector.Connect(t.Context())
		if err != nil {
			t.Fatal(plugin, err)
		}
		defer conn.Close()
		rows, err := conn.(driver.QueryerContext).QueryContext(t.Context(), readOnlyCommand, nil)
		if err != nil {
			t.Fatal(plugin, err)
		}
		row := make([]driver.Value, 2)
		if err := rows.Next(row); err != nil || string(row[1].([]byte)) != "OFF" {
			t.Errorf("%s: %v %v", plugin, row, err)
		}
		if err := rows.Next(row); err != io.EOF {
			t.Errorf("%s: %v", plugin, err)
		}
	}
}

// pipeTo returns a dial function whose server side runs f and then closes.
func pipeTo(f func(net.Conn)) func(context.Context, string) (net.Conn, error) {
	return func(context.Context, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			f(server)
		}()
		return client, nil
	}
}

// resetConn is a connection whose reads fail with ECONNRESET.
type resetConn struct{ eofConn }

func (resetConn) Read([]byte) (int, error) {
	return 0, &net.OpError{Op: "read", Err: syscall.ECONNRESET}
}

func packet(seq byte, b string) []byte {
	n := len(b)
	return append([]byte{byte(n), byte(n >> 8), byte(n >> 16), seq}, b...)
}

// Checks the result and duration for servers that hang, disconnect or send garbage.
func TestMySQLFaults(t *testing.T) {
	served := func(respond func(net.Conn)) func(context.Context, string) (net.Conn, error) {
		return pipeTo(func(conn net.Conn) {
			s := mysqltest.Server{User: "u", Password: "p", Results: map[string]mysqltest.Result{"select 1": {Columns: []string{"a"}, Before: respond}}}
			s.Serve(conn)
		})
	}
	sleep := func(conn net.Conn) { io.Copy(io.Discard, conn) }
	trickle := func(b []byte) func(net.Conn) {
		return func(conn net.Conn) {
			for i := range b {
				time.Sleep(400 * time.Millisecond)
				if _, err := conn.Write(b[i : i+1]); err != nil {
					return
				}
			}
		}
	}
	for _, c := range []struct {
		name    string
		respond func(context.Context, string) (net.Conn, error)
		result  result
		busy    bool
		took    time.Duration
	}{
		{"no connection", hangs, failed, true, connectTimeout},
		{"refused", fails(syscall.ECONNREFUSED), failedImmediately, false, 0},
		{"no route", fails(syscall.EHOSTUNREACH), failed, false, 0},
		{"no descriptor", fails(syscall.EMFILE), inconclusive, false, 0},
		{"no greeting", pipeTo(sleep), failed, true, responseTimeout},
		{"slow greeting", pipeTo(trickle(packet(0, strings.Repeat("\x0a", 80)))), failed, true, loginTimeout},
		{"hangs in the query", served(sleep), failed, true, responseTimeout},
		{"slow response", served(trickle(packet(1, strings.Repeat("\x01", 80)))), failed, true, queryTimeout},
		{"closed at once", pipeTo(func(net.Conn) {}), failedImmediately, false, 0},
		{"closed in the query", served(func(conn net.Conn) { conn.Close() }), failedImmediately, false, 0},
		{"reset", func(context.Context, string) (net.Conn, error) { return resetConn{}, nil }, failedImmediately, false, 0},
		{"too many connections", pipeTo(func(conn net.Conn) { conn.Write(packet(0, "\xff\x10\x04Too many connections")) }), failedImmediately, false, 0},
		{"HTTP", pipeTo(func(conn net.Conn) { io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n") }), failedImmediately, false, 0},
		{"SSH", pipeTo(func(conn net.Conn) { io.WriteString(conn, "SSH-2.0-OpenSSH_9.2\r\n") }), failedImmediately, false, 0},
		{"large packet", pipeTo(func(conn net.Conn) { conn.Write([]byte{0xff, 0xff, 0xff, 0}) }), failedImmediately, false, 0},
		{"many columns", served(func(conn net.Conn) {
			conn.Write(packet(1, "\xfe"+string(binary.LittleEndian.AppendUint64(nil, 1<<40))))
		}), failedImmediately, false, 0},
		{"LOCAL INFILE request", served(func(conn net.Conn) { conn.Write(packet(1, "\xfb/etc/passwd")) }), failedImmediately, false, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				w.dialFn = c.respond
				begin := time.Now()
				out := w.probe(mysqlPlan("u", "p", "select 1"), naming.Addr{IP: "10.0.0.1", Port: 3306})
				took := time.Since(begin)
				advance(time.Second) // the server notices
				if out.result != c.result || out.busy != c.busy || took != c.took {
					t.Errorf("%+v after %v, want %v after %v", out, took, c.result, c.took)
				}
			})
		})
	}
}

// Stop does not wait for a server that hangs.
func TestMySQLStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		w.dialFn = pipeTo(func(conn net.Conn) { io.Copy(io.Discard, conn) })
		w.publish(view(withChecker(naming.HealthChecker{Type: "MYSQL", Command: "select 1"}), persistent("10.0.0.1", true)))
		for w.Stats().MySQL == 0 {
			advance(timerResolution)
		}
		begin := time.Now()
		w.Stop()
		if took := time.Since(begin); took != 0 {
			t.Errorf("stopped after %v", took)
		}
		if _, r := w.drain(); len(r) != 0 {
			t.Errorf("reported %v", r)
		}
	})
}

// Checks of hanging MySQL servers are limited, so that other checks continue.
func TestMySQLConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{Concurrency: 8, MySQLConcurrency: 3})
		var running, peak, tcp atomic.Int64
		w.dialFn = func(ctx context.Context, a string) (net.Conn, error) {
			if strings.HasSuffix(a, ":80") {
				tcp.Add(1)
				return eofConn{}, nil
			}
			peak.Store(max(peak.Load(), running.Add(1)))
			defer running.Add(-1)
			return hangs(ctx, a)
		}
		meta := withChecker(naming.HealthChecker{Type: "MYSQL", Command: "select 1"})
		var in []*naming.Instance
		for i := range 200 {
			s := persistent(fmt.Sprintf("10.0.0.%03d", i), true)
			s.Port = 3306
			if i == 100 {
				s.Port, s.Cluster = 80, "web"
			}
			in = append(in, s)
		}
		w.publish(view(meta, in...))
		advance(time.Minute)
		tcp.Store(0)
		advance(time.Minute)
		if peak.Load() != 3 {
			t.Errorf("%d checks at once", peak.Load())
		}
		if n := tcp.Load(); n < 55 {
			t.Errorf("%d TCP checks in a minute, want 60", n)
		}
		if d, _ := w.drain(); len(d) < 500 {
			t.Errorf("%d checks in two minutes: slots are left unused", len(d))
		}
		w.publish(view(meta, in[:50]...))
		w.publish(view(withChecker(naming.HealthChecker{Type: "TCP"}), in[:40]...))
		advance(time.Minute)
		w.Prober.mu.Lock()
		defer w.Prober.mu.Unlock()
		if w.mysqlRunning != 0 || len(w.mysqlWaiting) != 0 || w.due.Len()+int(running.Load()) != 40 {
			t.Errorf("%d running, %d waiting, %d in the queue", w.mysqlRunning, len(w.mysqlWaiting), w.due.Len())
		}
	})
}

func TestCheckCommand(t *testing.T) {
	for command, want := range map[string]error{
		"select 1": nil, "(select 1)": nil, "show slave status": nil, "call p()": nil, "updated()": nil, "delete_all()": nil,
		"/* delete */ select 1": nil, "-- delete\nselect 1": nil, "# a\n# b\nselect 1": nil, "é": nil,
		"": errNoCommand, " \n": errNoCommand,
		"update t set a=1": errWriteCommand, " (DELETE from t": errWriteCommand, "/*a*//*b*/drop table t": errWriteCommand, "-- x\nInsert into t": errWriteCommand,
		"create/**/table t(a int)": errWriteCommand, "/*!50000 delete from t*/": errWriteCommand, "/*! select 1*/": nil, "ALTER\ttable t": errWriteCommand, "truncate t": errWriteCommand, "rename table a to b": errWriteCommand,
		"/* open": nil, "#": nil,
	} {
		if err := checkCommand(command); !errors.Is(err, want) || want == nil && err != nil {
			t.Errorf("%q: %v, want %v", command, err, want)
		}
	}
}

// Whatever a server sends, a check terminates and uses little memory.
func FuzzMySQLServer(f *testing.F) {
	var log []byte
	s := mysqltest.Server{User: "u", Password: "p", Results: mysqltest.ReadOnly("ON")}
	client, server := net.Pipe()
	go s.Serve(server)
	runMySQL(recorder{client, &log}, mysqlPlan("u", "p", readOnlyCommand))
	client.Close()
	f.Add(log)
	f.Add(packet(0, "\xff\x10\x04#HY000Too many connections"))
	f.Add(slices.Concat(log[:82], packet(2, "\xfecaching_sha2_password\x00abcdefghijklmnopqrst\x00"), packet(4, "\x01\x04")))
	f.Fuzz(func(t *testing.T, input []byte) {
		c := &sqlConn{conn: scriptedConn{rest: &input}, remaining: maxSQLResponse}
		if err := c.login("u", "p"); err != nil {
			return
		}
		c.query(readOnlyCommand, func(row sqlRow) error {
			_, err := row.column(1)
			return err
		})
	})
}

// scriptedConn replays fixed bytes and discards writes.
type scriptedConn struct {
	net.Conn
	rest *[]byte
}

func (s scriptedConn) Read(b []byte) (int, error) {
	if len(*s.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b, *s.rest)
	*s.rest = (*s.rest)[n:]
	return n, nil
}
func (scriptedConn) Write(b []byte) (int, error) { return len(b), nil }

// recorder records the bytes read.
type recorder struct {
	net.Conn
	log *[]byte
}

func (r recorder) Read(b []byte) (int, error) {
	n, err := r.Conn.Read(b)
	*r.log = append(*r.log, b[:n]...)
	return n, err
}

// Runs against a real MySQL server, if one is installed.
func TestRealMySQL(t *testing.T) {
	tier.CI(t)
	addr := realMySQL(t)
	p := networkProber(t)
	timed := New(Config{AllowThisHost: true, Switches: p.cfg.Switches, Report: p.cfg.Report})
	defer timed.Stop()
	for _, c := range []struct {
		user, password, command string
		result                  result
		err                     string
	}{
		{"u", "pässword", readOnlyCommand, passed, ""},
		{"u", "pässword", "select 1 union select 2", passed, ""},
		{"u", "pässword", "show global status", passed, ""},
		{"u", "pässword", "select repeat('x', 1000) from information_schema.collations", passed, ""},
		{"u", "pässword", "call mysql.two()", passed, ""},
		{"empty", "", "select null, 1", passed, ""},
		{"u", "p", "select 1", failedImmediately, "1045"},
		{"empty", "p", "select 1", failedImmediately, "1045"},
		{"nobody", "p", "select 1", failedImmediately, "1045"},
		{"u", "pässword", "selekt", failedImmediately, "1064"},
		{"u", "pässword", "do 1", failedImmediately, "no result"},
		{"u", "pässword", "select sleep(5)", failed, "timeout"},
		{"u", "pässword", "load data local infile '/etc/hostname' into table mysql.user", failedImmediately, "run the command"},
		{"tls", "p", "select 1", passed, ""},
	} {
		check := p.probe
		if c.err == "timeout" {
			check = timed.probe
		}
		out := check(mysqlPlan(c.user, c.password, c.command), addr)
		text := ""
		if out.err != nil {
			text = out.err.Error()
		}
		if out.result != c.result || !strings.Contains(text, c.err) || c.err == "" && text != "" {
			t.Errorf("%s %s: %v %q, want %v %q", c.user, c.command, out.result, text, c.result, c.err)
		}
	}
	if out := p.probe(mysqlPlan("root", "", "set global read_only=1"), addr); !errors.Is(out.err, errNoResult) {
		t.Fatal(out)
	}
	if out := p.probe(mysqlPlan("u", "pässword", readOnlyCommand), addr); out.result != failed || !errors.Is(out.err, errReadOnly) {
		t.Errorf("read-only: %+v", out)
	}
}

// realMySQL starts a server with the users root, u, empty and tls.
func realMySQL(t *testing.T) naming.Addr {
	find := func(names ...string) string {
		for _, name := range names {
			for _, dir := range []string{"", "/usr/sbin/", "/usr/bin/"} {
				if path, err := exec.LookPath(dir + name); err == nil {
					return path
				}
			}
		}
		return ""
	}
	daemon := find("mariadbd", "mysqld")
	if daemon == "" {
		proctest.Require(t, errors.New("neither mariadbd nor mysqld is installed (Debian: mariadb-server)"))
	}
	dir := t.TempDir()
	data, init := filepath.Join(dir, "data"), filepath.Join(dir, "init.sql")
	run := func(name string, args ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
	}
	common := []string{"--no-defaults", "--datadir=" + data, "--tmpdir=" + dir, "--innodb-flush-method=nosync", "--innodb-log-file-size=16M"}
	if os.Getuid() == 0 {
		common = append(common, "--user=root")
	}
	if install := find("mariadb-install-db"); install != "" {
		run(install, append(common, "--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve")...)
	} else {
		run(daemon, append(common, "--initialize-insecure")...)
	}
	if err := os.WriteFile(init, []byte(`
		create user u@'%' identified by 'pässword';
		create user empty@'%';
		create user tls@'%' identified by 'p' require ssl;
		grant all on *.* to u@'%';
		create definer=root@localhost procedure mysql.two() select 1;
	`), 0o600); err != nil {
		t.Fatal(err)
	}
	cert, key := mysqltest.CertificateFiles(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := addrOf(l.Addr())
	l.Close()
	cmd := exec.Command(daemon, append(common, "--port="+strconv.Itoa(addr.Port), "--bind-address=127.0.0.1", "--socket="+filepath.Join(dir, "s"), "--init-file="+init,
		"--ssl-cert="+cert, "--ssl-key="+key, "--skip-name-resolve", "--innodb-buffer-pool-size=16M", "--pid-file="+filepath.Join(dir, "pid"))...)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	p := networkProber(t)
	proctest.Eventually(t, time.Minute, "the server starts", func() bool { return p.probe(mysqlPlan("u", "pässword", "select 1"), addr).result == passed })
	return addr
}

// It takes three consecutive read-only results to change the health, but only one error. The
// intervals come from mysqlHealthParams.
func TestMySQLHealth(t *testing.T) {
	for _, c := range []struct {
		name    string
		results map[string]mysqltest.Result
		checks  int
	}{
		{"slave", mysqltest.ReadOnly("ON"), 3},
		{"error", nil, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				results := mysqltest.ReadOnly("OFF")
				w.dialFn = func(ctx context.Context, a string) (net.Conn, error) {
					s := mysqltest.Server{User: "u", Password: "p", Results: results}
					return pipeTo(func(conn net.Conn) { s.Serve(conn) })(ctx, a)
				}
				w.publish(view(withChecker(naming.HealthChecker{Type: "MYSQL", User: "u", Password: "p", Command: readOnlyCommand}), persistent("10.0.0.1", true)))
				advance(30 * time.Second)
				w.drain()
				advance(20 * time.Second)
				if d, r := w.drain(); len(d) < 9 || len(d) > 11 || len(r) != 0 {
					t.Errorf("%d checks in 20 s at an interval of 2 s, reports %v", len(d), r)
				}
				flip := func(healthy bool, now map[string]mysqltest.Result, checks int) {
					t.Helper()
					w.set(func() { results = now })
					for n := 0; ; {
						advance(timerResolution)
						d, r := w.drain()
						n += len(d)
						if len(r) == 0 && n <= checks {
							continue
						}
						if len(r) != 1 || r[0].Healthy != healthy || n != checks {
							t.Fatalf("after %d checks %v, want after %d", n, r, checks)
						}
						return
					}
				}
				flip(false, c.results, c.checks)
				flip(true, mysqltest.ReadOnly("OFF"), 3)
			})
		})
	}
}
