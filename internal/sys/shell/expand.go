package shell

import (
	"cmp"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/btree"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// unknown stands for the result of an expansion that only a run could tell.
const unknown = "$(...)"

const maxValueSize = 16 << 10 // a variable may double on each line

// variables are shared by the copies of a Shell, and so are never changed. Copying a B-tree is cheap.
type variables = btree.Map[string, *expand.Variable]

func scalar(value string) expand.Variable {
	return expand.Variable{Set: true, Kind: expand.String, Str: value[:min(len(value), maxValueSize)]}
}

func array(items []string) expand.Variable {
	return expand.Variable{Set: true, Kind: expand.Indexed, List: items[:min(len(items), 1000)]}
}

// Setenv sets a variable.
func (sh *Shell) Setenv(name, value string) { sh.set(name, scalar(value)) }

func (sh *Shell) set(name string, value expand.Variable) {
	sh.vars = cmp.Or(sh.vars, new(variables)).Copy()
	sh.vars.Set(name, &value)
}

// assign applies assignments, and returns them.
func (f *frame) assign(assigns []*syntax.Assign, exported bool) (all []Assignment) {
	for _, a := range assigns {
		name, value, isAssignment := f.evaluate(a)
		if !isAssignment || f.isLeftOut() {
			continue
		}
		f.set(name, value)
		all = append(all, Assignment{name, value.Str + strings.Join(value.List, " "), exported})
	}
	return all
}

func (f *frame) evaluate(a *syntax.Assign) (name string, value expand.Variable, isAssignment bool) {
	if a.Naked { // an option of export, a name, or a quoted "name=value"
		name, text, found := strings.Cut(f.literal(a.Value), "=")
		return name, scalar(text), found
	}
	name = a.Name.Value
	var old expand.Variable
	if a.Append {
		old, _ = f.lookup(name)
	}
	if a.Array != nil {
		items := slices.Clone(old.List)
		for _, element := range a.Array.Elems {
			if element.Value != nil {
				items = append(items, f.fields([]*syntax.Word{element.Value})...)
			}
		}
		return name, array(items), true
	}
	text := old.Str + f.literal(a.Value)
	if text == unknown { // the name says more, as in JAVA=$(which java)
		text = "$" + name
	}
	return name, scalar(text), true
}

func (f *frame) lookup(name string) (value expand.Variable, known bool) {
	if f.vars != nil {
		if v, found := f.vars.Get(name); found {
			return *v, true
		}
	}
	position, err := strconv.Atoi(name)
	switch {
	case name == "0", name == "BASH_SOURCE":
		return scalar(f.File), true
	case name == "IFS":
		return scalar(" \t\n"), true
	case name == "PWD":
		return scalar(f.Dir), f.Dir != ""
	case name == "HOME":
		return scalar(os.Getenv(name)), os.Getenv(name) != ""
	case name == "@", name == "*":
		return array(f.args), f.args != nil
	case err == nil && position >= 1 && position <= len(f.args):
		return scalar(f.args[position-1]), true
	}
	return value, err == nil && f.args != nil
}

// environment gives the variables of a frame to the expansion of one word.
type environment struct {
	*frame
	withDefault []string // the variables that the word tests, as in ${NAME:-default}
}

// Get returns "$NAME" for a variable that the script has not set, unless the word has a default for it.
func (e environment) Get(name string) expand.Variable {
	value, known := e.lookup(name)
	switch {
	case known:
		return value
	case slices.Contains(e.withDefault, name):
		return expand.Variable{}
	case name == "@", name == "*":
		return array([]string{"$" + name})
	}
	return scalar("$" + name)
}

// Set implements ${NAME:=default}.
func (e environment) Set(name string, value expand.Variable) error {
	if !e.isLeftOut() {
		e.set(name, value)
	}
	return nil
}

// Each lists nothing. Only ${!prefix*} would need it.
func (environment) Each(func(string, expand.Variable) bool) {}

func (f *frame) config(word *syntax.Word) *expand.Config {
	env := environment{frame: f}
	for node := range syntax.Preorder(word) {
		p, ok := node.(*syntax.ParamExp)
		if ok && p.Exp != nil && p.Param != nil && strings.ContainsAny(p.Exp.Op.String(), "-=") {
			env.withDefault = append(env.withDefault, p.Param.Value)
		}
	}
	return &expand.Config{
		Env: env,
		CmdSubst: func(w io.Writer, s *syntax.CmdSubst) error {
			inner := f.subshell()
			inner.piped, inner.outputs, inner.printed = true, nil, ""
			inner.list(s.Stmts)
			_, err := io.WriteString(w, cmp.Or(inner.printed, unknown))
			return err
		},
		ProcSubst: func(s *syntax.ProcSubst) (string, error) {
			inner := f.subshell()
			inner.background, inner.outputs = true, nil
			inner.list(s.Stmts)
			return unknown, nil
		},
	}
}

// fields expands the words of a command. It leaves patterns of file names as they are.
func (f *frame) fields(words []*syntax.Word) (all []string) {
	for _, word := range words {
		fields, err := expand.Fields(f.config(word), word)
		if err != nil {
			fields = []string{unknown}
		}
		all = append(all, fields...)
	}
	return all
}

// literal expands a word that is not split, which may be nil.
func (f *frame) literal(word *syntax.Word) string {
	if word == nil {
		return ""
	}
	return orUnknown(expand.Literal(f.config(word), word))
}

// document expands a here-document, unless its delimiter is quoted.
func (f *frame) document(r *syntax.Redirect) string {
	if delimiter := r.Word.Lit(); delimiter == "" || strings.Contains(delimiter, `\`) {
		return r.Hdoc.Lit()
	}
	return orUnknown(expand.Document(f.config(r.Hdoc), r.Hdoc))
}

func orUnknown(text string, err error) string {
	if err != nil {
		return unknown
	}
	return text
}

// expandAll expands the words below a node, for the commands that they substitute.
func (f *frame) expandAll(node syntax.Node) {
	syntax.Walk(node, func(node syntax.Node) bool {
		word, isWord := node.(*syntax.Word)
		if isWord {
			f.literal(word)
		}
		return !isWord
	})
}
