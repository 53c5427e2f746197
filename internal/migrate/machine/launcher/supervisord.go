package launcher

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/sys/shell"
)

// otherSupervisors are recognized only as the parent of a server, by the start of their name.
var otherSupervisors = []string{"runsv", "s6-supervise", "supervise", "circusd", "PM2"}

// programs returns those of every running supervisord, and the server's program in any supervisor.
func (sys system) programs(server *lineage) (all []*Launcher) {
	processes := sys.processes()
	for _, p := range processes {
		if isSupervisord(p) {
			all = append(all, sys.programsOf(p, server, processes)...)
		}
	}
	for _, name := range otherSupervisors {
		if strings.HasPrefix(server.parent.name, name) {
			server.supervised = true
			all = append(all, &Launcher{Name: "its service in " + name, Manager: name, owns: true})
		}
	}
	return all
}

func isSupervisord(p process) bool {
	byInterpreter := strings.Contains(filepath.Base(p.args[0]), "python") &&
		slices.ContainsFunc(p.args, func(arg string) bool { return strings.HasSuffix(arg, Supervisord) })
	return p.name == Supervisord || byInterpreter
}

// defaultConfigs are found by supervisord and supervisorctl without -c.
var defaultConfigs = []string{"etc/supervisord.conf", "etc/supervisor/supervisord.conf"}

func (sys system) programsOf(daemon process, server *lineage, processes []process) (all []*Launcher) {
	control := "supervisorctl "
	standard := cmp.Or(sys.glob(defaultConfigs...)...)
	config := cmp.Or(sys.configOption(daemon), sys.nearbyConfig(daemon), standard)
	if config != standard {
		control += "-c " + config + " "
	}
	if sys.runsAsRoot(daemon.pid) {
		control = sys.sudo + control
	}
	sections := readPrograms(config)
	waits := server.parent.pid == daemon.pid
	// A script that has forked the server, and then waits for something else, leads its process group.
	forked := sys.process(server.server.group).parent == daemon.pid
	own, address := sys.programOf(server.server.pid, sections)
	if waits && own == "" { // su has dropped the variables
		for name, s := range sections {
			if len(sys.traceProgram(s).Calls) > 0 {
				own, address = name, name
			}
		}
	}
	if waits {
		server.supervised = true
		if sections[own] == nil { // the files may be unreadable
			sections[own] = section{}
		}
	}
	for name, s := range sections {
		l := &Launcher{Name: strings.TrimSpace("supervisord's program " + name), Manager: Supervisord}
		l.AtBoot = s["command"] != "" && !isOff.MatchString(s["autostart"]) && sys.startsAtBoot(daemon)
		l.Trace = sys.traceProgram(s)
		l.Running = slices.ContainsFunc(processes, func(p process) bool {
			if p.parent != daemon.pid {
				return false
			}
			program, _ := sys.programOf(p.pid, sections)
			return program == name
		})
		l.Active = l.Running
		target := name
		if name == own {
			target = address
			l.owns = waits || (forked && len(l.Calls) > 0)
		}
		if target != "" {
			l.control = control + verbPlaceholder + " " + target
		}
		all = append(all, l)
	}
	slices.SortFunc(all, func(a, b *Launcher) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func (sys system) traceProgram(s section) Trace {
	return sys.trace(shell.Shell{File: s[fileKey], Dir: s["directory"]}, 0, s["command"])
}

// programOf returns the program that has started a process, and how supervisorctl addresses it.
func (sys system) programOf(pid int, sections map[string]section) (name, address string) {
	group, name := sys.getenv(pid, "SUPERVISOR_GROUP_NAME"), sys.getenv(pid, "SUPERVISOR_PROCESS_NAME")
	switch {
	case group == name, group == "":
		return name, name
	case sections[group] != nil: // it has a process_name
		return group, group + ":" + name
	}
	return name, group + ":" + name
}

func (sys system) startsAtBoot(daemon process) bool {
	id := sys.unitOf(daemon.pid)
	return daemon.pid == 1 || (strings.Contains(id.name, "supervisor") && sys.unit(id, &lineage{}).AtBoot)
}

var (
	configFlag = regexp.MustCompile("\x00(?:-n?c\x00?|--configuration[=\x00])([^\x00]+)")
	isOff      = regexp.MustCompile(`(?i)^(false|no|off|0)$`)
	iniComment = regexp.MustCompile(`(^|\s)[;#].*`)
)

func (sys system) configOption(daemon process) string {
	m := configFlag.FindStringSubmatch(strings.Join(daemon.args, "\x00"))
	if m == nil {
		return ""
	}
	return inDir(sys.workingDir(daemon.pid), m[1])
}

// nearbyConfig returns the file that supervisord prefers to [defaultConfigs]: that in its installation
// prefix, or in its working directory.
func (sys system) nearbyConfig(daemon process) string {
	var files []string
	dir := sys.workingDir(daemon.pid)
	if i := slices.IndexFunc(daemon.args, func(arg string) bool { return filepath.Base(arg) == Supervisord }); i >= 0 {
		prefix := inDir(dir, filepath.Dir(filepath.Dir(daemon.args[i])))
		files = append(files, filepath.Join(prefix, "etc/supervisord.conf"), filepath.Join(prefix, "supervisord.conf"))
	}
	for _, file := range append(files, filepath.Join(dir, "supervisord.conf"), filepath.Join(dir, "etc/supervisord.conf")) {
		if _, err := os.Stat(file); err == nil && filepath.IsAbs(file) { // the directory may be unknown
			return file
		}
	}
	return ""
}

// section is one of an INI file, whose name it has under fileKey.
type section map[string]string

const fileKey = ""

// readPrograms returns the programs in a configuration and the files that it includes, by name.
func readPrograms(config string) map[string]section {
	files := []string{config}
	for pattern := range strings.FieldsSeq(readINI(config)["include"]["files"]) {
		included, _ := filepath.Glob(inDir(filepath.Dir(config), pattern)) // a malformed pattern matches nothing
		files = append(files, included...)
	}
	programs := map[string]section{}
	for _, file := range files {
		for title, s := range readINI(file) {
			if name, found := strings.CutPrefix(title, "program:"); found {
				programs[strings.TrimSpace(name)] = s
			}
		}
	}
	return programs
}

func readINI(file string) map[string]section {
	all := map[string]section{}
	current, key := section{}, ""
	for raw := range strings.Lines(strings.ReplaceAll(readText(file), "%(here)s", filepath.Dir(file))) {
		line := strings.TrimSpace(iniComment.ReplaceAllString(raw, ""))
		continues := key != "" && (raw[0] == ' ' || raw[0] == '\t')
		switch i := strings.IndexAny(line, "=:"); {
		case strings.HasPrefix(line, "["):
			current, key = section{fileKey: file}, ""
			all[strings.Trim(line, "[]")] = current
		case continues:
			current[key] = strings.TrimSpace(current[key] + " " + line)
		case i > 0:
			key = strings.ToLower(strings.TrimSpace(line[:i]))
			current[key] = strings.TrimSpace(line[i+1:])
		}
	}
	return all
}
