package machine

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Process is a running Java node.
type Process struct {
	PID     int
	UID     int
	Unit    string // its systemd service, if any
	Command Command
	Partial bool // its environment or working directory could not be read
	// InitEnv is the environment of process 1, if it is readable. In a container, every start has it.
	InitEnv []string
}

// FindJava returns the Java node that is running in home, or nil if there is none or the system has no
// /proc. An error may come with a partial process.
func FindJava(home string) (*Process, error) {
	want, err := filepath.EvalSymlinks(home)
	if err != nil {
		return nil, err
	}
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		line, err := os.ReadFile(filepath.Join(dir, "cmdline"))
		if err != nil || len(line) == 0 {
			continue // the process has exited or is exiting
		}
		args := splitNUL(line)
		if path, ok := homeOf(args, dir+"/cwd"); !ok || !sameDir(path, want) {
			continue
		}
		p, err := readProcess(dir, args)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue
		}
		return p, err
	}
	return nil, nil
}

func splitNUL(list []byte) []string {
	return strings.Split(string(bytes.TrimSuffix(list, []byte{0})), "\x00")
}

// homeOf returns the Nacos home in a command line, if it is that of a Java node.
func homeOf(args []string, dir string) (home string, ok bool) {
	if !strings.HasPrefix(filepath.Base(args[0]), "java") {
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
	p := &Process{PID: pid, UID: ownerOf(info), Unit: Unit(pid), Command: Command{Args: args}, Partial: true}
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

// JavaPID returns 0 if no Java node runs in the home now.
func (m *Machine) JavaPID() int {
	if java, _ := m.Env.FindJava(m.Home); java != nil { // an error concerns only its details
		return java.PID
	}
	return 0
}

// NactorPID returns 0 if no Nactor server runs in the home now.
func (m *Machine) NactorPID() int {
	pid, _, _ := m.Env.RunningServer(m.Config.DataDir()) // a second server would not get the lock
	return pid
}
