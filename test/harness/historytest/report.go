package historytest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Report is the result of checking all histories.
type Report struct {
	Keys       int
	Writes     map[Outcome]int
	Violations int // keys whose history breaks the rules

	byCause map[string][]*record
}

// Check checks the history of every key. Call it after [Load.Settle].
func (l *Load) Check() Report {
	r := Report{Keys: len(l.keys), Writes: map[Outcome]int{}, byCause: map[string][]*record{}}
	for _, key := range l.keys {
		for _, o := range key.ops {
			if o.Verb != read && o.Verb != finalRead {
				r.Writes[o.outcome]++
			}
		}
		if a := anomaly(key.ops); a != "" {
			cause := fmt.Sprintf("%s in %s script %q", a, key.Kind, key.script)
			r.byCause[cause] = append(r.byCause[cause], key)
			r.Violations++
		}
	}
	return r
}

func (r Report) String() string {
	return fmt.Sprintf("%d keys; writes: %d acknowledged, %d rejected, %d unknown", r.Keys, r.Writes[Acknowledged], r.Writes[Rejected], r.Writes[Unknown])
}

// Err returns the first history of each anomaly and script, or nil. A run in which too few writes
// were acknowledged proves nothing, and is an error too.
func (r Report) Err() error {
	var errs []error
	for _, cause := range slices.Sorted(maps.Keys(r.byCause)) {
		keys := r.byCause[cause]
		errs = append(errs, fmt.Errorf("%s: %d keys, such as %s", cause, len(keys), keys[0].describe()))
	}
	if r.Writes[Acknowledged] <= r.Keys {
		errs = append(errs, fmt.Errorf("too few writes were acknowledged: %v", r))
	}
	return errors.Join(errs...)
}

// describe formats the key and its history, one operation per line: call and return time in
// seconds, node and request.
func (key *record) describe() string {
	var b strings.Builder
	b.WriteString(key.Key.String())
	if key.Kind == Instance {
		fmt.Fprintf(&b, " (%s %s)", key.Service(), key.IP())
	}
	for _, o := range slices.SortedFunc(slices.Values(key.ops), func(a, b op) int { return cmp.Compare(a.call.order, b.call.order) }) {
		fmt.Fprintf(&b, "\n  %v", o)
	}
	return b.String()
}
