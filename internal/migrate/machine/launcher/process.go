package launcher

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// process is what /proc shows to every user. It is zero if the process is gone.
type process struct {
	pid, parent, group int
	name               string
	args               []string
}

// rootUID is in the status of a process that runs as root.
const rootUID = "\nUid:\t0\t"

func (sys system) procFile(pid int, name string) string {
	return filepath.Join(sys.root, "proc", strconv.Itoa(pid), name)
}

func (sys system) readProc(pid int, name string) string {
	data, _ := os.ReadFile(sys.procFile(pid, name)) // it may have exited, or belong to another user
	return string(data)
}

func (sys system) process(pid int) process {
	stat := sys.readProc(pid, "stat") // pid (name) state parent group …
	begin, end := strings.Index(stat, "("), strings.LastIndex(stat, ")")
	fields := strings.Fields(stat[end+1:])
	if begin < 0 || len(fields) < 3 || fields[0] == "Z" {
		return process{}
	}
	p := process{pid: pid, name: stat[begin+1 : end], args: strings.Split(sys.readProc(pid, "cmdline"), "\x00")}
	p.parent, _ = strconv.Atoi(fields[1])
	p.group, _ = strconv.Atoi(fields[2])
	return p
}

func (sys system) processes() (all []process) {
	for _, dir := range sys.glob("proc/[0-9]*") {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		if p := sys.process(pid); p.pid != 0 {
			all = append(all, p)
		}
	}
	return all
}

func (sys system) getenv(pid int, name string) string {
	for variable := range strings.SplitSeq(sys.readProc(pid, "environ"), "\x00") {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}

var (
	// wrappers run another program, and wait for it.
	wrappers = []string{"sh", "bash", "dash", "ash", "ksh", "zsh", "su", "sudo", "runuser", "flock"}
	// companions run beside a server, and are no service of their own.
	companions = []string{"tail", "tee", "cat", "sleep", "logger", "cronolog", "rotatelogs"}
)

func (p process) isAny(programs []string) bool {
	return p.pid != 0 && slices.Contains(programs, strings.TrimPrefix(filepath.Base(p.args[0]), "-"))
}

// lineage is a server with the wrappers that wait for it. It is empty if no server runs.
type lineage struct {
	server   process
	wrappers []process
	parent   process // of the outermost wrapper
	// supervised is set on finding a manager that takes the end of these processes for that of the service.
	supervised bool
}

func (sys system) lineage(pid int) *lineage {
	l := &lineage{server: sys.process(pid)}
	for l.parent = sys.process(l.server.parent); l.parent.pid > 1 && l.parent.isAny(wrappers); l.parent = sys.process(l.parent.parent) {
		l.wrappers = append(l.wrappers, l.parent)
	}
	return l
}

func (l *lineage) has(pid int) bool {
	return pid != 0 && (pid == l.server.pid || slices.ContainsFunc(l.wrappers, func(p process) bool { return p.pid == pid }))
}

func (l *lineage) awaitedByScript() bool {
	return slices.ContainsFunc(l.wrappers, func(p process) bool {
		return slices.ContainsFunc(p.args, func(arg string) bool { return filepath.Base(arg) == startupName })
	})
}
