package settings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// reader reads properties and collects their errors and warnings.
type reader struct {
	p        *Properties
	home     string
	errs     []error
	warnings []string
}

// fields reads the settings whose declaration names a field of c.
func (r *reader) fields(c *Config) {
	for _, k := range keysOf(c) {
		if k.field == nil {
			continue
		}
		text := r.string(k.Name)
		if text == "" {
			continue
		}
		if err := k.field(text); err != nil {
			r.problem(k.Name, err.Error())
		}
	}
}

// read returns the value of a setting, or its declared default if it is unset or invalid.
func read[T any](r *reader, key string, parse parser[T]) T {
	return readOr(r, key, parse, defaultOf(key, parse))
}

// readOr is like [read], for a default that depends on other settings or a key that is not declared.
func readOr[T any](r *reader, key string, parse parser[T], def T) T {
	text, err := r.p.value(key)
	r.addError(err)
	if text == "" {
		return def
	}
	value, err := parse(text)
	if err != nil {
		r.problem(key, err.Error())
		return def
	}
	return value
}

func (r *reader) string(key string) string        { return read(r, key, verbatim) }
func (r *reader) stringOr(key, def string) string { return readOr(r, key, verbatim, def) }

func (r *reader) bool(key string) bool             { return read(r, key, boolean) }
func (r *reader) boolOr(key string, def bool) bool { return readOr(r, key, boolean, def) }

// list reads comma-separated values.
func (r *reader) list(key string) []string {
	return strings.Fields(strings.ReplaceAll(r.string(key), ",", " "))
}

// isSet reports whether a property has a non-empty value.
func (r *reader) isSet(key string) bool {
	v, _, ok := r.p.Lookup(key)
	return ok && v != ""
}

// firstSet returns the first of the keys that is set, or else the first.
func (r *reader) firstSet(keys ...string) string {
	return keys[max(0, slices.IndexFunc(keys, r.isSet))]
}

func (r *reader) addError(err error) {
	if err != nil {
		r.errs = append(r.errs, err)
	}
}

// problem records that the value of key is invalid.
func (r *reader) problem(key, text string) { r.addError(r.p.invalid(key, text)) }

// warn records a warning about key. It does not show the value, which may be secret.
func (r *reader) warn(key, text string) {
	_, source, _ := r.p.Lookup(key)
	r.warnings = append(r.warnings, fmt.Sprintf("%s %s (%s)", cmp.Or(r.p.renamed[key], key), text, cmp.Or(source, r.p.fileName)))
}
