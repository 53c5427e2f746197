package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"nactor/internal/backup"
	api "nactor/internal/nacosclient"
)

// patience is for how long a move waits for a server that has answered before: an election or a
// restart does not end it.
const patience = 20 * time.Second

// source yields the objects of a kind, and errors of type [backup.Untold] for what it cannot tell.
type source func(context.Context, backup.Kind) iter.Seq2[*backup.Object, error]

// mover brings the contents of a source to a running server.
type mover struct {
	server target
	all    []backup.Kind // that the source can have
	kinds  []string
	rules  api.Rules
	token  func() string // for the server; nil: the one that is kept for it
}

func (m *mover) flags(c *cobra.Command) {
	m.server.flag(c)
	f := c.Flags()
	f.BoolVar(&m.rules.Overwrite, "overwrite", false, "replace what is there with other content (default: leave it alone and say so)")
	f.BoolVar(&m.rules.DryRun, "dry-run", false, "write nothing, say what would be done")
	kindsFlag(c, &m.kinds, m.all)
}

func kindsFlag(c *cobra.Command, kinds *[]string, all []backup.Kind) {
	c.Flags().StringSliceVar(kinds, "only", nil, fmt.Sprintf("only these `kinds`, with commas between: %s", strings.Trim(fmt.Sprint(all), "[]")))
}

// kindsOf returns the kinds that --only names, in their order; all if it names none.
func kindsOf(names []string, all []backup.Kind) ([]backup.Kind, error) {
	if len(names) == 0 {
		return all, nil
	}
	for _, name := range names {
		if !slices.Contains(all, backup.Kind(name)) {
			return nil, &coded{exitUsage, fmt.Errorf("--only: %q is none of %v", name, all)}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(k backup.Kind) bool { return !slices.Contains(names, string(k)) }), nil
}

// interruptible returns a context that ends when somebody interrupts the program. The second time
// ends the program.
func interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as by nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(ctx, signals...)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}

// move brings everything over and reports what became of it.
func (m *mover) move(cmd *cobra.Command, from source) error {
	kinds, err := kindsOf(m.kinds, m.all)
	if err != nil {
		return err
	}
	m.rules.WithHistory = m.rules.WithHistory && slices.Contains(kinds, backup.Histories)
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	r := newReport(cmd, m.rules)
	return r.end(ctx, m.bring(ctx, kinds, from, r))
}

func (m *mover) bring(ctx context.Context, kinds []backup.Kind, from source, r *report) error {
	to := newClientWith(m.server.address(), api.Options{Patience: patience, Token: m.token})
	defer to.Close()
	for _, kind := range kinds {
		if err := m.kind(ctx, to, kind, from, r); err != nil {
			return to.explain(err)
		}
	}
	return nil
}

func (m *mover) kind(ctx context.Context, to *client, kind backup.Kind, from source, r *report) error {
	var broken error
	objects := func(yield func(*backup.Object) bool) {
		for o, err := range from(ctx, kind) {
			var untold *backup.Untold
			switch {
			case errors.As(err, &untold):
				r.untold = append(r.untold, untold.What)
			case err != nil:
				broken = err
				return
			case o.Service != nil && !r.keep(o.Service):
			case !yield(o):
				return
			}
		}
	}
	r.begin(kind)
	for done, err := range to.Put(ctx, objects, m.rules) {
		if err != nil {
			return err
		}
		r.add(done)
	}
	r.finish()
	return broken
}

// report tells an operator what became of each object.
type report struct {
	out      io.Writer
	progress progress
	rules    api.Rules

	kind                                       backup.Kind
	created, updated, same, different, refused int
	written                                    int // of all kinds
	left, bad, untold                          []string
	leftMore, badMore                          int
	ephemeral, withEphemeral, overrides        int
}

func newReport(cmd *cobra.Command, rules api.Rules) *report {
	r := &report{out: cmd.OutOrStdout(), progress: progressOn(cmd.ErrOrStderr()), rules: rules}
	fmt.Fprintf(r.out, reportLine, "", "created", "updated", "unchanged", "different", "refused")
	return r
}

