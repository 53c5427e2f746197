package javahome

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/configs"
)

// TraceFile gets a line for each write of a config, after Java has stored it and before it responds.
const TraceFile = "config-trace.log"

// Its columns.
const (
	traceDataID = 2
	traceGroup  = 3
	traceTenant = 4
	traceMillis = 6
	traceType   = 8
	traceEvent  = 9
)

// Trace is the trace log from some position on.
type Trace struct{ LogTail }

// TraceEnd returns the trace of the writes from now on.
func TraceEnd(path string) Trace { return Trace{LogEnd(path)} }

// Written returns the configs that were published or deleted.
func (t Trace) Written() (keys []configs.Key) {
	for w := range t.writes {
		keys = append(keys, w.key)
	}
	slices.SortFunc(keys, configs.Key.Compare)
	return slices.Compact(keys)
}

type tracedWrite struct {
	key     configs.Key
	millis  int64
	deleted bool
}

func (t Trace) writes(yield func(tracedWrite) bool) {
	for line := range t.lines {
		columns := strings.Split(line, "|")
		if len(columns) <= traceEvent || columns[traceType] != "persist" {
			continue
		}
		if columns[traceTenant] == "null" {
			columns[traceTenant] = ""
		}
		key := configs.NewKey(columns[traceTenant], columns[traceGroup], columns[traceDataID])
		millis, err := strconv.ParseInt(columns[traceMillis], 10, 64)
		if err == nil && !yield(tracedWrite{key, millis, columns[traceEvent] == "remove"}) {
			return
		}
	}
}

// EarlyDeletions returns when a Java node that has started empty was asked to delete configs that it did
// not have yet, and has now. It acknowledges such a request, and records it only in its trace log.
// Without a time of the start, there are none.
func EarlyDeletions(trace string, started time.Time) map[configs.Key]time.Time {
	if started.IsZero() {
		return nil
	}
	deletions := map[configs.Key]time.Time{}
	exists := map[configs.Key]bool{}
	for w := range (Trace{LogTail{path: trace}}).writes {
		if w.millis < started.UnixMilli() {
			continue
		}
		if _, seen := exists[w.key]; !seen && w.deleted {
			deletions[w.key] = time.UnixMilli(w.millis)
		}
		exists[w.key] = !w.deleted
	}
	maps.DeleteFunc(deletions, func(k configs.Key, _ time.Time) bool { return !exists[k] })
	return deletions
}
