package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/term"

	"nactor/internal/finding"
	"nactor/internal/sys/textfile"
)

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Watch prints the time and what draw writes every second, until it is interrupted or draw fails.
func Watch(ctx context.Context, w io.Writer, draw func(ctx context.Context, screen io.Writer) error) error {
	ctx, stop := Interruptible(ctx)
	defer stop()
	for tick := time.Tick(time.Second); ; {
		var screen bytes.Buffer
		if err := draw(ctx, &screen); err != nil || ctx.Err() != nil {
			return err
		}
		head := time.Now().Format(time.TimeOnly)
		if IsTerminal(w) {
			head = "\x1b[H\x1b[2J" + head // clear the screen
		}
		if _, err := fmt.Fprintf(w, "%s\n%s\n", head, &screen); err != nil {
			return err
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}
	}
}

// PrintText prints text that others have written, with its control characters escaped.
func PrintText(w io.Writer, text string) error {
	_, err := io.WriteString(w, textfile.Printable(text))
	return err
}

// PrintContent prints the content of a config: unchanged to a file or a pipe, and escaped to a terminal.
func PrintContent(w io.Writer, content string) error {
	if IsTerminal(w) {
		return PrintText(w, content)
	}
	_, err := io.WriteString(w, content)
	return err
}

// PrintJSON prints JSON with indentation.
func PrintJSON(w io.Writer, body []byte) error {
	var b bytes.Buffer
	if err := json.Indent(&b, body, "", "  "); err != nil {
		return fmt.Errorf("the response is not JSON: %w", err)
	}
	return PrintText(w, b.String()+"\n")
}

// EncodeJSON prints value on one line.
func EncodeJSON(w io.Writer, value any) error {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return err
	}
	return PrintText(w, b.String())
}

// Cell formats untrusted text for a table.
func Cell(text string) string { return cmp.Or(Sanitize(text), "-") }

// Sanitize quotes s if it contains unprintable characters. Names are untrusted input and could
// contain terminal escape sequences.
func Sanitize(s string) string {
	for _, r := range s {
		if !unicode.IsPrint(r) {
			return strconv.Quote(s)
		}
	}
	return s
}

// PrintFindings prints the results of checks, each with its advice.
func PrintFindings(w io.Writer, findings []finding.Finding) error {
	tw := NewTable(w)
	for _, f := range findings {
		fmt.Fprintf(tw, "%s\t%s\t%s\n", f.Level, f.Check, Sanitize(f.Found))
		if f.Advice != "" {
			fmt.Fprintf(tw, "\t\t→ %s\n", Sanitize(f.Advice))
		}
	}
	return tw.Flush()
}
