package machine

import (
	"bytes"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/settings"
)

// Process is a running Java node.
type Process struct {
	PID     int
	UID     int
	Unit    string // the systemd service that it runs in, which need not be its own
	Sibling int    // another Java process of the same home, or 0
	Command Command
	Version string // of Nacos, once the node has reported it
	Partial bool   // its environment or working directory could not be read
	// InitEnv is the environment of process 1, if it is readable. In a container, every start has it.
	InitEnv []string
}

// FindJava returns the Java node that is running in home, or nil if there is none or the system has no
// /proc. An error may come with a partial process.
func FindJava(home string) (java *Process, javaErr error) {
	want, err := filepath.EvalSymlinks(home)
	if err != nil {
		return nil, err
	}
	for dir, args := range commandLines() {
		if path, ok := homeOf(args, dir+"/cwd"); !ok || !sameDir(path, want) {
			continue
		}
		p, err := readProcess(dir, args)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ESRCH):
		case java == nil:
			java, javaErr = p, err
		case p != nil && !slices.Equal(args, java.Command.Args): // not a fork of it
			java.Sibling = p.PID
		}
	}
	return java, javaErr
}

// findOpenFile returns the path of the file with this name that the process has open, or "".
func (p *Process) findOpenFile(name string) string {
	dir := "/proc/" + strconv.Itoa(p.PID) + "/fd/"
	descriptors, _ := os.ReadDir(dir) // none if it has exited
	for _, fd := range descriptors {
		if path, err := os.Readlink(dir + fd.Name()); err == nil && filepath.Base(path) == name {
			return path
		}
	}
	return ""
}

// commandLines yields each process's directory in /proc, and its arguments.
func commandLines() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is well formed
		for _, dir := range dirs {
			line, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // empty if it has exited or is exiting
			if len(line) > 0 && !yield(dir, splitNUL(line)) {
				return
			}
		}
	}
}

// CheckNoStrayJava returns an error if the jar of a home runs without naming the home. Such a Nacos has
// its data elsewhere, and [FindJava] does not find it.
func CheckNoStrayJava(home string) error {
	for dir, args := range commandLines() {
		if _, hasHome := homeOf(args, dir); hasHome || !isJava(args) {
			continue
		}
		c := Command{Args: args}
		c.Dir, _ = os.Readlink(filepath.Join(dir, "cwd")) // only a relative path needs it
		if jar := c.jarFile(); jar != "" && sameFile(filepath.Dir(jar), filepath.Join(home, "target")) {
			return Usagef("no Java node was found in %s: process %s runs its jar without -Dnacos.home, and so keeps its data in ~/nacos. "+
				"Stop it, move its data and settings into this home, and start it with %s; a unit needs Type=forking and that command as ExecStart",
				home, filepath.Base(dir), installation{home: home, java: &Process{Command: c}}.startCommand())
		}
	}
	return nil
}

func isJava(args []string) bool { return strings.HasPrefix(filepath.Base(args[0]), "java") }

func splitNUL(list []byte) []string {
	return strings.Split(string(bytes.TrimSuffix(list, []byte{0})), "\x00")
}

// homeOf returns the Nacos home in a command line, if it is that of a Java node.
func homeOf(args []string, dir string) (home string, ok bool) {
	if !isJava(args) {
		return "", false
	}
	home = Command{Args: args, Dir: dir}.Java().SystemProperty("nacos.home")
	if home == "" || filepath.IsAbs(home) {
		return home, home != ""
	}
	return dir + "/" + home, true // not cleaned, because dir may be a link
}

func sameDir(name, resolved string) bool {
	path, err := filepath.EvalSymlinks(name)
	return err == nil && path == resolved
}

// readProcess reads a process from its directory in /proc.
func readProcess(dir string, args []string) (*Process, error) {
	pid, err := strconv.Atoi(filepath.Base(dir))
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	p := &Process{PID: pid, UID: ownerOf(info), Unit: launcher.Unit(pid), Command: Command{Args: args}, Partial: true}
	if p.UID != os.Geteuid() && os.Geteuid() != 0 {
		return p, nil // another user's environment is not readable
	}
	env, err := os.ReadFile(filepath.Join(dir, "environ"))
	if err != nil {
		return p, err
	}
	p.Command.Env = splitNUL(env)
	if env, err := os.ReadFile(filepath.Join(dir, "..", "1", "environ")); err == nil {
		p.InitEnv = splitNUL(env)
	}
	p.Command.Dir, err = os.Readlink(filepath.Join(dir, "cwd"))
	p.Partial = err != nil
	return p, err
}

func (m *Machine) pid(s Server) int {
	if s == Java {
		return m.JavaPID()
	}
	return m.NactorPID()
}

// JavaPID returns 0 if no Java node runs in the home now.
func (m *Machine) JavaPID() int {
	if java, _ := m.Env.FindJava(m.Home); java != nil { // an error concerns only its details
		return java.PID
	}
	return 0
}

// NactorPID returns 0 if no Nactor server runs in the home now.
func (m *Machine) NactorPID() int {
	pid, _, _ := m.Env.RunningServer((&settings.Config{Home: m.Home}).DataDir()) // a second server would not get the lock
	return pid
}
