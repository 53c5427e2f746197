package cli

import (
	"io"
	"strings"
	"text/tabwriter"

	"golang.org/x/text/width"
)

// Table aligns tab-separated columns by their width on a terminal, where a Chinese character takes two cells.
type Table struct {
	strings.Builder
	out io.Writer
}

// NewTable returns a table that [Table.Flush] writes to w.
func NewTable(w io.Writer) *Table { return &Table{out: w} }

// filler follows each wide character while tabwriter, which counts characters, aligns the text. No
// cell has one, because control characters are escaped.
const filler = "\x00"

// Flush writes the rows so far.
func (t *Table) Flush() error {
	var filled, aligned strings.Builder
	for _, r := range t.String() {
		filled.WriteRune(r)
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			filled.WriteString(filler)
		}
	}
	t.Reset()
	w := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(w, filled.String()) // a Builder does not fail
	_ = w.Flush()
	_, err := io.WriteString(t.out, strings.ReplaceAll(aligned.String(), filler, ""))
	return err
}
