package shell

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Functions and eval can multiply the statements of a script. After maxSteps statements, a walk
// enters no function a second time, and no inner script.
const maxSteps = 2_000

// walker has what all frames of a script share.
type walker struct {
	commands     []Command
	functions    map[string]*function
	declared     []*function
	firstInvalid int // line, or 0
	steps        int
	branches     int
}

type function struct {
	body           *syntax.Stmt
	called, active bool
}

// frame is the state of a walk in one shell or subshell.
type frame struct {
	*walker
	Shell
	context
	args    []string // the positional parameters; nil if unknown
	ended   string   // "exit" or "return", if the statements that follow are not reached
	printed string   // by the last command, if that is known
}

// context is what a command inherits from the statements around it.
type context struct {
	line                        int // 0 outside a simple command or a pipeline
	via, outer, outputs         []string
	background, piped, uncalled bool
	branch                      string
}

func (f *frame) subshell() *frame { return new(*f) }

func (f *frame) list(stmts []*syntax.Stmt) {
	for _, s := range stmts {
		f.statement(s)
	}
}

// enterBranch makes the commands that follow depend on a further condition.
func (f *frame) enterBranch() {
	f.branches++
	f.branch += fmt.Sprint(f.branches, "/")
}

// conditionally walks statements that may not run.
func (f *frame) conditionally(stmts ...*syntax.Stmt) {
	if f.ended != "" {
		return
	}
	outer := f.branch
	f.enterBranch()
	f.list(stmts)
	mayHaveReturned := f.ended == "return" || strings.HasSuffix(f.branch, afterReturn)
	f.branch, f.ended = outer, ""
	if mayHaveReturned {
		f.enterBranch()
		f.branch += afterReturn
	}
}

// afterReturn ends the branch of the commands that an earlier return may skip.
const afterReturn = "return/"

func (f *frame) statement(s *syntax.Stmt) {
	f.steps++
	if f.ended != "" {
		return
	}
	if s.Background {
		f = f.subshell()
		f.background = true
	}
	defer func(outer context) { f.line, f.outputs = outer.line, outer.outputs }(f.context)
	switch cmd := s.Cmd.(type) {
	case *syntax.CallExpr:
		f.begin(s)
		f.call(cmd, s.Redirs)
	case *syntax.DeclClause:
		f.begin(s)
		f.emit(Command{Assigned: f.assign(cmd.Args, cmd.Variant.Value == "export")})
	default:
		f.redirect(s.Redirs)
		f.compound(s)
	}
}

// begin notes the line of a command or a pipeline. The commands within it count as on that line.
func (f *frame) begin(s *syntax.Stmt) { f.line = cmp.Or(f.line, int(s.Pos().Line())) }

func (f *frame) compound(s *syntax.Stmt) {
	switch cmd := s.Cmd.(type) {
	case nil:
	case *syntax.Block:
		f.list(cmd.Stmts)
	case *syntax.Subshell:
		f.subshell().list(cmd.Stmts)
	case *syntax.BinaryCmd:
		if cmd.Op == syntax.AndStmt || cmd.Op == syntax.OrStmt {
			f.statement(cmd.X)
			f.conditionally(cmd.Y)
			return
		}
		f.begin(s)
		writer := f.subshell()
		writer.piped, writer.outputs = true, nil
		writer.statement(cmd.X)
		f.subshell().statement(cmd.Y)
		f.printed = ""
	case *syntax.IfClause:
		f.list(cmd.Cond)
		f.conditionally(cmd.Then...)
		for other := cmd.Else; other != nil; other = other.Else {
			f.conditionally(slices.Concat(other.Cond, other.Then)...)
		}
	case *syntax.WhileClause:
		f.list(cmd.Cond)
		f.conditionally(cmd.Do...)
	case *syntax.ForClause:
		f.expandAll(cmd.Loop)
		if loop, ok := cmd.Loop.(*syntax.WordIter); ok {
			f.Setenv(loop.Name.Value, "$"+loop.Name.Value)
		}
		f.conditionally(cmd.Do...)
	case *syntax.CaseClause:
		f.expandAll(cmd.Word)
		for _, item := range cmd.Items {
			f.conditionally(item.Stmts...)
		}
	case *syntax.FuncDecl:
		declared := &function{body: cmd.Body}
		f.functions[cmd.Name.Value] = declared
		f.declared = append(f.declared, declared)
	case *syntax.TimeClause:
		if cmd.Stmt != nil {
			f.statement(cmd.Stmt)
		}
	case *syntax.CoprocClause:
		f.statement(&syntax.Stmt{Cmd: &syntax.Block{Stmts: []*syntax.Stmt{cmd.Stmt}}, Background: true})
	default: // a test or arithmetic, which may have substitutions
		f.expandAll(cmd)
	}
}

// redirect adds the files that a statement writes to f.outputs, and returns its here-document.
func (f *frame) redirect(redirects []*syntax.Redirect) (input string) {
	for _, r := range redirects {
		switch target := f.literal(r.Word); {
		case r.Hdoc != nil:
			input = f.document(r)
		case r.Op == syntax.WordHdoc:
			input = target
		case r.N != nil && r.N.Value != "1":
		case slices.Contains([]string{">", ">>", ">|", "&>", "&>>"}, r.Op.String()):
			f.outputs = append(slices.Clip(f.outputs), target)
		}
	}
	return input
}

