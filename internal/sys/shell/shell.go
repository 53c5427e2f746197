// Package shell reads shell scripts without running them.
//
// What a script does depends on conditions that only a run could evaluate. So [Shell.Read] walks the
// syntax tree as if every branch ran once, in order, and returns the commands that it meets (walk.go).
// It tracks variables and the working directory on the way, and a value that it cannot know keeps a
// "$" (expand.go). Callers judge the commands by their expanded words, and never see quotes or comments.
package shell

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Shell is the state of a shell. A copy is independent of the original, as a subshell is.
type Shell struct {
	File string // the value of $0
	Dir  string // "" if unknown
	// OnlyCertain makes Read leave out the commands and assignments that are not always reached.
	OnlyCertain bool

	vars *variables // nil if none is set
}

// Command is a simple command, an assignment, or both.
type Command struct {
	Shell        // as the command finds it
	Line     int // where the command, or its pipeline, begins
	Assigned []Assignment
	Words    []string // without a leading exec
	Via      []string // the commands that run it as their script, such as su -c
	Outer    []string // the words of the first of those commands, with its script
	Input    string   // its here-document
	Outputs  []string // the files that it is redirected to

	Background bool // it, or a block or function around it, ends with "&"
	Piped      bool // another command reads its output
	Uncalled   bool // it is in a function that the script does not call by name

	branch string // the path of conditions that lead to it
}

// Assignment sets a variable.
type Assignment struct {
	Name, Value string
	Exported    bool
}

// Program returns the base name of the first word, or "" for an assignment.
func (c Command) Program() string {
	if len(c.Words) == 0 {
		return ""
	}
	return filepath.Base(c.Words[0])
}

// Prints reports whether the command only prints its words.
func (c Command) Prints() bool {
	return slices.Contains([]string{"echo", "printf", "logger", ":"}, c.Program())
}

// Certain reports whether the script always reaches the command, unless it has exited.
func (c Command) Certain() bool { return c.branch == "" }

// Accompanies reports whether the script reaches c on every path on which it reaches other.
func (c Command) Accompanies(other Command) bool { return strings.HasPrefix(other.branch, c.branch) }

// Script is what [Shell.Read] has found.
type Script struct {
	Commands []Command
	// Invalid has the numbers of the lines that are not valid shell. Each was read as one command, and
	// no command after the first invalid line is certain.
	Invalid []int
}

// Read reads a script, and leaves sh as the script would.
func (sh *Shell) Read(text string) Script {
	w := &walker{functions: map[string]*function{}}
	stmts, invalid := parse(text)
	if len(invalid) > 0 {
		w.firstInvalid = slices.Min(invalid)
	}
	top := &frame{walker: w, Shell: *sh}
	top.list(stmts)
	top.uncalledFunctions()
	*sh = top.Shell
	return Script{Commands: w.commands, Invalid: invalid}
}

// Path returns the absolute path that a word stands for, or "" if it is unknown.
func (sh Shell) Path(word string) string {
	path := word
	if !filepath.IsAbs(word) {
		path = filepath.Join(sh.Dir, word)
	}
	if !filepath.IsAbs(path) || strings.ContainsAny(word, "$%") { // systemd and supervisord expand "%"
		return ""
	}
	return filepath.Clean(path)
}

const maxInvalidLines = 20

// parse returns the statements of a script. A shell finds a syntax error only when it gets there, and
// Bash accepts a few things that the parser rejects, so a script with errors may still work. parse
// therefore turns each invalid line into plain words, and tries again.
func parse(text string) (stmts []*syntax.Stmt, invalid []int) {
	text = strings.ToValidUTF8(strings.TrimPrefix(text, "\uFEFF"), "\uFFFD") // comments may be in GBK
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	for {
		stmts, number := parseUntilError(strings.Join(lines, "\n"))
		if number == 0 {
			return stmts, invalid
		}
		number = min(number, len(lines))
		if slices.Contains(invalid, number) || len(invalid) == maxInvalidLines {
			return stmts, invalid
		}
		invalid = append(invalid, number)
		words := strings.FieldsFunc(lines[number-1], func(c rune) bool { return strings.ContainsRune(" \t'\"`;&|()", c) })
		lines[number-1] = "'" + strings.Join(words, "' '") + "'"
	}
}

// parseUntilError returns the statements before the first error, and the error's line or 0.
func parseUntilError(text string) (stmts []*syntax.Stmt, line int) {
	for stmt, err := range syntax.NewParser().StmtsSeq(strings.NewReader(text)) {
		if err != nil {
			syntaxErr, _ := errors.AsType[syntax.ParseError](err)
			dialectErr, _ := errors.AsType[syntax.LangError](err)
			return stmts, int(max(syntaxErr.Pos.Line(), dialectErr.Pos.Line(), 1))
		}
		stmts = append(stmts, stmt)
	}
	return stmts, 0
}
