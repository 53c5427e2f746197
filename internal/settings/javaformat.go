package settings

import (
	"errors"
	"strconv"
	"strings"
	"unicode/utf16"

	"nactor/internal/sys/textfile"
)

const javaBlanks = " \t\f"

// parseProperties parses the format of java.util.Properties, without expanding references. Unlike
// Java, it trims unescaped trailing white space from values, which is never intended.
//
// magiconair/properties would misread files that Java reads: it rejects a line of "=====" and a
// backslash at the end of the file, and loses the characters that take two \u escapes.
func parseProperties(text string) (map[string]string, error) {
	m := map[string]string{}
	text = textfile.NormalizeNewlines(text)
	for text != "" {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		line = strings.TrimLeft(line, javaBlanks)
		if line == "" || line == `\` || line[0] == '#' || line[0] == '!' {
			continue
		}
		for continues(line) {
			var next string
			next, text, _ = strings.Cut(text, "\n")
			line = line[:len(line)-1] + strings.TrimLeft(next, javaBlanks)
		}
		end := keyEnd(line)
		value := strings.TrimLeft(line[end:], javaBlanks)
		if value != "" && (value[0] == '=' || value[0] == ':') {
			value = strings.TrimLeft(value[1:], javaBlanks)
		}
		key, err := unescape(line[:end])
		if err == nil {
			m[key], err = unescape(trimBlanks(value))
		}
		if err != nil {
			return nil, errors.New(strconv.Quote(line[:end]) + " " + err.Error())
		}
	}
	return m, nil
}

// continues reports whether a line continues on the next one, that is, ends in an unescaped
// backslash.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// trimBlanks removes trailing white space from a value, but keeps an escaped character.
func trimBlanks(value string) string {
	trimmed := strings.TrimRight(value, javaBlanks)
	if trimmed != value && continues(trimmed) {
		trimmed = value[:len(trimmed)+1]
	}
	return trimmed
}

// keyEnd returns the index of the first separator that is not escaped.
func keyEnd(line string) int {
	for i := 0; i < len(line); i++ {
		switch {
		case line[i] == '\\':
			i++
		case strings.IndexByte("=:"+javaBlanks, line[i]) >= 0:
			return i
		}
	}
	return len(line)
}

func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var out strings.Builder
	for {
		before, after, found := strings.Cut(s, `\`)
		out.WriteString(before)
		if !found || after == "" {
			return out.String(), nil
		}
		s = after[1:]
		switch c := after[0]; c {
		case 't':
			out.WriteByte('\t')
		case 'n':
			out.WriteByte('\n')
		case 'r':
			out.WriteByte('\r')
		case 'f':
			out.WriteByte('\f')
		case 'u':
			unit, err := codeUnit(s)
			if err != nil {
				return "", err
			}
			s = s[4:]
			if utf16.IsSurrogate(unit) && strings.HasPrefix(s, `\u`) { // the second half of a surrogate pair
				if second, err := codeUnit(s[2:]); err == nil && utf16.DecodeRune(unit, second) != '\uFFFD' {
					unit, s = utf16.DecodeRune(unit, second), s[6:]
				}
			}
			out.WriteRune(unit)
		default:
			out.WriteByte(c) // the rest of a multi-byte character is copied next
		}
	}
}

// codeUnit parses the four hex digits after \u.
func codeUnit(s string) (rune, error) {
	if len(s) >= 4 {
		if n, err := strconv.ParseUint(s[:4], 16, 16); err == nil {
			return rune(n), nil
		}
	}
	return 0, errors.New(`has a \u without its four digits: write a literal backslash as \\`)
}