func (f *frame) call(call *syntax.CallExpr, redirects []*syntax.Redirect) {
	c := Command{Words: f.fields(call.Args)}
	c.Input = f.redirect(redirects)
	if len(call.Args) == 0 {
		f.emit(Command{Assigned: f.assign(call.Assigns, false)})
		return
	}
	environment := f.subshell() // the assignments hold only for this command
	c.Assigned = environment.assign(call.Assigns, false)
	replacesShell := c.Program() == "exec" && len(c.Words) > 1
	if replacesShell {
		c.Words = c.Words[1:]
	}
	f.printed = ""
	via, script := innerScript(c)
	switch {
	case len(c.Words) > 0 && f.functions[c.Words[0]] != nil:
		f.emit(Command{Assigned: c.Assigned})
		f.callFunction(f.functions[c.Words[0]], c.Words[1:])
	case script != "" && f.steps < maxSteps:
		f.emit(Command{Assigned: c.Assigned})
		environment.via = slices.Concat(f.via, via)
		if f.outer == nil {
			environment.outer = c.Words
		}
		stmts, _ := parse(script)
		environment.list(stmts)
	default:
		environment.emit(c)
		f.builtin(c)
	}
	if replacesShell {
		f.end("exit")
	}
}

var (
	shells = []string{"sh", "bash", "dash", "ash", "ksh", "zsh", "su", "runuser", "flock"} // they take a script after -c
	evals  = []string{"eval", "daemon", "tmux"}                                            // their arguments are a script
)

// innerScript returns the script that a command passes to a shell, and the command's other words.
func innerScript(c Command) (via []string, script string) {
	if slices.Contains(evals, c.Program()) {
		return c.Words[:1], strings.Join(c.Words[1:], " ")
	}
	shell := slices.IndexFunc(c.Words, func(word string) bool { return slices.Contains(shells, filepath.Base(word)) })
	if shell < 0 || c.Prints() {
		return nil, ""
	}
	for i := shell + 1; i < len(c.Words); i++ {
		if script, found := strings.CutPrefix(c.Words[i], "--command="); found {
			return c.Words[:i], script
		}
		previous := c.Words[i-1]
		followsFlag := previous == "--command" || (strings.HasPrefix(previous, "-") && strings.HasSuffix(previous, "c"))
		if followsFlag && strings.ContainsAny(c.Words[i], " \t\n;&") { // one word reads the same without a shell
			return c.Words[:i], c.Words[i]
		}
	}
	if slices.ContainsFunc(c.Words[shell:], func(word string) bool { return strings.HasSuffix(word, ".sh") }) {
		return nil, "" // the input is that script's
	}
	return c.Words, c.Input
}

func (f *frame) callFunction(fn *function, args []string) {
	if fn.active || (fn.called && f.steps >= maxSteps) {
		return
	}
	outer := *f
	fn.called, fn.active = true, true
	f.args, f.line = args, 0
	f.statement(fn.body)
	fn.active = false
	f.args, f.context = outer.args, outer.context
	if f.ended == "return" {
		f.ended = ""
	}
}

// uncalledFunctions walks the functions that no command has named. A trap, a variable or another
// script may call them.
func (f *frame) uncalledFunctions() {
	for _, fn := range f.declared {
		if !fn.called {
			caller := &frame{walker: f.walker, Shell: f.Shell, context: context{uncalled: true}}
			caller.enterBranch()
			caller.callFunction(fn, nil)
		}
	}
}

// builtin applies a command's effect on the shell, and sets f.printed for the commands with which
// scripts find their own directory.
func (f *frame) builtin(c Command) {
	if len(c.Words) == 0 {
		return
	}
	last := c.Words[len(c.Words)-1]
	switch program := c.Program(); program {
	case "exit", "return":
		f.end(program)
	case "cd", "pushd":
		f.Dir = f.Path(last)
	case "pwd":
		f.printed = f.Dir
	case "dirname":
		if !strings.Contains(last, "$") {
			f.printed = filepath.Dir(last)
		}
	case "readlink", "realpath":
		f.printed = cmp.Or(f.Path(last), last)
	case "shift":
		f.args = f.args[min(1, len(f.args)):]
	case "set":
		if i := slices.Index(c.Words, "--"); i >= 0 {
			f.args = c.Words[i+1:]
		}
	}
}

// end skips the statements that follow. An invalid line may have been the condition around this
// statement, so nothing is skipped after such a line.
func (f *frame) end(how string) {
	if !f.followsInvalidLine() {
		f.ended = how
	}
}

func (f *frame) followsInvalidLine() bool { return f.firstInvalid > 0 && f.line >= f.firstInvalid }

func (f *frame) isLeftOut() bool { return f.OnlyCertain && (f.branch != "" || f.followsInvalidLine()) }

func (f *frame) emit(c Command) {
	if f.isLeftOut() || len(c.Words)+len(c.Assigned) == 0 {
		return
	}
	c.Shell = f.Shell
	c.Line, c.Via, c.Outer, c.Outputs = f.line, f.via, f.outer, f.outputs
	c.Background, c.Piped, c.Uncalled = f.background, f.piped, f.uncalled
	c.branch = f.branch
	if f.followsInvalidLine() {
		c.branch = "invalid/" + f.branch
	}
	f.commands = append(f.commands, c)
}
