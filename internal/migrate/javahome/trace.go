package javahome

import (
	"bufio"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"nactor/internal/configs"
)

// The columns of logs/config-trace.log.
const (
	traceDataID = 2
	traceGroup  = 3
	traceTenant = 4
	traceMillis = 6
	traceType   = 8
	traceEvent  = 9
)

// EarlyDeletions returns when the first Java node of a rollback was asked to delete configs that it did
// not have yet, and has now. It acknowledges such a request, and records it only in its trace log.
func EarlyDeletions(home string) map[configs.Key]time.Time {
	started, err := os.Stat(filepath.Join(home, firstNodeMarker))
	if err != nil {
		return nil
	}
	log, err := os.Open(filepath.Join(home, "logs/config-trace.log"))
	if err != nil {
		return nil // the operator may have turned it off
	}
	defer log.Close()
	deletions := map[configs.Key]time.Time{}
	exists := map[configs.Key]bool{}
	for lines := bufio.NewScanner(log); lines.Scan(); {
		columns := strings.Split(lines.Text(), "|")
		if len(columns) <= traceEvent || columns[traceType] != "persist" {
			continue
		}
		millis, err := strconv.ParseInt(columns[traceMillis], 10, 64)
		if err != nil || millis < started.ModTime().UnixMilli() {
			continue
		}
		if columns[traceTenant] == "null" {
			columns[traceTenant] = ""
		}
		key := configs.NewKey(columns[traceTenant], columns[traceGroup], columns[traceDataID])
		_, seen := exists[key]
		exists[key] = columns[traceEvent] != "remove"
		if !seen && !exists[key] {
			deletions[key] = time.UnixMilli(millis)
		}
	}
	maps.DeleteFunc(deletions, func(k configs.Key, _ time.Time) bool { return !exists[k] })
	return deletions
}
