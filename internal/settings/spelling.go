package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// similar returns the known key that differs from key only in case and punctuation, or "".
func similar(key string) string {
	for _, k := range keys {
		if normalizeKey(k.Name) == normalizeKey(key) {
			return k.Name
		}
	}
	return ""
}

// relaxed returns a key as Spring's relaxed binding compares it: without case, - and _.
func relaxed(key string) string { return strings.ToLower(withoutDashes.Replace(key)) }

var withoutDashes = strings.NewReplacer("-", "", "_", "")

// isRelaxedKey reports whether key is read as a known key, though it is spelled differently.
func isRelaxedKey(key string) bool {
	key = withoutIndex(key)
	return guardOf(key) != nil && slices.ContainsFunc(keys, func(k Key) bool { return relaxed(k.Name) == relaxed(key) })
}

func withoutIndex(key string) string {
	name, _, _ := strings.Cut(key, "[")
	return name
}

// findKey returns the value of key in a layer. A guarded key may be in any spelling that Spring
// accepts, and a list may be written as key[0], key[1], …
func findKey(layer map[string]string, key string) (value string, ok bool) {
	value, ok = layer[key]
	if value != "" || len(layer) == 0 || guardOf(key) == nil {
		return value, ok
	}
	var items []string
	for _, name := range slices.Sorted(maps.Keys(layer)) {
		switch {
		case relaxed(withoutIndex(name)) != relaxed(key):
		case name != withoutIndex(name):
			items = append(items, layer[name])
		case layer[name] != "":
			return layer[name], true
		default:
			ok = true
		}
	}
	return strings.Join(items, ","), ok || len(items) > 0
}

// normalizeKey lowercases a key and removes its punctuation.
func normalizeKey(name string) string {
	return strings.ReplaceAll(relaxed(name), ".", "")
}

// mistyped returns the known key within an edit distance of 2 from key, or "". None of the Nacos
// settings that this server does not support is that close to a known key.
func mistyped(key string) string {
	if len(key) < 8 {
		return ""
	}
	key = normalizeKey(key)
	best, bestDistance := "", 3
	for _, k := range keys {
		if n := levenshtein.ComputeDistance(key, normalizeKey(k.Name)); n < bestDistance {
			best, bestDistance = k.Name, n
		}
	}
	return best
}

// Ignored returns the settings in conf/application.properties that have no effect and cause no
// warning. Most are Nacos settings.
func (p *Properties) Ignored() (names []string) {
	for key, value := range p.file {
		if g := guardOf(key); g != nil && g.same != "*" {
			continue // honored, or named in a warning
		}
		honored := isKnownKey(key) || isIndexedDBKey(key)
		hasWarning := similar(key) != "" || mistyped(key) != "" || strings.HasPrefix(key, "nactor.")
		if value != "" && !honored && !hasWarning {
			names = append(names, key)
		}
	}
	slices.Sort(names)
	return names
}

// isIndexedDBKey reports whether key has a database index, such as db.url.1.
func isIndexedDBKey(key string) bool {
	name := strings.TrimRight(key, "0123456789")
	return name != key && slices.Contains([]string{keyDBURL + ".", keyDBUser + ".", keyDBPassword + "."}, name)
}
