package naming

import (
	"strings"
	"unicode/utf8"
)

// plainObject reads the metadata of nearly all registrations: a JSON object of strings without
// escapes. encoding/json would take a tenth of a registration's time for it. false: it is
// something else, or broken. The pairs share the memory of s.
func plainObject(s string) ([]Pair, bool) {
	rest, ok := After(s, '{')
	if !ok || !utf8.ValidString(s) {
		return nil, false
	}
	pairs := make([]Pair, 0, strings.Count(rest, `"`)/4)
	for {
		var p Pair
		if p.Key, rest, ok = PlainString(rest); !ok {
			return nil, false
		}
		if rest, ok = After(rest, ':'); !ok {
			return nil, false
		}
		if p.Value, rest, ok = PlainString(rest); !ok {
			return nil, false
		}
		pairs = append(pairs, p)
		if next, more := After(rest, ','); more {
			rest = next
			continue
		}
		rest, ok = After(rest, '}')
		return pairs, ok && SkipBlanks(rest) == ""
	}
}

// text is how the readers below take JSON.
type text interface{ string | []byte }

// PlainString reads a JSON string that stands for itself, and returns what follows it.
func PlainString[T text](s T) (value, rest T, ok bool) {
	if s, ok = After(s, '"'); !ok {
		return value, rest, false
	}
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"':
			return s[:i], s[i+1:], true
		case c == '\\' || c < ' ':
			return value, rest, false
		}
	}
	return value, rest, false
}

// After returns what follows a sign that comes next but for blanks.
func After[T text](s T, sign byte) (rest T, ok bool) {
	if s = SkipBlanks(s); len(s) == 0 || s[0] != sign {
		return rest, false
	}
	return s[1:], true
}

// SkipBlanks returns s from the first sign on that is none of JSON's blanks.
func SkipBlanks[T text](s T) T {
	for len(s) > 0 && (s[0] == ' ' || s[0] == '\t' || s[0] == '\n' || s[0] == '\r') {
		s = s[1:]
	}
	return s
}
