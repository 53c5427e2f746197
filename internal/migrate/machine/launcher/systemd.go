package launcher

import (
	"cmp"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"nactor/internal/sys/shell"
)

// unitID names a service of the system, or of this user's own systemd.
type unitID struct {
	name   string
	ofUser bool
}

// Unit returns the systemd service that a process belongs to, or "". It need not be the process's own.
func Unit(pid int) string { return system{root: "/"}.unitOf(pid).name }

func (sys system) unitOf(pid int) unitID {
	for _, group := range readProc(sys, pid, procfs.Proc.Cgroups) {
		isSystemds := group.HierarchyID == 0 || slices.Contains(group.Controllers, "name=systemd")
		if isSystemds && strings.HasSuffix(group.Path, ".service") {
			return unitID{filepath.Base(group.Path), strings.Contains(group.Path, "/user@")}
		}
	}
	return unitID{}
}

// units returns the server's unit, and those whose files may concern the home.
func (sys system) units(server *lineage) (all []*Launcher) {
	ids := []unitID{sys.unitOf(server.server.pid)}
	userHome, _ := os.UserHomeDir() // a service may have none
	for _, file := range sys.glob("etc/systemd/system/*.service", "etc/systemd/system/*.wants/*.service",
		"usr/lib/systemd/system/*nacos*.service", "run/systemd/generator.late/*.service", userHome+"/.config/systemd/user/*.service") {
		id := unitID{filepath.Base(file), filepath.Base(filepath.Dir(file)) == "user"}
		if !slices.Contains(ids, id) && sys.mayConcernHome(file) {
			ids = append(ids, id)
		}
	}
	for _, id := range ids {
		if id.name != "" && !rcLocalUnit.MatchString(id.name) {
			all = append(all, sys.unit(id, server))
		}
	}
	return all
}

var (
	// rcLocalUnit may run nothing but Nacos today, but a restart would repeat its other commands too.
	rcLocalUnit   = regexp.MustCompile(`^(rc|after)[-.]local\.service$`)
	execStartLine = regexp.MustCompile(`(?m)^\s*ExecStart\s*=[\s@+!:-]*(.*)`)
	shownCommand  = regexp.MustCompile(`argv\[\]=(.*?) ; (?:ignore_errors|flags)=`)
	shellPrefix   = regexp.MustCompile(`(^|[ /])((ba|da|a|k|z)?sh( -\S+| pipefail)*?|(su|runuser|flock)( \S+)*?) -\w*c `)
	escapeSpecial = strings.NewReplacer("#", `\#`, "&", `\&`, ";", `\;`, "|", `\|`, "<", `\<`, ">", `\>`,
		"(", `\(`, ")", `\)`, "'", `\'`, `"`, `\"`)
)

func (sys system) mayConcernHome(unitFile string) bool {
	text := readText(unitFile)
	return sys.mentionsHome(filepath.Base(unitFile)+text) || slices.ContainsFunc(execStartLine.FindAllStringSubmatch(text, -1), func(m []string) bool {
		return len(sys.trace(shell.Shell{File: unitFile}, 0, m[1]).Calls) > 0
	})
}

const unitProperties = "ExecStartPre,ExecStart,ExecStartPost,ExecStop,KillMode,NeedDaemonReload,Type,PIDFile,MainPID," +
	"ActiveState,SubState,UnitFileState,WantedBy,RequiredBy,FragmentPath,WorkingDirectory,Environment"

func (sys system) unit(id unitID, server *lineage) *Launcher {
	show := []string{"systemctl", "show", "--property=" + unitProperties, id.name}
	control := sys.sudo + "systemctl "
	if id.ofUser {
		show = append(show, "--user")
		control = "systemctl --user "
	}
	p := map[string]string{}
	for line := range strings.Lines(sys.output(show...)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		p[key] += value // each command has a line
	}
	enabled := p["UnitFileState"] == "enabled" || p["WantedBy"]+p["RequiredBy"] != ""
	l := &Launcher{
		Name:        id.name,
		Manager:     Systemd,
		AtBoot:      enabled && (!id.ofUser || sys.lingers()),
		NeedsReload: p["NeedDaemonReload"] == "yes",
		Type:        p["Type"],
		PIDFile:     p["PIDFile"],
		Starting:    strings.HasSuffix(p["ActiveState"], "activating") && !strings.HasPrefix(p["SubState"], "auto-restart"),
		Running:     p["SubState"] == "running",
		Active:      p["ActiveState"] == "active",
		control:     control + verbPlaceholder + " " + id.name,
	}
	sh := shell.Shell{File: cmp.Or(p["FragmentPath"], id.name), Dir: strings.TrimLeft(p["WorkingDirectory"], "-!")}
	sh.Read("export " + p["Environment"]) // systemctl quotes these as a shell would
	trace := func(shown string) Trace {
		var commands []string
		for _, m := range shownCommand.FindAllStringSubmatch(shown, -1) {
			commands = append(commands, asScript(m[1]))
		}
		return sys.trace(sh, 0, commands...)
	}
	l.Trace = trace(p["ExecStart"] + p["ExecStartPost"])
	l.Wipes = append(l.Wipes, trace(p["ExecStartPre"]).Wipes...)
	endsLeftovers := p["KillMode"] != "none" && (p["KillMode"] != "process" || p["MainPID"] != "0")
	if !endsLeftovers && len(l.Searches) == 0 {
		l.Searches = trace(p["ExecStop"]).Searches
	}

	mainPID, _ := strconv.Atoi(p["MainPID"])
	endsWithServer := server.has(mainPID)
	if endsWithServer && l.Type != "forking" {
		server.supervised = true
	}
	l.owns = endsWithServer || (sys.unitOf(server.server.pid) == id && sys.isDedicated(id, l, server))
	return l
}

// asScript returns a script that does what a unit's command does. systemctl shows the arguments without
// their quotes. So everything after "sh -c" is that shell's script, and otherwise only variables are special.
func asScript(shown string) string {
	if m := shellPrefix.FindStringIndex(shown); m != nil {
		return shown[m[1]:]
	}
	return escapeSpecial.Replace(shown)
}

// isDedicated reports whether the unit in which the server runs exists for it alone.
func (sys system) isDedicated(id unitID, l *Launcher, server *lineage) bool {
	named := strings.HasPrefix(id.name, "nacos") || strings.HasPrefix(id.name, "nactor")
	isOtherService := func(p process) bool {
		switch {
		case server.has(p.pid), p.parent == server.server.pid, sys.unitOf(p.pid) != id:
			return false
		case p.name == "nactor":
			return slices.Contains(p.args, "server")
		case named: // anything but another node is its sidecar
			return slices.ContainsFunc(p.args, func(arg string) bool { return strings.HasPrefix(arg, homeFlag) })
		}
		return !p.isAny(wrappers) && !p.isAny(companions)
	}
	return (named || len(l.Calls) > 0) && !slices.ContainsFunc(sys.processes(), isOtherService)
}

// lingers reports whether this user's systemd starts at boot, and not only at a login.
func (sys system) lingers() bool {
	u, err := user.Current()
	return err == nil && len(sys.glob("var/lib/systemd/linger/"+u.Username)) > 0
}
