// Package launcher finds out what starts the server of a Nacos home: systemd units, programs of
// supervisord, cron jobs and scripts. It changes nothing.
//
// It has two sources. The running server shows what owns it, and whether it runs in the foreground
// (process.go). The system's configuration shows what would start one at the next boot (systemd.go,
// supervisord.go, files.go), through any scripts in between (script.go, startup.go). Scripts are read
// and never run, so a launcher can be missed: finding none is no evidence that there is none.
package launcher

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Launcher is a unit, a supervisor's program, a cron job or a script.
type Launcher struct {
	Name    string // for the operator; it also identifies the launcher
	Manager string // Systemd, Supervisord or another supervisor; "" for a job or a script
	AtBoot  bool
	Trace   // of its start command

	Type, PIDFile string // of a unit
	NeedsReload   bool   // the unit's file differs from what is described here
	// Starting says that its manager is starting or stopping it, and Running that it has a live process.
	Starting, Running bool
	// Active says that its manager counts it as started. A unit can be so without a process.
	Active bool

	control string // the command that stops or restarts it, with verbPlaceholder
	owns    bool   // it manages the server, and no other service
}

// The managers whose configuration is read.
const (
	Systemd     = "systemd"
	Supervisord = "supervisord"
)

const verbPlaceholder = "{verb}"

// Command returns the shell command for the verb "stop" or "restart", or "" if it is unknown.
func (l *Launcher) Command(verb string) string {
	return strings.Replace(l.control, verbPlaceholder, verb, 1)
}

// Survey is what was found for a home.
type Survey struct {
	// Launchers are those in the system's configuration, with the owner first.
	Launchers []*Launcher
	// Owner is the server's own unit or program. A unit such as cron's, which has merely started it, is none.
	Owner *Launcher
	// Scripts start a server too. They lie in or near the home, and may be run by hand, or never.
	Scripts []*Launcher
	// Foreground says that bin/startup.sh or a supervisor waits for the server.
	Foreground bool
}

// Find returns the launcher with a name, or nil.
func (s Survey) Find(name string) *Launcher {
	if i := slices.IndexFunc(s.Launchers, func(l *Launcher) bool { return l.Name == name }); i >= 0 {
		return s.Launchers[i]
	}
	return nil
}

// Inspect surveys this machine. pid is the server that runs in the home, or 0.
func Inspect(home string, pid int) Survey {
	sys := system{root: "/", home: home, output: output}
	// Root may run a preflight check, but a replacement runs as the server's user.
	serverIsUnprivileged := sys.process(pid).pid != 0 && !sys.runsAsRoot(pid)
	if os.Geteuid() != 0 || serverIsUnprivileged {
		sys.sudo = "sudo -n "
	}
	return sys.inspect(pid)
}

// system is a machine with a home.
type system struct {
	root   string // of /proc, /etc and the like
	home   string
	sudo   string                         // the prefix of a command that needs root
	output func(command ...string) string // "" if it fails
}

func (sys system) inspect(pid int) (s Survey) {
	server := sys.lineage(pid)
	// A supervisor comes before the unit in which it runs.
	for _, l := range slices.Concat(sys.programs(server), sys.units(server), sys.bootScripts(), sys.cronJobs()) {
		if l.owns && s.Owner == nil {
			s.Owner = l
			s.Launchers = slices.Insert(s.Launchers, 0, l)
		} else if len(l.Calls) > 0 {
			s.Launchers = append(s.Launchers, l)
		} else if l.Manager == "" && l.Stops && len(l.Searches) > 0 { // a watchdog that restarts a unit
			l.AtBoot = false
			s.Launchers = append(s.Launchers, l)
		}
	}
	s.Scripts = sys.nearbyScripts(pid)
	s.Foreground = server.awaitedByScript() || server.supervised
	return s
}

// glob returns the files below the root that match any of the patterns.
func (sys system) glob(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(filepath.Join(sys.root, pattern)) // a malformed pattern matches nothing
		names = append(names, found...)
	}
	return names
}

func output(command ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.WaitDelay = time.Second
	out, _ := cmd.Output() // the machine may lack the program
	return string(out)
}
