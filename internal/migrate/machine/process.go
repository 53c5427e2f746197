package machine

import (
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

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
	for proc, args := range javaProcesses() {
		if path, ok := homeOf(args, procDir(proc)+"/cwd"); !ok || !sameDir(path, want) {
			continue
		}
		p, err := readProcess(proc, args)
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
	proc, err := procfs.NewProc(p.PID)
	if err != nil {
		return ""
	}
	paths, _ := proc.FileDescriptorTargets() // none if it has exited
	for _, path := range paths {
		if filepath.Base(path) == name {
			return path
		}
	}
	return ""
}

// javaProcesses yields the processes that run Java, with their arguments.
func javaProcesses() iter.Seq2[procfs.Proc, []string] {
	return func(yield func(procfs.Proc, []string) bool) {
		procs, _ := procfs.AllProcs() // the system may have no /proc
		for _, proc := range procs {
			args, _ := proc.CmdLine() // empty if it has exited or is exiting
			if len(args) > 0 && isJava(args) && !yield(proc, args) {
				return
			}
		}
	}
}

func procDir(proc procfs.Proc) string { return "/proc/" + strconv.Itoa(proc.PID) }

// CheckNoStrayJava returns an error if the jar of a home runs without naming the home. Such a Nacos has
// its data elsewhere, and [FindJava] does not find it.
func CheckNoStrayJava(home string) error {
	for proc, args := range javaProcesses() {
		if _, hasHome := homeOf(args, procDir(proc)); hasHome {
			continue
		}
		c := Command{Args: args}
		c.Dir, _ = proc.Cwd() // only a relative path needs it
		if jar := c.jarFile(); jar != "" && sameFile(filepath.Dir(jar), filepath.Join(home, "target")) {
			return Usagef("no Java node was found in %s: process %d runs its jar without -Dnacos.home, and so keeps its data in ~/nacos. "+
				"Stop it, move its data and settings into this home, and start it with %s; a unit needs Type=forking and that command as ExecStart",
				home, proc.PID, installation{home: home, java: &Process{Command: c}}.startCommand())
		}
	}
	return nil
}

func isJava(args []string) bool { return strings.HasPrefix(filepath.Base(args[0]), "java") }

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

func readProcess(proc procfs.Proc, args []string) (*Process, error) {
	info, err := os.Stat(procDir(proc))
	if err != nil {
		return nil, err
	}
	p := &Process{PID: proc.PID, UID: ownerOf(info), Unit: launcher.Unit(proc.PID), Command: Command{Args: args}, Partial: true}
	if p.UID != os.Geteuid() && os.Geteuid() != 0 {
		return p, nil // another user's environment is not readable
	}
	env, err := proc.Environ()
	if err != nil {
		return p, err
	}
	p.Command.Env = env
	if first, err := procfs.NewProc(1); err == nil {
		if env, err := first.Environ(); err == nil {
			p.InitEnv = env
		}
	}
	p.Command.Dir, err = os.Readlink(procDir(proc) + "/cwd") // unlike Proc.Cwd, it reports a process that has exited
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
