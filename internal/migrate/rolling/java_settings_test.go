//go:build !windows

package rolling

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/finding"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/settings"
)

const javaFile = "\uFEFFserver.port=2001\nserver.address=127.0.0.1\n"

// flaggedHome is a home whose Java node exists only as a command line.
type flaggedHome struct {
	machine.Options
	t        *testing.T
	file     string
	java     *machine.Process
	hasStore bool
}

func newFlaggedHome(t *testing.T, flags ...string) *flaggedHome {
	dir := t.TempDir()
	h := &flaggedHome{t: t, file: filepath.Join(dir, "conf/application.properties")}
	h.write("conf/application.properties", javaFile)
	h.java = &machine.Process{UID: os.Geteuid(), Command: machine.DefaultCommand(dir, true).With(flags...)}
	h.java.Command.Env = []string{"DB_PASSWORD=old"}
	h.Options = machine.Options{Home: dir, Client: &distro.Client{}, Out: io.Discard, Env: &machine.Env{
		FindJava:      func(string) (*machine.Process, error) { return h.java, nil },
		Launchers:     func(string, int) launcher.Survey { return launcher.Survey{} },
		StoreWritten:  func(string) (time.Time, bool) { return time.Time{}, h.hasStore },
		CheckSettings: func(*settings.Config) error { return nil },
		OperatorKey:   func(*settings.Config) (auth.Secret, error) { return nil, nil },
		PrintFindings: func(io.Writer, []finding.Finding) error { return nil },
		Signal: func(_ int, s syscall.Signal) error {
			if s == syscall.SIGTERM {
				h.java = nil
			}
			return nil
		},
	}}
	return h
}

func (h *flaggedHome) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *flaggedHome) write(name, text string) {
	path := filepath.Join(h.file, "../..", name)
	h.must(os.MkdirAll(filepath.Dir(path), 0o755))
	h.must(os.WriteFile(path, []byte(text), 0o644))
}

func (h *flaggedHome) read() (string, os.FileMode) {
	text, err := os.ReadFile(h.file)
	h.must(err)
	info, err := os.Stat(h.file)
	h.must(err)
	return string(text), info.Mode()
}

// expect checks the settings that a command sees.
func (h *flaggedHome) expect(when string, port int, password string) *localNode {
	h.t.Helper()
	n := newLocalNode(h.Options)
	h.must(n.prepare(h.t.Context()))
	got := cmp.Or(n.Config.Raw.Value("db.password"), n.Config.Raw.Value("db.password.0"))
	if n.Config.Port != port || got != password {
		h.t.Errorf("%s: port %d and password %q, want %d and %q", when, n.Config.Port, got, port, password)
	}
	return &n
}

func TestSettingsThereAndBack(t *testing.T) {
	h := newFlaggedHome(t, "-Dserver.port=2002")
	h.must(os.Chmod(h.file, 0o664))
	h.must(h.expect("beside Java", 2002, "old").CarrySettings())
	h.java = nil
	h.must(h.expect("replaced", 2002, "old").CheckEdits())
	text, mode := h.read()
	if mode != 0o600 {
		t.Errorf("the file with the password has mode %o, want 600", mode)
	}
	h.write("conf/application.properties", strings.NewReplacer("=2002", "=2003", "=old", "=new").Replace(text))
	if err := h.expect("after an edit", 2003, "new").CheckEdits(); err == nil || !strings.Contains(err.Error(), "db.password") {
		t.Errorf("got %v, want a rollback to name the edited password", err)
	}

	h.must(machine.Uninstall(h.Home))
	if text, mode := h.read(); text != javaFile || mode != 0o664 {
		t.Errorf("a rollback leaves %q with mode %o, want %q with 664", text, mode, javaFile)
	}
	h.expect("during a rollback", 2002, "old")
}

func TestRollbackKeepsLinesThatJavaNeeds(t *testing.T) {
	h := newFlaggedHome(t, "-Dserver.port=2002")
	h.must(h.expect("with flags", 2002, "old").CarrySettings())
	h.java.Command = machine.DefaultCommand(h.Home, true)
	h.must(h.expect("after a downgrade with stock scripts", 2002, "old").CarrySettings())
	h.must(machine.Uninstall(h.Home))
	h.expect("after a rollback", 2002, "old")
}

