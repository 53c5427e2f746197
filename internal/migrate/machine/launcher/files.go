package launcher

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/sys/shell"
)

// bootScripts returns rc.local and the enabled scripts of SysV init.
func (sys system) bootScripts() []*Launcher {
	files := slices.DeleteFunc(sys.glob("etc/rc.local", "etc/rc.d/rc.local", "etc/rc[2-5].d/S*"), func(file string) bool {
		info, err := os.Stat(file)
		if err != nil || info.Mode()&0o111 == 0 {
			return true
		}
		unit := strings.TrimLeft(filepath.Base(file), "S0123456789") + ".service" // it hides the script
		return len(sys.glob("etc/systemd/system/"+unit, "usr/lib/systemd/system/"+unit)) > 0 && !rcLocalUnit.MatchString(unit)
	})
	all := sys.scripts(files)
	for _, l := range all {
		l.AtBoot = true
	}
	return all
}

// nearbyScripts returns the operator's own start scripts, from the places where they usually lie.
func (sys system) nearbyScripts(pid int) []*Launcher {
	stock := []string{sys.startup(), sys.shutdown(), filepath.Join(sys.home, "bin", "startup-native.sh")}
	var files []string
	for _, dir := range []string{
		filepath.Join(sys.home, "bin"), sys.home, filepath.Dir(sys.home), sys.workingDir(pid),
		filepath.Join(sys.root, "usr/local/bin"), filepath.Join(sys.root, "etc/init.d"),
	} {
		entries, _ := os.ReadDir(dir) // it may not exist
		for _, e := range entries {
			file := filepath.Join(dir, e.Name())
			if !slices.ContainsFunc(stock, func(script string) bool { return sameFile(file, script) }) {
				files = append(files, file)
			}
		}
	}
	return sys.scripts(files)
}

// scripts returns those of the files that start a server, or stop Java by its name, each once.
func (sys system) scripts(files []string) (all []*Launcher) {
	seen := map[string]bool{}
	for _, file := range files {
		file, err := filepath.EvalSymlinks(file)
		if err != nil || seen[file] {
			continue
		}
		seen[file] = true
		t := tracer{system: sys}
		t.follow(shell.Shell{}, file)
		if len(t.Calls) > 0 || (t.Stops && len(t.Searches) > 0) {
			all = append(all, &Launcher{Name: file, Trace: t.Trace})
		}
	}
	return all
}

var (
	cronJob = regexp.MustCompile(`^\s*(@\w+|[\d*]\S*(?:\s+\S+){4})\s+(.*)`)
	// soonAfterBoot includes the schedule of a watchdog.
	soonAfterBoot = regexp.MustCompile(`^(@reboot|\*\S*(\s+\*){4})$`)
)

// cronJobs returns the jobs in the crontabs that this user may read.
func (sys system) cronJobs() (all []*Launcher) {
	seen := map[string]bool{}
	read := func(name, table string) {
		sh := shell.Shell{File: name}
		for i, line := range strings.Split(table, "\n") {
			job := cronJob.FindStringSubmatch(line)
			if job == nil {
				sh.Read(line) // it may set a variable
			} else if !seen[job[0]] {
				seen[job[0]] = true
				all = append(all, &Launcher{Name: "cron (" + name + ")", AtBoot: soonAfterBoot.MatchString(job[1]), Trace: sys.trace(sh, i+1, job[2])})
			}
		}
	}
	read("crontab -e", sys.output("crontab", "-l"))
	for _, file := range sys.glob("etc/crontab", "etc/cron.d/*", "var/spool/cron/*", "var/spool/cron/crontabs/*") {
		read(file, readText(file))
	}
	return all
}

const maxTextSize = 256 << 10

// readText returns "" unless a file is a readable text of a script's size. It never opens a pipe or a device.
func readText(file string) string {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxTextSize {
		return ""
	}
	data, _ := os.ReadFile(file) // it may belong to another user
	if slices.Contains(data, 0) {
		return ""
	}
	return strings.ReplaceAll(strings.TrimPrefix(string(data), "\uFEFF"), "\r\n", "\n")
}

func inDir(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}

func sameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
