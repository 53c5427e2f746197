package http

import "nactor/internal/naming"

// plainBeat reads the JSON of a beat as nearly all clients write it: without escapes, every member of its
// own type, metadata of strings. Metadata is read when it is needed. False: it is something else, or broken.
func plainBeat(b []byte) (beatInfo, bool) {
	var no beatInfo
	if len(b) > maxBeat || checkText("beat", b) != nil {
		return no, false
	}
	out := beatInfo{given: true, weight: 1, ephemeral: true}
	rest, ok := naming.After(b, '{')
	for ok {
		var name, text []byte
		if name, rest, ok = naming.PlainString(rest); !ok {
			return no, false
		}
		if rest, ok = naming.After(rest, ':'); !ok {
			return no, false
		}
		rest = naming.SkipBlanks(rest)
		kind, number, none := byte(0), 0, false
		if len(rest) > 0 {
			kind = rest[0]
		}
		switch {
		case kind == '"':
			text, rest, ok = naming.PlainString(rest)
		case kind == '{':
			rest, none, ok = skipStrings(rest)
		case kind >= '1' && kind <= '9':
			number, rest = plainNumber(rest)
			kind = '1'
		case kind == 't' && len(rest) > 4 && string(rest[:4]) == "true":
			rest = rest[4:]
		case kind == 'f' && len(rest) > 5 && string(rest[:5]) == "false":
			rest = rest[5:]
		default:
			return no, false
		}
		switch string(name) {
		case "ip":
			out.ip, ok = text, ok && kind == '"'
		case "cluster":
			out.cluster, ok = text, ok && kind == '"'
		case "port":
			out.port, ok = number, ok && kind == '1'
		case "weight":
			out.weight, ok = float64(number), ok && kind == '1'
		case "ephemeral":
			out.ephemeral, ok = kind == 't', ok && (kind == 't' || kind == 'f')
		case "metadata":
			if out.plain, ok = nil, ok && kind == '{'; !none {
				out.plain = b
			}
		}
		if !ok {
			return no, false
		}
		if next, more := naming.After(rest, ','); more {
			rest = next
			continue
		}
		rest, ok = naming.After(rest, '}')
		return out, ok && len(naming.SkipBlanks(rest)) == 0
	}
	return no, false
}

// plainNumber reads a whole number, also written as 1.0. What follows one of another form is no JSON.
func plainNumber(b []byte) (n int, rest []byte) {
	i := 0
	for ; i < len(b) && i < 9 && b[i] >= '0' && b[i] <= '9'; i++ {
		n = n*10 + int(b[i]-'0')
	}
	if b = b[i:]; len(b) > 2 && b[0] == '.' && b[1] == '0' {
		b = b[2:]
	}
	return n, b
}

// skipStrings passes over an object of plain strings. none: it is empty.
func skipStrings(b []byte) (rest []byte, none, ok bool) {
	rest, _ = naming.After(b, '{')
	if after, empty := naming.After(rest, '}'); empty {
		return after, true, true
	}
	for more := true; more; {
		if _, rest, ok = naming.PlainString(rest); !ok {
			return nil, false, false
		}
		if rest, ok = naming.After(rest, ':'); !ok {
			return nil, false, false
		}
		if _, rest, ok = naming.PlainString(rest); !ok {
			return nil, false, false
		}
		var next []byte
		if next, more = naming.After(rest, ','); more {
			rest = next
		}
	}
	rest, ok = naming.After(rest, '}')
	return rest, false, ok
}
