// Package syntax validates config content against its declared type.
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
	"github.com/magiconair/properties"
	"go.yaml.in/yaml/v3"
)

// Problem is a syntax error and its position.
type Problem struct {
	Line   int // 1-based; 0 if unknown
	Reason string
}

// maxDepth limits nesting, because some parsers recurse.
const maxDepth = 1000

// Check returns the first syntax error in text, or nil if there is none. kind is a Nacos config
// type; types without a syntax always pass.
func Check(kind, text string) *Problem {
	text = strings.TrimPrefix(text, "\ufeff")
	check := map[string]func(string) *Problem{"yaml": checkYAML, "json": checkJSON, "xml": checkXML, "properties": checkProperties, "toml": checkTOML}[kind]
	if check == nil {
		return nil
	}
	return check(text)
}

// Format pretty-prints text. It returns false if text is invalid or not JSON, the only type whose
// meaning does not depend on its layout.
func Format(kind, text string) (string, bool) {
	if kind != "json" {
		return text, false
	}
	var out bytes.Buffer
	if err := json.Indent(&out, []byte(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))), "", "  "); err != nil {
		return text, false
	}
	return out.String() + "\n", true
}

// linePrefix matches the line number at the start of a parser's error.
var linePrefix = regexp.MustCompile(`(?i)^(?:yaml: |properties: )?line (\d+): (.*)`)

func problemOf(err error) *Problem {
	if m := linePrefix.FindStringSubmatch(err.Error()); m != nil {
		line, _ := strconv.Atoi(m[1])
		return &Problem{line, m[2]}
	}
	return &Problem{0, strings.TrimPrefix(err.Error(), "yaml: ")}
}

func checkYAML(text string) *Problem {
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node // a Node does not expand aliases, which could be of any size
		switch err := d.Decode(&document); {
		case err == io.EOF:
			return nil
		case err != nil:
			return fixLine(problemOf(err), text)
		}
		if f := duplicateKey(&document); f != nil {
			return f
		}
	}
}

// indentedByTab matches indentation that contains a tab, which YAML forbids.
var indentedByTab = regexp.MustCompile(`(?m)^ *\t`)

// fixLine corrects the line number where the parser reports the previous line, or none for the
// first line.
func fixLine(f *Problem, text string) *Problem {
	f.Line = max(f.Line, 1)
	if at := indentedByTab.FindStringIndex(text); at != nil && strings.Contains(f.Reason, "tab character") {
		f.Line = lineAt(text, at[0])
	}
	return f
}

// duplicateKey finds a key that occurs twice in one mapping, which Java's parser rejects.
func duplicateKey(n *yaml.Node) *Problem {
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode && child.Value != "<<" {
			if lines[child.Value] > 0 {
				return &Problem{child.Line, fmt.Sprintf("duplicate key %s, first defined at line %d", child.Value, lines[child.Value])}
			}
			lines[child.Value] = child.Line
		}
		if f := duplicateKey(child); f != nil {
			return f
		}
	}
	return nil
}

func checkJSON(text string) *Problem {
	var raw json.RawMessage
	err := json.Unmarshal([]byte(text), &raw)
	var bad *json.SyntaxError
	if errors.As(err, &bad) {
		return &Problem{lineAt(text, int(bad.Offset)-1), bad.Error()}
	}
	return nil
}

// lineAt returns the line number of a byte offset.
func lineAt(text string, at int) int {
	return 1 + strings.Count(text[:min(max(at, 0), len(text))], "\n")
}

func checkXML(text string) *Problem {
	d := xml.NewDecoder(strings.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // always UTF-8, whatever it declares
	d.Strict = !strings.Contains(text, "<!ENTITY")                                     // the decoder does not know custom entities
	elements, depth := 0, 0
	for {
		token, err := d.Token()
		var bad *xml.SyntaxError
		switch {
		case err == io.EOF && elements == 0:
			return &Problem{1, "no root element"}
		case err == io.EOF:
			return nil
		case errors.As(err, &bad):
			return &Problem{bad.Line, bad.Msg}
		case err != nil:
			return problemOf(err)
		}
		switch token.(type) {
		case xml.StartElement:
			if elements++; depth == 0 && elements > 1 {
				line, _ := d.InputPos()
				return &Problem{line, "more than one root element"}
			}
			depth++
		case xml.EndElement:
			depth--
		}
	}
}

func checkProperties(text string) *Problem {
	l := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true} // applications expand ${…} themselves
	if _, err := l.LoadBytes([]byte(text)); err != nil {
		return problemOf(err)
	}
	return nil
}

func checkTOML(text string) *Problem {
	depth := 0
	for _, c := range []byte(text) {
		switch c {
		case '[', '{':
			depth++
		case ']', '}':
			depth = max(0, depth-1) // brackets in comments may be unbalanced
		}
		if depth > maxDepth {
			return &Problem{0, fmt.Sprintf("nested more than %d levels deep", maxDepth)}
		}
	}
	var all map[string]any
	_, err := toml.Decode(text, &all)
	var bad toml.ParseError
	if errors.As(err, &bad) {
		return &Problem{bad.Position.Line, bad.Message}
	}
	if err != nil {
		return problemOf(err)
	}
	return nil
}
