package launcher

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// process is what /proc shows to every user. It is zero if the process is gone.
type process struct {
	pid, parent, group int
	name               string
	args               []string // of a live process, at least one
}

func (sys system) procFS() (procfs.FS, error) { return procfs.NewFS(filepath.Join(sys.root, "proc")) }

// readProc returns a property of a process, or the zero value if the process has exited or belongs to another user.
func readProc[T any](sys system, pid int, read func(procfs.Proc) (T, error)) (value T) {
	fs, err := sys.procFS()
	if err != nil {
		return value
	}
	p, err := fs.Proc(pid)
	if err != nil {
		return value
	}
	value, _ = read(p)
	return value
}

func (sys system) process(pid int) process {
	stat := readProc(sys, pid, procfs.Proc.Stat)
	if stat.PID == 0 || stat.State == "Z" {
		return process{}
	}
	args := readProc(sys, pid, procfs.Proc.CmdLine)
	if len(args) == 0 { // a kernel thread
		args = []string{stat.Comm}
	}
	return process{pid: pid, parent: stat.PPID, group: stat.PGRP, name: stat.Comm, args: args}
}

func (sys system) processes() (all []process) {
	fs, err := sys.procFS()
	if err != nil {
		return nil
	}
	procs, _ := fs.AllProcs() // a launcher may be missed in any case
	slices.SortFunc(procs, func(a, b procfs.Proc) int { return cmp.Compare(a.PID, b.PID) })
	for _, proc := range procs {
		if p := sys.process(proc.PID); p.pid != 0 {
			all = append(all, p)
		}
	}
	return all
}

// runsAsRoot reports whether a process exists, and root is its real user.
func (sys system) runsAsRoot(pid int) bool {
	status := readProc(sys, pid, procfs.Proc.NewStatus)
	return status.PID != 0 && status.UIDs[0] == 0
}

// workingDir returns "" if the directory of a process cannot be read.
func (sys system) workingDir(pid int) string { return readProc(sys, pid, procfs.Proc.Cwd) }

func (sys system) getenv(pid int, name string) string {
	for _, variable := range readProc(sys, pid, procfs.Proc.Environ) {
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
	l.parent = sys.process(l.server.parent)
	for l.parent.pid > 1 && l.parent.isAny(wrappers) {
		l.wrappers = append(l.wrappers, l.parent)
		l.parent = sys.process(l.parent.parent)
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
