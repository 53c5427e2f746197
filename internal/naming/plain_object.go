package naming

import "unicode/utf8"

// plainObject is the fast path for the metadata of nearly all registrations: a JSON object of
// strings without escapes. With jsontext.Decoder, a registration with a few keys would take up to 2%
// more CPU time, and one with the 20 keys of a Dubbo provider about 4% more. plainObject returns false
// for any other input, valid or not. It appends to pairs; what it appends shares memory with s.
func plainObject(pairs []Pair, s string) ([]Pair, bool) {
	rest, ok := consumeByte(s, '{')
	if !ok || !utf8.ValidString(s) {
		return nil, false
	}
	for {
		key, afterKey, hasKey := plainString(rest)
		afterColon, hasColon := consumeByte(afterKey, ':')
		value, afterValue, hasValue := plainString(afterColon)
		if !hasKey || !hasColon || !hasValue {
			return nil, false
		}
		pairs = append(pairs, Pair{key, value})
		if next, more := consumeByte(afterValue, ','); more {
			rest = next
			continue
		}
		rest, ok = consumeByte(afterValue, '}')
		return pairs, ok && skipSpace(rest) == ""
	}
}

// plainString scans a JSON string without escapes, and returns its value and the remaining input.
func plainString(s string) (value, rest string, ok bool) {
	s, ok = consumeByte(s, '"')
	if !ok {
		return "", "", false
	}
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"':
			return s[:i], s[i+1:], true
		case c == '\\' || c < ' ':
			return "", "", false
		}
	}
	return "", "", false
}

// consumeByte skips white space and the byte want, and returns the remaining input. It returns
// false if another byte comes next.
func consumeByte(s string, want byte) (rest string, ok bool) {
	s = skipSpace(s)
	if len(s) == 0 || s[0] != want {
		return "", false
	}
	return s[1:], true
}

// skipSpace returns s without leading JSON white space.
func skipSpace(s string) string {
	for len(s) > 0 && (s[0] == ' ' || s[0] == '\t' || s[0] == '\n' || s[0] == '\r') {
		s = s[1:]
	}
	return s
}
