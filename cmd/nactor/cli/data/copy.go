// Package data has the commands that copy or rescue a server's data: backup, restore, import and recover.
package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/backup"
	"nactor/internal/migrate/compat"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

// retryTimeout is how long import, backup and restore retry a server that has responded before, so
// that they survive a leader election or a restart.
const retryTimeout = 20 * time.Second

// source yields the objects of a kind, and a [backup.OmittedError] for data that it cannot provide.
type source func(context.Context, backup.Kind) iter.Seq2[*backup.Object, error]

// copier copies the contents of a source to a running server, for import and restore.
type copier struct {
	server     cli.Target
	all        []backup.Kind // the kinds that the source can contain
	kinds      []string
	putOptions api.PutOptions
	asJSON     bool
	token      func() string // for the destination; nil uses the saved token

	unsupported func(context.Context) []compat.Finding // called after the copy; may be nil
}

func (m *copier) addFlags(c *cobra.Command) {
	m.server.AddFlag(c)
	f := c.Flags()
	f.BoolVar(&m.putOptions.Overwrite, "overwrite", false, "overwrite objects that differ (default: skip and report them)")
	f.BoolVar(&m.putOptions.DryRun, "dry-run", false, "show what would be done, without writing anything")
	kindsFlag(c, &m.kinds, m.all)
	jsonReportFlag(c, &m.asJSON)
}

func jsonReportFlag(c *cobra.Command, asJSON *bool) {
	c.Flags().BoolVar(asJSON, "json", false, "print the result as JSON, and the text on standard error")
}

// divertText sends a command's text to standard error if it prints JSON. It returns the writer for
// the JSON, which discards it otherwise.
func divertText(cmd *cobra.Command, asJSON bool) io.Writer {
	if !asJSON {
		return io.Discard
	}
	stdout := cmd.OutOrStdout()
	cmd.SetOut(cmd.ErrOrStderr())
	return stdout
}

func kindsFlag(c *cobra.Command, kinds *[]string, all []backup.Kind) {
	c.Flags().StringSliceVar(kinds, "only", nil, "include only these `kinds` (comma-separated): "+kindNames(all))
}

// configsName is how help and errors name [backup.Configs]. --only accepts both spellings.
const configsName = "configs"

func kindNames(all []backup.Kind) string {
	return strings.Replace(strings.Trim(fmt.Sprint(all), "[]"), string(backup.Configs), configsName, 1)
}

