package http

import "nactor/internal/naming"

// parsePlainBeat is the fast path for heartbeat JSON as nearly all clients write it: no escapes, no
// type coercion, and only strings in the metadata, which is parsed later if needed. It returns
// false for anything else, including invalid JSON.
func parsePlainBeat(b []byte) (beatInfo, bool) {
	var zero beatInfo
	if checkUTF8("beat", b) != nil {
		return zero, false
	}
	out := beatInfo{present: true, weight: 1, ephemeral: true}
	rest, ok := naming.ConsumeByte(b, '{')
	for ok {
		var name, text []byte
		if name, rest, ok = naming.PlainString(rest); !ok {
			return zero, false
		}
		if rest, ok = naming.ConsumeByte(rest, ':'); !ok {
			return zero, false
		}
		rest = naming.SkipSpace(rest)
		kind, number, empty := byte(0), 0, false
		if len(rest) > 0 {
			kind = rest[0]
		}
		switch {
		case kind == '"':
			text, rest, ok = naming.PlainString(rest)
		case kind == '{':
			rest, empty, ok = skipStrings(rest)
		case kind >= '1' && kind <= '9':
			number, rest = plainNumber(rest)
			kind = '1'
		case kind == 't' && len(rest) > 4 && string(rest[:4]) == "true":
			rest = rest[4:]
		case kind == 'f' && len(rest) > 5 && string(rest[:5]) == "false":
			rest = rest[5:]
		default:
			return zero, false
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
			if out.unparsed, ok = nil, ok && kind == '{'; !empty {
				out.unparsed = b
			}
		}
		if !ok {
			return zero, false
		}
		if next, more := naming.ConsumeByte(rest, ','); more {
			rest = next
			continue
		}
		rest, ok = naming.ConsumeByte(rest, '}')
		return out, ok && len(naming.SkipSpace(rest)) == 0
	}
	return zero, false
}

// plainNumber parses an integer, which may be written as 1.0. For a number in any other form, rest
// is not valid JSON, so the caller falls back to the full parser.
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

// skipStrings skips an object whose values are all unescaped strings.
func skipStrings(b []byte) (rest []byte, empty, ok bool) {
	rest, _ = naming.ConsumeByte(b, '{')
	if after, isEmpty := naming.ConsumeByte(rest, '}'); isEmpty {
		return after, true, true
	}
	for more := true; more; {
		if _, rest, ok = naming.PlainString(rest); !ok {
			return nil, false, false
		}
		if rest, ok = naming.ConsumeByte(rest, ':'); !ok {
			return nil, false, false
		}
		if _, rest, ok = naming.PlainString(rest); !ok {
			return nil, false, false
		}
		var next []byte
		if next, more = naming.ConsumeByte(rest, ','); more {
			rest = next
		}
	}
	rest, ok = naming.ConsumeByte(rest, '}')
	return rest, false, ok
}
