//go:build ci || full

package rolling

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"nactor/test/harness/loadtest"
)

// table has a row for each step of a [cycle].
type table struct {
	rows    []*row
	audited int // number of rows that an audit has followed
}

type row struct {
	name string
	from loadtest.Instant
	took time.Duration
	seen *loadtest.Result // nil if the test has ended in this step
	lost int
}

// count adds the losses of an audit to the steps in which they were written. If they are older than the
// last audit, they count in the row of this one.
func (t *table) count(losses []loadtest.Loss) {
	for _, loss := range losses {
		blamed := t.rows[len(t.rows)-1]
		for _, r := range t.rows[t.audited:] {
			if loss.At >= r.from {
				blamed = r
			}
		}
		blamed.lost++
	}
	t.audited = len(t.rows)
}

func (t *table) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "step\ttook\tlists\twrong: Nactor\twrong: Java\twrong: pushes\tlost writes\tlongest write")
	for i, r := range t.rows {
		if r.seen == nil {
			fmt.Fprintf(w, "%s\tunfinished\n", r.name)
			continue
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t", r.name, seconds(r.took), r.seen.Lists())
		for _, wrong := range r.seen.Wrong {
			fmt.Fprint(w, wrong.Count)
			if wrong.Count > 0 {
				fmt.Fprintf(w, " (%s old)", seconds(wrong.Age))
			}
			fmt.Fprint(w, "\t")
		}
		lost := "no audit"
		if i < t.audited {
			lost = fmt.Sprint(r.lost)
		}
		fmt.Fprintf(w, "%s\t%s\n", lost, seconds(r.seen.LongestWait.Duration()))
	}
	w.Flush()
	return b.String()
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