func TestReplacedHomeKeepsItsSettings(t *testing.T) {
	h := newFlaggedHome(t, "-Dserver.port=2002")
	h.must(h.java.Command.Save(h.Home)) // with flags that the settings file lacks
	h.java = nil
	h.hasStore = true
	h.expect("replaced earlier", 2001, "old")
}

func TestFlagsOfStoppedNodeComeFromItsLog(t *testing.T) {
	h := newFlaggedHome(t)
	h.must(h.java.Command.Save(h.Home)) // by an earlier upgrade
	h.write("logs/start.out", "java -Dserver.port=2002 -Ddb.password=old -Dnacos.home=. -jar nacos.jar\nNacos is starting")
	h.java = nil
	h.expect("after a crash", 2002, "old")
}

func TestLostSettingStopsUnlessForced(t *testing.T) {
	unsupported := newFlaggedHome(t, "-Dnacos.standalone=true", "-Dtls.enable=true")
	shared := newFlaggedHome(t, "-Dnacos.standalone=true")
	shared.must(os.Remove(shared.file))
	shared.must(os.Symlink(newFlaggedHome(t).file, shared.file))
	for _, h := range []*flaggedHome{unsupported, shared} {
		for _, err := range []error{Replace(t.Context(), h.Options, false), Stop(t.Context(), h.Options)} {
			if text, _ := h.read(); err == nil || !strings.Contains(err.Error(), "cannot be carried") || text != javaFile || h.java == nil {
				t.Errorf("got %v and the file %q, want a refusal that changes nothing", err, text)
			}
		}
		h.Force = true
		h.must(Stop(t.Context(), h.Options))
		if got, want := machine.HasCarriedSettings(h.Home), h != shared; got != want {
			t.Errorf("a forced stop has changed the file: %t, want %t", got, want)
		}
	}
}

func TestUnitSuppliesWhatTheFileCannotTake(t *testing.T) {
	h := newFlaggedHome(t)
	h.must(os.Remove(h.file))
	h.must(os.Symlink(newFlaggedHome(t).file, h.file))
	h.java.Unit = "nacos.service"
	h.must(h.expect("under systemd", 2001, "old").CheckJavaSettings(false))

	h.write("bin/startup.sh", "export DB_PASSWORD=old")
	if h.expect("with an edited script", 2001, "old").CheckJavaSettings(false) == nil {
		t.Error("a variable of the script that is replaced counts as the unit's")
	}
}

func TestOnlyContainerSuppliesVariablesWithoutUnit(t *testing.T) {
	h := newFlaggedHome(t)
	h.must(os.Remove(h.file))
	h.must(os.Symlink(newFlaggedHome(t).file, h.file))
	t.Setenv("DB_PASSWORD", "old")
	if h.expect("from a shell", 2001, "old").CheckJavaSettings(false) == nil {
		t.Error("a variable of the operator's shell counts as lasting")
	}
	h.java.InitEnv = h.java.Command.Env
	h.must(h.expect("in a container", 2001, "old").CheckJavaSettings(false))
}

func TestRewrittenFileFallsBackToVariables(t *testing.T) {
	h := newFlaggedHome(t)
	h.java.Command.Env = append(h.java.Command.Env, "NACOS_SERVER_PORT=2002") // Java ignores it
	h.must(h.expect("beside Java", 2001, "old").CarrySettings())
	h.java = nil
	h.hasStore = true
	h.write("conf/application.properties", javaFile)
	h.expect("after a rewrite", 2001, "old")
}

func TestDateFormatStopsFirstEmbeddedRollback(t *testing.T) {
	h := newFlaggedHome(t)
	h.Env.CheckJava = func(machine.Command) error { return nil }
	h.must(h.java.Command.Save(h.Home))
	h.java = nil
	r := &rollback{localNode: *h.expect("replaced", 2001, "old")}
	h.must(r.checkJavaStarts())
	h.write("conf/application.properties", javaFile+"spring.jackson.dateFormat=yyyy-MM-dd HH:mm:ss")
	if err := r.checkJavaStarts(); err == nil || !strings.Contains(err.Error(), "spring.jackson.date-format") {
		t.Errorf("got %v, want a refusal that names the setting", err)
	}
	r.others = []string{"127.0.0.1:2002"}
	h.must(r.checkJavaStarts())
}
