// Package syntax finds broken text in config content. It accepts what applications accept.
package syntax

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"

	"nactor/internal/errdefs"
)

// Problem is a syntax error and its position.
type Problem struct {
	Kind   string // the type that the content was checked as
	Line   int    // 1-based; 0 if unknown
	Reason string
}

func (p *Problem) Error() string {
	if p.Line == 0 {
		return fmt.Sprintf("invalid %s: %s", p.Kind, p.Reason)
	}
	return fmt.Sprintf("invalid %s at line %d: %s", p.Kind, p.Line, p.Reason)
}

// maxDepth limits nesting, because some parsers recurse.
const maxDepth = 1000

var parsers = map[string]func(string) *Problem{
	"yaml": checkYAML, "json": checkJSON, "xml": checkXML, "properties": checkProperties, "toml": checkTOML,
}

// KindOf returns the type that a config is checked as: its own or else, since SDKs and curl publish
// everything as text, that of its extension.
func KindOf(dataID, configType string) string {
	for _, name := range []string{strings.ToLower(configType), TypeByName(dataID)} {
		if parsers[name] != nil || name == "html" {
			return name
		}
	}
	return "text"
}

// Check returns the first conflict marker or else the first syntax error in the content of a config,
// or nil if there is none.
func Check(dataID, configType, text string) *Problem {
	kind := KindOf(dataID, configType)
	text = strings.TrimPrefix(text, "\ufeff")
	p := checkConflicts(text)
	if p == nil && parsers[kind] != nil {
		p = parsers[kind](text)
	}
	if p != nil {
		p.Kind, p.Reason = kind, errdefs.Truncate(p.Reason, 256) // it may quote the content
	}
	return p
}

const indent = "  "

// Format pretty-prints text. It returns false if text is invalid, nested too deeply, or not JSON, the
// only type whose meaning does not depend on its layout.
func Format(kind, text string) (string, bool) {
	if kind != "json" || indentation([]byte(text)) > maxExpansion(text) {
		return text, false
	}
	var out bytes.Buffer
	if err := json.Indent(&out, []byte(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))), "", indent); err != nil {
		return text, false
	}
	return out.String() + "\n", true
}

// linePrefix matches the line number at the start of a parser's error.
var linePrefix = regexp.MustCompile(`(?i)^(?:yaml: )?line (\d+): (.*)`)

func problemOf(err error) *Problem {
	if m := linePrefix.FindStringSubmatch(err.Error()); m != nil {
		line, _ := strconv.Atoi(m[1])
		return &Problem{Line: line, Reason: m[2]}
	}
	return &Problem{Reason: strings.TrimPrefix(err.Error(), "yaml: ")}
}

var stringOrComment = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|//[^\r\n]*|/\*(?s:.*?)\*/`)

// withoutComments removes the comments that Spring Cloud Alibaba allows in JSON. Lines keep their numbers.
func withoutComments(text string) string {
	return stringOrComment.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '"' {
			return match
		}
		return " " + strings.Repeat("\n", strings.Count(match, "\n"))
	})
}

func checkJSON(text string) *Problem {
	text = withoutComments(text)
	var raw json.RawMessage
	err := json.Unmarshal([]byte(text), &raw)
	if bad, ok := errors.AsType[*json.SyntaxError](err); ok {
		return &Problem{Line: lineAt(text, int(bad.Offset)-1), Reason: bad.Error()}
	}
	return nil
}

// lineAt returns the line number of a byte offset.
func lineAt(text string, at int) int {
	return 1 + strings.Count(text[:min(max(at, 0), len(text))], "\n")
}

var xml11 = regexp.MustCompile(`^(<\?xml\s+version\s*=\s*["'])1\.1`)

func checkXML(text string) *Problem {
	text = xml11.ReplaceAllString(text, "${1}1.0") // the decoder knows no other version
	d := xml.NewDecoder(strings.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // always UTF-8, whatever it declares
	d.Strict = !strings.Contains(text, "<!ENTITY")                                     // the decoder does not know custom entities
	elements, depth := 0, 0
	for {
		token, err := d.Token()
		var bad *xml.SyntaxError
		switch {
		case err == io.EOF && elements == 0:
			return &Problem{Line: 1, Reason: "no root element"}
		case err == io.EOF:
			return nil
		case errors.As(err, &bad):
			return &Problem{Line: bad.Line, Reason: bad.Msg}
		case err != nil:
			return problemOf(err)
		}
		switch token.(type) {
		case xml.StartElement:
			if elements++; depth == 0 && elements > 1 {
				line, _ := d.InputPos()
				return &Problem{Line: line, Reason: "more than one root element"}
			}
			depth++
		case xml.EndElement:
			depth--
		}
	}
}

// checkProperties finds the only error that java.util.Properties knows: a malformed \u escape.
func checkProperties(text string) *Problem {
	var entry strings.Builder // with its continuation lines
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for i, line := range lines {
		line = strings.TrimLeft(line, " \t\f")
		if entry.Len() == 0 && strings.IndexAny(line, "#!") == 0 {
			continue
		}
		continued := (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
		if continued {
			line = line[:len(line)-1]
		}
		entry.WriteString(line)
		if continued && i < len(lines)-1 {
			continue
		}
		if malformedEscape.MatchString(entry.String()) {
			return &Problem{Line: i + 1, Reason: `invalid unicode escape: \u needs four hex digits; write \\ for a backslash`}
		}
		entry.Reset()
	}
	return nil
}

var malformedEscape = regexp.MustCompile(`^(?:[^\\]|\\[^u]|\\u[[:xdigit:]]{4})*\\u[[:xdigit:]]{0,3}(?:[^[:xdigit:]]|$)`)

func checkTOML(text string) *Problem {
	switch depth, keys := measureTOML(text); {
	case depth > maxDepth:
		return &Problem{Reason: fmt.Sprintf("nested more than %d levels deep", maxDepth)}
	case keys > maxExpansion(text):
		return &Problem{Reason: "its keys are too long to check, together with the names of their tables"}
	}
	var all map[string]any
	_, err := toml.Decode(text, &all)
	if bad, ok := errors.AsType[toml.ParseError](err); ok {
		return &Problem{Line: bad.Position.Line, Reason: bad.Message}
	}
	if err != nil {
		return problemOf(err)
	}
	return nil
}