// parseKinds returns the kinds selected by --only, in the order of all. An empty list selects all kinds.
func parseKinds(names []string, all []backup.Kind) ([]backup.Kind, error) {
	if len(names) == 0 {
		return all, nil
	}
	for i, name := range names {
		if name == configsName {
			names[i] = string(backup.Configs)
		}
		if !slices.Contains(all, backup.Kind(names[i])) {
			return nil, exit.With(exit.Usage, fmt.Errorf("--only: %q is not one of [%s]", name, kindNames(all)))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(k backup.Kind) bool { return !slices.Contains(names, string(k)) }), nil
}

// run copies the selected kinds and prints a report.
func (m *copier) run(cmd *cobra.Command, from source) error {
	kinds, err := parseKinds(m.kinds, m.all)
	if err != nil {
		return err
	}
	m.putOptions.WithHistory = m.putOptions.WithHistory && slices.Contains(kinds, backup.Histories)
	ctx, stop := cli.Interruptible(cmd.Context())
	defer stop()
	jsonOut := divertText(cmd, m.asJSON)
	r := newReport(cmd, m.putOptions)
	err = m.copyAll(ctx, kinds, from, r)
	if err == nil && m.unsupported != nil {
		for _, f := range m.unsupported(ctx) {
			r.notes = append(r.notes, cli.Sanitize(compat.Line(f)))
		}
	}
	err = r.summarize(ctx, err)
	return cmp.Or(err, cli.EncodeJSON(jsonOut, map[string]any{
		"complete": err == nil, "dryRun": m.putOptions.DryRun, "written": r.written, "kinds": r.kinds,
		"different": append([]string{}, r.conflicts...),
		"rejected":  append([]string{}, r.rejections...),
		"omitted":   append([]string{}, r.omitted...),
		"notes":     append([]string{}, r.notes...),
	}))
}

func (m *copier) copyAll(ctx context.Context, kinds []backup.Kind, from source, r *report) error {
	to := cli.NewClientWith(m.server.Address(), api.Options{RetryTimeout: retryTimeout, Token: m.token})
	defer to.Close()
	for _, kind := range kinds {
		if err := m.copyKind(ctx, to, kind, from, r); err != nil {
			return to.WithLoginHint(err)
		}
	}
	return nil
}

func (m *copier) copyKind(ctx context.Context, to *admin.Client, kind backup.Kind, from source, r *report) error {
	var readErr error
	objects := func(yield func(*backup.Object) bool) {
		for o, err := range from(ctx, kind) {
			var omitted *backup.OmittedError
			switch {
			case errors.As(err, &omitted) && omitted.Unlikely:
				r.notes = append(r.notes, "not provided by the source: "+cli.Sanitize(omitted.What))
			case errors.As(err, &omitted):
				r.omitted = append(r.omitted, cli.Sanitize(omitted.What))
			case err != nil:
				readErr = err
				return
			case o.Service != nil && !r.keep(o.Service):
			case !yield(o):
				return
			}
		}
	}
	r.beginKind(kind)
	for result, err := range to.Put(ctx, objects, m.putOptions) {
		if err != nil {
			return err
		}
		r.add(result)
	}
	r.endKind()
	return readErr
}

// report collects and prints the outcome of a copy.
type report struct {
	out        io.Writer
	progress   statusLine
	putOptions api.PutOptions

	kind                                             backup.Kind
	created, updated, unchanged, different, rejected int
	written                                          int                            // total over all kinds
	kinds                                            map[backup.Kind]map[string]int // counts of the finished kinds
	conflicts, rejections, omitted, notes            []string
	moreConflicts, moreRejections                    int
	ephemeral, withEphemeral, overrides              int
}

func newReport(cmd *cobra.Command, rules api.PutOptions) *report {
	r := &report{out: cmd.OutOrStdout(), progress: newStatusLine(cmd.ErrOrStderr()), putOptions: rules}
	fmt.Fprintf(r.out, reportLine, "", "created", "updated", "unchanged", "different", "refused")
	return r
}

const reportLine = "%-16s%10v%10v%10v%10v%10v\n"

// keep reports whether a service has persistent data to copy, and counts its ephemeral instances
// and their overrides.
func (r *report) keep(s *backup.Service) bool {
	if s.Ephemeral > 0 {
		r.ephemeral += s.Ephemeral
		r.withEphemeral++
	}
	for _, o := range s.Overrides {
		if o.KeptUntil <= time.Now().UnixMilli() {
			r.overrides++
		}
	}
	return s.Persistent()
}

func (r *report) beginKind(kind backup.Kind) {
	r.kind, r.created, r.updated, r.unchanged, r.different, r.rejected = kind, 0, 0, 0, 0, 0
}

func (r *report) add(d *api.PutResult) {
	const maxListed = 1000
	name := fmt.Sprintf("%s %s", r.kind, cli.Sanitize(d.ID()))
	if d.Note != "" {
		r.notes = append(r.notes, name+": "+cli.Sanitize(d.Note))
	}
	switch {
	case d.Err != nil:
		r.rejected++
		if len(r.rejections) == maxListed {
			r.moreRejections++
			break
		}
		r.rejections = append(r.rejections, name+": "+cli.Sanitize(d.Err.Error()))
	case len(d.Differs) > 0:
		r.different++
		if len(r.conflicts) == maxListed {
			r.moreConflicts++
			break
		}
		r.conflicts = append(r.conflicts, name+": "+cli.Sanitize(strings.Join(d.Differs, "; ")))
	case d.Outcome == backup.Created:
		r.created++
	case d.Outcome == backup.Updated:
		r.updated++
	default:
		r.unchanged++
	}
	if d.Outcome != "" {
		r.written++
	}
	r.progress.show("%s: %d", r.kind, r.created+r.updated+r.unchanged+r.different+r.rejected)
}

func (r *report) endKind() {
	if r.kinds == nil {
		r.kinds = map[backup.Kind]map[string]int{}
	}
	r.kinds[r.kind] = map[string]int{
		"created": r.created, "updated": r.updated, "unchanged": r.unchanged, "different": r.different, "rejected": r.rejected,
	}
	r.progress.clear()
	fmt.Fprintf(r.out, reportLine, r.kind, r.created, r.updated, r.unchanged, r.different, r.rejected)
}

// summarize prints the objects that were skipped and the total, and returns the command's result.
func (r *report) summarize(ctx context.Context, err error) error {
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
	advice := map[bool]string{false: " (use --overwrite to replace)"}[r.putOptions.Overwrite]
	list("Skipped because the destination differs"+advice+":", r.conflicts, r.moreConflicts)
	list("Rejected by the server:", r.rejections, r.moreRejections)
	list("Not provided by the source:", r.omitted, 0)
	list("Note:", r.notes, 0)
	if r.ephemeral > 0 {
		fmt.Fprintf(r.out, "\n%d ephemeral instances of %d services were not copied: their clients register them when they connect.\n",
			r.ephemeral, r.withEphemeral)
	}
	if r.overrides > 0 {
		fmt.Fprintf(r.out, "The operator overrides of %d of them apply only if they register within a minute. "+
			"If they register later, run this again then.\n", r.overrides)
	}
	fmt.Fprintln(r.out)
	if err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		switch {
		case r.putOptions.DryRun:
			return fmt.Errorf("%w\nThe dry run is incomplete. Nothing was written", err)
		case r.written == 0 && (isDenied(err) || len(r.kinds) == 0 && ctx.Err() == nil): // there is nothing to resume
			return err
		}
		return fmt.Errorf("%w\nThe copy is incomplete. Run the same command again to resume", err)
	}
	switch {
	case r.putOptions.DryRun:
		fmt.Fprintf(r.out, "Dry run: nothing was written, %d would be.\n", r.written)
	case r.written == 0:
		fmt.Fprintln(r.out, "Nothing to do.")
	default:
		fmt.Fprintf(r.out, "Done: %d written.\n", r.written)
	}
	if len(r.conflicts)+len(r.rejections)+len(r.omitted) > 0 {
		return exit.With(exit.Partial, exit.ErrSilent)
	}
	return nil
}

func isDenied(err error) bool {
	_, ok := errors.AsType[*admin.DeniedError](err)
	return ok || api.Denied(err)
}

// statusLine is a line of progress that is updated in place on a terminal.
type statusLine struct {
	out  io.Writer // nil if the output is not a terminal
	last time.Time
}

func newStatusLine(w io.Writer) statusLine {
	if cli.IsTerminal(w) {
		return statusLine{out: w}
	}
	return statusLine{}
}

func (p *statusLine) show(format string, args ...any) {
	if p.out != nil && time.Since(p.last) > 100*time.Millisecond {
		p.last = time.Now()
		fmt.Fprintf(p.out, "\r\x1b[K"+format, args...)
	}
}

func (p *statusLine) clear() {
	if p.out != nil {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}

// CopyUsers copies users and permissions to a Nactor node, overwriting existing ones.
func CopyUsers(ctx context.Context, from *api.Client, to string, token func() string) error {
	m := copier{all: backup.Kinds, server: cli.Target{Server: to}, putOptions: api.PutOptions{Overwrite: true}, token: token}
	return m.copyAll(ctx, []backup.Kind{backup.Users, backup.Permissions}, from.Contents,
		&report{out: io.Discard, putOptions: m.putOptions})
}
