package launcher

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Target is a file of the home that starts a server.
type Target string

// The targets. Only Startup starts whichever server is installed.
const (
	Startup Target = "bin/startup.sh"
	Jar     Target = "the jar"
	Binary  Target = "the nactor binary"
)

// Call is a line that starts a server of the home.
type Call struct {
	Line
	Target Target
	Args   []string // after the target
}

// Trace is what a command does, with the scripts that it runs.
type Trace struct {
	Commands []Line // where it begins; empty if unknown
	Calls    []Call
	Searches []Line // lines that find Java's process by its name
	Wipes    []Line // lines that delete the home's data
	Stops    bool   // it may also stop a server
}

// CallsOf returns the calls of a target.
func (t Trace) CallsOf(target Target) []Call {
	return slices.DeleteFunc(slices.Clone(t.Calls), func(c Call) bool { return c.Target != target })
}

const startupName = "startup.sh"

func (sys system) startup() string { return filepath.Join(sys.home, "bin", startupName) }

func (sys system) shutdown() string { return filepath.Join(sys.home, "bin", "shutdown.sh") }

func (sys system) mentionsHome(text string) bool {
	return strings.Contains(text, sys.home) || strings.Contains(strings.ToLower(text), "nacos")
}

// trace follows the commands of a unit, program or job.
func (sys system) trace(sh shell, commands ...string) Trace {
	t := tracer{system: sys}
	for _, command := range commands {
		if command != "" {
			line := Line{File: sh.file, Number: sh.line, Text: command}
			t.Commands = append(t.Commands, line)
			t.read(&sh, line)
		}
	}
	return t.Trace
}

type tracer struct {
	system
	Trace
	followed []string
}

const maxScripts = 20

// follow reads a script that a shell runs.
func (t *tracer) follow(caller shell, file string) {
	if len(t.followed) == maxScripts || slices.Contains(t.followed, file) || sameFile(file, t.shutdown()) {
		return
	}
	text := readText(file)
	if text == "" || !(shebang.MatchString(text) || strings.HasSuffix(file, ".sh") || strings.HasSuffix(file, "rc.local")) {
		return
	}
	t.followed = append(t.followed, file)
	sh := shell{file: file, dir: caller.dir, vars: maps.Clone(caller.vars)}
	for line := range lines(file, text) {
		t.read(&sh, line)
	}
}

var (
	shebang = regexp.MustCompile(`^#!.*sh\b`)
	// notACall matches the programs that take a script or a jar as data.
	notACall    = regexp.MustCompile(`^(\[\[?|test|echo|printf|logger|[ep]?grep|pkill|sed|awk|cat|ls|cp|mv|rm|ln|tar|rsync|chmod|chown)$`)
	stopCommand = regexp.MustCompile(`shutdown\.sh|\b(kill|pkill|killall|restart|stop)\b`)
	// bracketedLetter matches the trick with which grep avoids finding itself.
	bracketedLetter = regexp.MustCompile(`\[(.)]`)
	// searchForJava matches a search of the process table for something that only Java's command line has.
	searchForJava = regexp.MustCompile(`\bjps\b|\b(ps|pgrep|pkill|pidof|killall|start-stop-daemon|killproc)\b.*(nacos\\?\.(nacos|home)|nacos-server|\bjava\b)`)
)

func (t *tracer) read(sh *shell, line Line) {
	text := bracketedLetter.ReplaceAllString(sh.expand(line.Text), "$1")
	if searchForJava.MatchString(text) && t.mentionsHome(sh.file+text) && !strings.Contains(text, "nactor") {
		t.Searches = append(t.Searches, line)
	}
	t.Stops = t.Stops || stopCommand.MatchString(text)
	for words := range sh.commands(line.Text) {
		isData := func(word string) bool {
			return sameFile(sh.path(strings.TrimSuffix(word, "*")), filepath.Join(t.home, "data"))
		}
		if slices.ContainsFunc(words, func(w string) bool { return filepath.Base(w) == "rm" }) && slices.ContainsFunc(words, isData) {
			t.Wipes = append(t.Wipes, line)
		}
		for i, word := range words {
			if notACall.MatchString(filepath.Base(word)) {
				break
			}
			if target := t.target(sh, words, i); target != "" {
				t.Calls = append(t.Calls, Call{line, target, words[i+1:]})
				break
			}
			// The startup.sh of another home would look like a script that runs the jar.
			if path := sh.path(word); path != "" && !isStartupOfAHome(path) {
				t.follow(*sh, path)
			}
		}
	}
}

// isStartup is false for the file that bin/startup.sh links to, which stays Java's.
func (sys system) isStartup(path string) bool {
	isLink := func(name string) bool {
		_, err := os.Readlink(name)
		return err == nil
	}
	return sameFile(path, sys.startup()) && (isLink(path) || !isLink(sys.startup()))
}

func isStartupOfAHome(path string) bool {
	_, err := os.Stat(filepath.Join(path, "../../conf/application.properties"))
	return filepath.Base(path) == startupName && filepath.Base(filepath.Dir(path)) == "bin" && err == nil
}

// target returns what a word of a command starts in the home, or "".
func (t *tracer) target(sh *shell, words []string, i int) Target {
	word := words[i]
	// is takes an unknown path for the home's, if the command or the name of its file suggests that.
	is := func(word, file string) bool {
		if path := sh.path(word); path != "" {
			return sameFile(path, file)
		}
		return t.mentionsHome(sh.file + " " + strings.Join(words, " "))
	}
	namesHome := slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, homeFlag) })
	switch {
	case t.isStartup(sh.path(word)), filepath.Base(word) == startupName && is(word, t.startup()):
		return Startup
	case strings.HasPrefix(word, homeFlag) && is(word[len(homeFlag):], t.home):
		return Jar
	case !namesHome && isNacosJar(word) && slices.Contains(words[:i], "-jar") && is(filepath.Dir(word), filepath.Join(t.home, "target")):
		return Jar
	case filepath.Base(word) == "nactor" && i+1 < len(words) && words[i+1] == "server":
		home := filepath.Dir(word) + "/.."
		if m := homeOption.FindStringSubmatch(strings.Join(words[i:], " ")); m != nil {
			home = m[1]
		}
		if is(home, t.home) {
			return Binary
		}
	}
	return ""
}

const homeFlag = "-Dnacos.home="

var homeOption = regexp.MustCompile(`--home[= ](\S+)`)

func isNacosJar(word string) bool {
	return strings.HasSuffix(word, ".jar") && strings.HasPrefix(filepath.Base(word), "nacos-server")
}
