package settings

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf16"
)

// The comments that make the changes to a file reversible.
const (
	addedMark    = "#nactor:added "    // with a key and its source, before the entry
	disabledMark = "#nactor:disabled " // in front of each line of an entry
)

// ApplyChanges returns a properties file with the changes. The new entries come first, so that any
// entry that an operator adds later overrides them. All other bytes are kept.
func ApplyChanges(text string, changes []Change) string {
	replaced := func(key string) bool {
		return slices.ContainsFunc(changes, func(c Change) bool { return c.replaces(key) })
	}
	var out strings.Builder
	for _, c := range changes {
		for _, name := range slices.Sorted(maps.Keys(c.Values)) {
			fmt.Fprintf(&out, "%s%s from %s\n%[2]s=%[4]s\n", addedMark, name, escape(c.Source), escape(c.Values[name]))
		}
	}
	for _, entry := range withoutAdded(text, replaced) {
		if replaced(entryKey(entry)) {
			entry = physicalLine.ReplaceAllString(entry, disabledMark+"$0")
		}
		out.WriteString(entry)
	}
	return out.String()
}

// RevertChanges undoes [ApplyChanges], and keeps later edits of other entries.
func RevertChanges(text string) string {
	var out strings.Builder
	for _, entry := range withoutAdded(text, func(string) bool { return true }) {
		out.WriteString(strings.TrimPrefix(entry, disabledMark))
	}
	return out.String()
}

// withoutAdded returns the entries of a file, except for the added ones whose keys match.
func withoutAdded(text string, match func(key string) bool) (kept []string) {
	added := "" // the key in the preceding mark
	for _, entry := range splitEntries(text) {
		mark, isMark := strings.CutPrefix(entry, addedMark)
		key, _, _ := strings.Cut(mark, " ")
		switch {
		case isMark && match(key):
			added = key
		case added != "" && entryKey(entry) == added:
			added = ""
		default:
			kept = append(kept, entry)
		}
	}
	return kept
}

var physicalLine = regexp.MustCompile(`[^\r\n]*(?:\r\n|\r|\n)|[^\r\n]+`)

// splitEntries splits a file into comments, blank lines, and entries with their continuation lines.
func splitEntries(text string) (entries []string) {
	continued := false
	for _, line := range physicalLine.FindAllString(text, -1) {
		isComment := !continued && strings.IndexAny(strings.TrimLeft(line, javaBlanks), "#!") == 0
		if continued {
			entries[len(entries)-1] += line
		} else {
			entries = append(entries, line)
		}
		continued = !isComment && continues(strings.TrimRight(line, "\r\n"))
	}
	return entries
}

// entryKey returns the key of an entry, or "" if it has none.
func entryKey(entry string) string {
	values, _ := parseProperties(entry)
	for key := range values {
		return key
	}
	return ""
}

// escape returns a value in ASCII, which is the same in each encoding that a file may have.
func escape(value string) string {
	var out strings.Builder
	for _, unit := range utf16.Encode([]rune(value)) {
		switch {
		case unit == '\\':
			out.WriteString(`\\`)
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&out, `\u%04x`, unit)
		default:
			out.WriteByte(byte(unit))
		}
	}
	return out.String()
}