const reportLine = "%-16s%10v%10v%10v%10v%10v\n"

// keep reports whether a service has anything that outlives its clients, and counts what has not.
func (r *report) keep(s *backup.Service) bool {
	if s.Ephemeral > 0 {
		r.ephemeral += s.Ephemeral
		r.withEphemeral++
	}
	r.overrides += len(s.Overrides)
	return s.Persistent()
}

func (r *report) begin(kind backup.Kind) {
	r.kind, r.created, r.updated, r.same, r.different, r.refused = kind, 0, 0, 0, 0, 0
}

func (r *report) add(d *api.Done) {
	const most = 1000 // that are listed
	name := fmt.Sprintf("%s %s", r.kind, plain(d.ID()))
	switch {
	case d.Refused != nil:
		r.refused++
		if len(r.bad) == most {
			r.badMore++
			break
		}
		r.bad = append(r.bad, name+": "+plain(d.Refused.Error()))
	case len(d.Differs) > 0:
		r.different++
		if len(r.left) == most {
			r.leftMore++
			break
		}
		r.left = append(r.left, name+": "+plain(strings.Join(d.Differs, "; ")))
	case d.Outcome == backup.Created:
		r.created++
	case d.Outcome == backup.Updated:
		r.updated++
	default:
		r.same++
	}
	if d.Outcome != "" {
		r.written++
	}
	r.progress.show("%s: %d", r.kind, r.created+r.updated+r.same+r.different+r.refused)
}

func (r *report) finish() {
	r.progress.clear()
	fmt.Fprintf(r.out, reportLine, r.kind, r.created, r.updated, r.same, r.different, r.refused)
}

// end prints the lists and returns what the command ends with.
func (r *report) end(ctx context.Context, err error) error {
	r.progress.clear()
	list := func(title string, lines []string, more int) {
		if len(lines) == 0 {
			return
		}
		fmt.Fprintf(r.out, "\n%s\n", title)
		for _, l := range lines {
			fmt.Fprintf(r.out, "  %s\n", l)
		}
		if more > 0 {
			fmt.Fprintf(r.out, "  and %d more\n", more)
		}
	}
	list("Different there, and left alone (--overwrite replaces it):", r.left, r.leftMore)
	list("Refused by the server:", r.bad, r.badMore)
	list("Not told by the old server:", r.untold, 0)
	if r.ephemeral > 0 {
		fmt.Fprintf(r.out, "\n%d ephemeral instances of %d services were not copied: their clients register them when they connect.\n", r.ephemeral, r.withEphemeral)
	}
	if r.overrides > 0 {
		fmt.Fprintf(r.out, "What operators have said about %d of them counts for those that register within a minute. If others follow later, run this again then.\n", r.overrides)
	}
	fmt.Fprintln(r.out)
	if err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		return fmt.Errorf("%w\nNot all was brought over. Run the same command again to continue", err)
	}
	switch {
	case r.rules.DryRun:
		fmt.Fprintf(r.out, "Dry run: nothing was written, %d would be.\n", r.written)
	case r.written == 0:
		fmt.Fprintln(r.out, "Nothing was to be done.")
	default:
		fmt.Fprintf(r.out, "Done: %d written.\n", r.written)
	}
	if len(r.left)+len(r.bad)+len(r.untold) > 0 {
		return &coded{exitPartly, errSilent}
	}
	return nil
}

// progress is a line on a terminal that is written over again and again.
type progress struct {
	out  io.Writer // nil: nobody looks
	last time.Time
}

func progressOn(w io.Writer) progress {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return progress{out: w}
	}
	return progress{}
}

func (p *progress) show(format string, args ...any) {
	if p.out != nil && time.Since(p.last) > 100*time.Millisecond {
		p.last = time.Now()
		fmt.Fprintf(p.out, "\r\x1b[K"+format, args...)
	}
}

func (p *progress) clear() {
	if p.out != nil {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}
