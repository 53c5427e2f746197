package launcher

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/sys/shell"
)

// Target is a file of the home that starts a server.
type Target string

// The targets. Only Startup starts whichever server is installed.
const (
	Startup Target = "bin/startup.sh"
	Jar     Target = "the jar"
	Binary  Target = "the nactor binary"
)

// Line is a line of a script, or the command of a unit, program or job.
type Line struct {
	File   string
	Number int    // 0 for the command of a unit or program
	Text   string // only of a unit's, program's or job's command
}

// String says where the line is. It leaves out the text, which may have a password.
func (l Line) String() string {
	if l.Number == 0 {
		return "in " + l.File
	}
	return fmt.Sprintf("line %d of %s", l.Number, l.File)
}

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

// trace follows the commands of a unit, program or job. number is a job's line in its crontab, or 0.
func (sys system) trace(sh shell.Shell, number int, commands ...string) Trace {
	t := tracer{system: sys}
	for _, command := range commands {
		if command != "" {
			line := Line{File: sh.File, Number: number, Text: command}
			t.Commands = append(t.Commands, line)
			t.read(line, sh.Read(command).Commands)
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
func (t *tracer) follow(sh shell.Shell, file string) {
	if len(t.followed) == maxScripts || slices.Contains(t.followed, file) || sameFile(file, t.shutdown()) {
		return
	}
	text := readText(file)
	if text == "" || !(shebang.MatchString(text) || strings.HasSuffix(file, ".sh") || strings.HasSuffix(file, "rc.local")) {
		return
	}
	t.followed = append(t.followed, file)
	sh.File = file
	for commands := sh.Read(text).Commands; len(commands) > 0; {
		line := Line{File: file, Number: commands[0].Line}
		n := 1
		for n < len(commands) && commands[n].Line == line.Number {
			n++
		}
		t.read(line, commands[:n])
		commands = commands[n:]
	}
}

var (
	shebang = regexp.MustCompile(`^#!.*sh\b`)
	// notACall matches the programs that take a script or a jar as data.
	notACall    = regexp.MustCompile(`^(\[|test|set|:|echo|printf|logger|[ep]?grep|pkill|sed|awk|cat|ls|cp|mv|rm|ln|tar|rsync|chmod|chown)$`)
	stopCommand = regexp.MustCompile(`shutdown\.sh|\b(kill|pkill|killall|killproc|restart|stop)\b`)
	// bracketedLetter matches the trick with which grep avoids finding itself.
	bracketedLetter = regexp.MustCompile(`\[(.)]`)
	// searchForJava matches a search of the process table for something that only Java's command line has.
	searchForJava = regexp.MustCompile(`\bjps\b|\b(ps|pgrep|pkill|pidof|killall|start-stop-daemon|killproc)\b.*(nacos\\?\.(nacos|home)|nacos-server|\bjava\b)`)
)

// read takes the commands of one line together, because a search is usually a pipeline.
func (t *tracer) read(line Line, commands []shell.Command) {
	var words []string
	for _, c := range commands {
		if !c.Prints() {
			words = append(words, c.Words...)
			t.readCommand(line, c)
		}
	}
	text := bracketedLetter.ReplaceAllString(strings.Join(words, " "), "$1")
	if searchForJava.MatchString(text) && t.mentionsHome(line.File+" "+text) && !strings.Contains(text, "nactor") {
		t.Searches = appendNew(t.Searches, line)
	}
	t.Stops = t.Stops || stopCommand.MatchString(text)
}

func (t *tracer) readCommand(line Line, c shell.Command) {
	isData := func(word string) bool {
		return sameFile(c.Path(strings.TrimSuffix(word, "*")), filepath.Join(t.home, "data"))
	}
	if hasProgram(c.Words, "rm") && slices.ContainsFunc(c.Words, isData) {
		t.Wipes = appendNew(t.Wipes, line)
	}
	for i, word := range c.Words {
		if notACall.MatchString(filepath.Base(word)) {
			return
		}
		if target := t.target(c, i); target != "" {
			call := Call{line, target, c.Words[i+1:]}
			if !slices.ContainsFunc(t.Calls, call.equal) {
				t.Calls = append(t.Calls, call)
			}
			return
		}
		// The startup.sh of another home would look like a script that runs the jar.
		if path := c.Path(word); path != "" && !isStartupOfAHome(path) {
			t.follow(c.Shell, path)
		}
	}
}

func (c Call) equal(other Call) bool {
	return c.Line == other.Line && c.Target == other.Target && slices.Equal(c.Args, other.Args)
}

// appendNew adds a line once. The lines of a function are read at each of its calls.
func appendNew(lines []Line, line Line) []Line {
	if slices.Contains(lines, line) {
		return lines
	}
	return append(lines, line)
}

// hasProgram reports whether any word names one of the programs.
func hasProgram(words []string, programs ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(programs, filepath.Base(word)) })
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
func (t *tracer) target(c shell.Command, i int) Target {
	words, word := c.Words, c.Words[i]
	// is takes an unknown path for the home's, if the command or the name of its file suggests that.
	is := func(word, file string) bool {
		if path := c.Path(word); path != "" {
			return sameFile(path, file)
		}
		return t.mentionsHome(c.File + " " + strings.Join(slices.Concat(c.Via, words), " "))
	}
	namesHome := slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, homeFlag) })
	switch {
	case t.isStartup(c.Path(word)), filepath.Base(word) == startupName && is(word, t.startup()):
		return Startup
	case strings.HasPrefix(word, homeFlag) && is(word[len(homeFlag):], t.home):
		return Jar
	case !namesHome && isNacosJar(word) && slices.Contains(words[:i], "-jar") && is(filepath.Dir(word), filepath.Join(t.home, "target")):
		return Jar
	case filepath.Base(word) == "nactor" && i+1 < len(words) && words[i+1] == "server":
		if is(cmp.Or(homeOption(words[i:]), filepath.Dir(word)+"/.."), t.home) {
			return Binary
		}
	}
	return ""
}

const homeFlag = "-Dnacos.home="

// homeOption returns the value of --home, or "".
func homeOption(words []string) string {
	for i, word := range words {
		if home, found := strings.CutPrefix(word, "--home="); found {
			return home
		}
		if word == "--home" && i+1 < len(words) {
			return words[i+1]
		}
	}
	return ""
}

func isNacosJar(word string) bool {
	return strings.HasSuffix(word, ".jar") && strings.HasPrefix(filepath.Base(word), "nacos-server")
}
