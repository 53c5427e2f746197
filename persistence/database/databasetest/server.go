// Package databasetest runs real database servers for tests: MariaDB and PostgreSQL, as Debian's packages
// mariadb-server and postgresql install them. If MYSQL_8_HOME names an installation of MySQL 8, that runs
// in place of MariaDB.
package databasetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// The platforms, as spring.datasource.platform names them.
const (
	MySQL      = "mysql" // MariaDB, or MySQL 8
	PostgreSQL = "postgresql"
)

// mysqlEnv is the environment variable that names an installation of MySQL 8.
const mysqlEnv = "MYSQL_8_HOME"

// Server is a database server that stops when its test ends.
type Server struct {
	Platform string
	Addr     string // host:port

	t      testing.TB
	dir    string
	args   []string // the server's command line
	log    bytes.Buffer
	cmd    *exec.Cmd
	exited chan struct{} // closed when the process has exited
}

// Start starts a server, with args added to its command line. If the server is not installed, it
// reports a missing prerequisite with [proctest.Require].
func Start(t testing.TB, platform string, args ...string) *Server {
	t.Helper()
	s := &Server{Platform: platform, t: t}
	install, err := s.find()
	proctest.Require(t, err)
	if s.dir, err = os.MkdirTemp("", "nactor-database-"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(s.dir) })
	port := proctest.FreePort(t)
	s.Addr = fmt.Sprintf("127.0.0.1:%d", port)
	if err := s.install(install, port, args); err != nil {
		t.Fatalf("install a database server in %s: %v", s.dir, err)
	}
	s.args = append(s.args, args...)
	t.Cleanup(func() {
		if s.cmd != nil {
			s.Kill()
		}
	})
	s.Restart()
	return s
}

// find returns the binaries that initialize and run the server.
func (s *Server) find() (binaries [2]string, err error) {
	if home := os.Getenv(mysqlEnv); s.Platform == MySQL && home != "" {
		server := filepath.Join(home, "bin/mysqld")
		return [2]string{server, server}, nil // if it is missing, the test fails
	}
	if s.Platform == MySQL {
		for i, name := range []string{"/usr/bin/mariadb-install-db", "/usr/sbin/mariadbd"} {
			if binaries[i], err = exec.LookPath(name); err != nil {
				return binaries, fmt.Errorf("MariaDB is not installed (Debian: mariadb-server): %w", err)
			}
		}
		return binaries, nil
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // the pattern is valid
	if len(found) == 0 {
		return binaries, errors.New("PostgreSQL is not installed (Debian: postgresql): there is no /usr/lib/postgresql/*/bin/postgres")
	}
	newest := found[len(found)-1]
	return [2]string{filepath.Join(filepath.Dir(newest), "initdb"), newest}, nil
}

// install initializes the server's data directory. Commits survive a crash of the process, but not
// of the machine.
func (s *Server) install(binaries [2]string, port int, args []string) error {
	data := filepath.Join(s.dir, "data")
	// At startup, a server deletes the temporary tables in its tmpdir, even those of other servers.
	fast := []string{"--tmpdir=" + s.dir, "--innodb-flush-method=nosync", "--innodb-doublewrite=0", "--innodb-buffer-pool-size=32M", "--innodb-log-file-size=16M", "--aria-log-file-size=8M"}
	setup := append([]string{binaries[0], "--no-defaults", "--datadir=" + data, "--auth-root-authentication-method=normal", "--skip-test-db"}, fast...)
	s.args = append([]string{
		binaries[1], "--no-defaults", "--datadir=" + data, "--bind-address=127.0.0.1", fmt.Sprintf("--port=%d", port), "--socket=" + filepath.Join(s.dir, "socket"),
		"--innodb-flush-log-at-trx-commit=2", "--skip-name-resolve",
	}, fast...)
	if s.Platform == MySQL && os.Getenv(mysqlEnv) != "" {
		common := []string{binaries[1], "--no-defaults", "--datadir=" + data, "--tmpdir=" + s.dir, "--innodb-flush-method=nosync", "--skip-log-bin"}
		setup = slices.Concat(common, args, []string{"--initialize-insecure"}) // some settings cannot change later
		s.args = slices.Concat(common, []string{"--bind-address=127.0.0.1", fmt.Sprintf("--port=%d", port), "--socket=" + filepath.Join(s.dir, "socket"),
			"--innodb-flush-log-at-trx-commit=2", "--mysqlx=off", "--performance-schema=off"})
	}
	if s.Platform == PostgreSQL {
		password := filepath.Join(s.dir, "password")
		if err := os.WriteFile(password, []byte(adminPassword), 0o644); err != nil {
			return err
		}
		setup = []string{binaries[0], "--pgdata=" + data, "--username=" + adminUser, "--pwfile=" + password, "--auth=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync"}
		s.args = []string{binaries[1], "-D", data, "-k", s.dir, "-h", "127.0.0.1", "-p", fmt.Sprint(port), "-c", "fsync=off"}
	}
	if err := os.Chown(s.dir, s.user(), -1); err != nil {
		return err
	}
	if out, err := s.command(setup).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(setup, " "), err, out)
	}
	return nil
}

// nobody is the uid of the unprivileged user.
const nobody = 65534

// user returns the uid to run the server as. The servers refuse to run as root.
func (s *Server) user() int {
	if os.Getuid() == 0 {
		return nobody
	}
	return os.Getuid()
}

func (s *Server) command(args []string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.dir
	if os.Getuid() == 0 {
		proctest.RunAs(cmd, nobody)
	}
	return cmd
}

// Restart starts the server again after [Server.Kill], and waits until it responds.
func (s *Server) Restart() {
	s.t.Helper()
	cmd, exited := s.command(s.args), make(chan struct{})
	s.log.Reset()
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	if err := proctest.StartChild(cmd); err != nil {
		s.t.Fatal(err)
	}
	s.cmd, s.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // it exits by being killed
		close(exited)
	}()
	admin := s.admin("")
	defer admin.Close()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for begin := time.Now(); ; <-tick.C {
		err := admin.PingContext(s.t.Context())
		if err == nil {
			return
		}
		select {
		case <-exited:
			s.t.Fatalf("%s exited:\n%s", s.args[0], &s.log)
		default:
		}
		if time.Since(begin) > time.Minute {
			s.Kill()
			s.t.Fatalf("%s does not respond: %v\n%s", s.args[0], err, &s.log)
		}
	}
}

// Kill kills the server, as a crash would.
func (s *Server) Kill() {
	_ = s.cmd.Process.Kill() // it may already have exited
	<-s.exited
	s.cmd = nil
}

// Pause freezes the server until [Server.Continue]: connections stay open, but get no responses.
func (s *Server) Pause() { s.signal(proctest.SIGSTOP) }

// Continue resumes the server after [Server.Pause].
func (s *Server) Continue() { s.signal(proctest.SIGCONT) }

// signal sends a signal to the server and its children: PostgreSQL has a process for each connection.
func (s *Server) signal(sig syscall.Signal) {
	s.t.Helper()
	pid := s.cmd.Process.Pid
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		s.t.Fatal(err)
	}
	for child := range strings.FieldsSeq(fmt.Sprint(pid, " ", string(children))) {
		pid, err := strconv.Atoi(child)
		if err == nil {
			err = proctest.Signal(pid, sig)
		}
		if err != nil && !errors.Is(err, syscall.ESRCH) { // a child may have exited
			s.t.Fatal(err)
		}
	}
}
