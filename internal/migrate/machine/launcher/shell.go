package launcher

import (
	"cmp"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Line is a line of a script, or the command of a unit, program or job.
type Line struct {
	File   string
	Number int // 0 for the command of a unit or program
	Text   string
}

// String says where the line is. Its text may have a password.
func (l Line) String() string {
	if l.Number == 0 {
		return "in " + l.File
	}
	return fmt.Sprintf("line %d of %s", l.Number, l.File)
}

var shellComment = regexp.MustCompile(`(^|\s)#.*`)

// lines yields those of a script without their comments, and joins continued ones.
func lines(file, text string) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		line := Line{File: file}
		for i, raw := range strings.Split(text+"\n", "\n") {
			part, continued := strings.CutSuffix(strings.TrimSpace(shellComment.ReplaceAllString(raw, "")), `\`)
			line.Number = cmp.Or(line.Number, i+1)
			line.Text += part
			if continued {
				continue
			}
			if line.Text != "" && !yield(line) {
				return
			}
			line = Line{File: file}
		}
	}
}

// shell tracks the variables and the directory of a script, as if all of its lines ran in order.
// What it cannot resolve keeps its "$".
type shell struct {
	file string
	line int    // of a job in its crontab
	dir  string // "" if unknown
	vars map[string]string
}

var (
	assignment = regexp.MustCompile(`^(?:(?:export|local|readonly)\s+)?(\w+)=("[^"]*"|'[^']*'|[^\s;]*);?$`)
	variable   = regexp.MustCompile(`\$(\w+)|\$\{(\w+)(?:\[0])?(?::?[-=]([^}]*))?}`)
	backquotes = regexp.MustCompile("`([^`]*)`")
	// pathCommand matches the substitutions with which scripts find their own directory.
	pathCommand = regexp.MustCompile(`\$\(\s*(dirname|cd|readlink|realpath)\s+(?:-\S*\s+)*([^\s$();&]+)[^()]*\)`)
	separator   = regexp.MustCompile(`[;|&()]+|[<>]+\s*[^\s;|&]*`)
	unquote     = strings.NewReplacer(`"`, "", "'", "")
)

const maxValueSize = 16 << 10 // a variable may double on each line

func (sh *shell) assignAll(assignments []string) {
	for _, text := range assignments {
		sh.assign(text)
	}
}

// assign reports whether a line does nothing but set a variable.
func (sh *shell) assign(text string) bool {
	m := assignment.FindStringSubmatch(text)
	if m == nil || strings.Contains(m[2], "$(") {
		return false
	}
	if sh.vars == nil {
		sh.vars = map[string]string{}
	}
	sh.vars[m[1]] = unquote.Replace(m[2][:min(len(m[2]), maxValueSize)])
	return true
}

func (sh *shell) expand(text string) string {
	text = strings.ReplaceAll(backquotes.ReplaceAllString(text, "$$($1)"), " ~/", " $HOME/")
	text = variable.ReplaceAllStringFunc(text, func(reference string) string {
		m := variable.FindStringSubmatch(reference)
		name := m[1] + m[2]
		value, known := sh.vars[name]
		switch {
		case name == "0", name == "BASH_SOURCE":
			return sh.file
		case known:
			return cmp.Or(value, m[3])
		case name == "HOME":
			return cmp.Or(os.Getenv(name), reference)
		}
		return cmp.Or(m[3], reference)
	})
	for pathCommand.MatchString(text) {
		text = pathCommand.ReplaceAllStringFunc(text, func(command string) string {
			m := pathCommand.FindStringSubmatch(command)
			if m[1] == "dirname" {
				return filepath.Dir(unquote.Replace(m[2]))
			}
			return unquote.Replace(m[2])
		})
	}
	return text
}

// commands yields the words of each simple command in a line. It ignores quotes, and so looks into sh -c.
func (sh *shell) commands(text string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		text = sh.expand(text)
		if sh.assign(text) {
			return
		}
		for _, command := range separator.Split(unquote.Replace(text), -1) {
			words := strings.Fields(command)
			if n := len(words); n >= 2 && words[n-2] == "cd" {
				sh.dir = sh.path(words[n-1])
			} else if n > 0 && !yield(words) {
				return
			}
		}
	}
}

// path returns the absolute path that a word stands for, or "" if it is unknown.
func (sh *shell) path(word string) string {
	if path := inDir(sh.dir, word); filepath.IsAbs(path) && !strings.ContainsAny(word, "$%") {
		return filepath.Clean(path)
	}
	return ""
}
