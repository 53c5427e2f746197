package naming

import (
	"strings"
	"unicode/utf8"
)

// plainObject is the fast path for the metadata of nearly all registrations: a JSON object of
// strings without escapes. With encoding/json, parsing takes a tenth of a registration's time. It
// returns false for any other input, valid or not. The pairs share memory with s.
func plainObject(s string) ([]Pair, bool) {
	rest, ok := ConsumeByte(s, '{')
	if !ok || !utf8.ValidString(s) {
		return nil, false
	}
	pairs := make([]Pair, 0, strings.Count(rest, `"`)/4)
	for {
		var p Pair
		if p.Key, rest, ok = PlainString(rest); !ok {
			return nil, false
		}
		if rest, ok = ConsumeByte(rest, ':'); !ok {
			return nil, false
		}
		if p.Value, rest, ok = PlainString(rest); !ok {
			return nil, false
		}
		pairs = append(pairs, p)
		if next, more := ConsumeByte(rest, ','); more {
			rest = next
			continue
		}
		rest, ok = ConsumeByte(rest, '}')
		return pairs, ok && SkipSpace(rest) == ""
	}
}

// text is the input type of the scanning functions below.
type text interface{ string | []byte }

// PlainString scans a JSON string without escapes, and returns its value and the remaining input.
func PlainString[T text](s T) (value, rest T, ok bool) {
	if s, ok = ConsumeByte(s, '"'); !ok {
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

// ConsumeByte skips white space and the byte want, and returns the remaining input. It returns
// false if another byte comes next.
func ConsumeByte[T text](s T, want byte) (rest T, ok bool) {
	if s = SkipSpace(s); len(s) == 0 || s[0] != want {
		return rest, false
	}
	return s[1:], true
}

// SkipSpace returns s without leading JSON white space.
func SkipSpace[T text](s T) T {
	for len(s) > 0 && (s[0] == ' ' || s[0] == '\t' || s[0] == '\n' || s[0] == '\r') {
		s = s[1:]
	}
	return s
}
