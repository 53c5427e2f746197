// Package syntax tells whether the text of a configuration can be read as what it is said to be.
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

// Fault is why a text cannot be read, and where.
type Fault struct {
	Line   int // from 1; 0: not known
	Reason string
}

// maxDepth bounds how deep a text may be nested: some parsers recurse.
const maxDepth = 1000

// Check returns the first fault of a text of a type that Nacos knows, nil if there is none. All is right in types without a
// syntax.
func Check(kind, text string) *Fault {
	text = strings.TrimPrefix(text, "\ufeff")
	check := map[string]func(string) *Fault{"yaml": checkYAML, "json": checkJSON, "xml": checkXML, "properties": checkProperties, "toml": checkTOML}[kind]
	if check == nil {
		return nil
	}
	return check(text)
}

// Format returns a text with the usual line breaks and indents, and false if that cannot be had: only JSON means the
// same however it is laid out.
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

// numbered is how parsers begin an error with its line.
var numbered = regexp.MustCompile(`(?i)^(?:yaml: |properties: )?line (\d+): (.*)`)

func faultOf(err error) *Fault {
	if m := numbered.FindStringSubmatch(err.Error()); m != nil {
		line, _ := strconv.Atoi(m[1])
		return &Fault{line, m[2]}
	}
	return &Fault{0, strings.TrimPrefix(err.Error(), "yaml: ")}
}

func checkYAML(text string) *Fault {
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node // aliases stay what they are: they could stand for any amount of text
		switch err := d.Decode(&document); {
		case err == io.EOF:
			return nil
		case err != nil:
			return placed(faultOf(err), text)
		}
		if f := repeated(&document); f != nil {
			return f
		}
	}
}

// indentedByTab is the beginning of a line with a tab where only blanks may be.
var indentedByTab = regexp.MustCompile(`(?m)^ *\t`)

// placed mends the line of a fault, where the parser names the one before, or none for the first.
func placed(f *Fault, text string) *Fault {
	f.Line = max(f.Line, 1)
	if at := indentedByTab.FindStringIndex(text); at != nil && strings.Contains(f.Reason, "tab character") {
		f.Line = lineAt(text, at[0])
	}
	return f
}

// repeated finds a key that stands twice in one mapping, which the parser of Java refuses.
func repeated(n *yaml.Node) *Fault {
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode && child.Value != "<<" {
			if lines[child.Value] > 0 {
				return &Fault{child.Line, fmt.Sprintf("the key %s stands in line %d already", child.Value, lines[child.Value])}
			}
			lines[child.Value] = child.Line
		}
		if f := repeated(child); f != nil {
			return f
		}
	}
	return nil
}

func checkJSON(text string) *Fault {
	var any json.RawMessage
	err := json.Unmarshal([]byte(text), &any)
	var bad *json.SyntaxError
	if errors.As(err, &bad) {
		return &Fault{lineAt(text, int(bad.Offset)-1), bad.Error()}
	}
	return nil
}

// lineAt returns the line of a byte.
func lineAt(text string, at int) int {
	return 1 + strings.Count(text[:min(max(at, 0), len(text))], "\n")
}

func checkXML(text string) *Fault {
	d := xml.NewDecoder(strings.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // the text is UTF-8, whatever it says
	d.Strict = !strings.Contains(text, "<!ENTITY")                                     // such names are not known here
	elements, depth := 0, 0
	for {
		token, err := d.Token()
		var bad *xml.SyntaxError
		switch {
		case err == io.EOF && elements == 0:
			return &Fault{1, "there is no element"}
		case err == io.EOF:
			return nil
		case errors.As(err, &bad):
			return &Fault{bad.Line, bad.Msg}
		case err != nil:
			return faultOf(err)
		}
		switch token.(type) {
		case xml.StartElement:
			if elements++; depth == 0 && elements > 1 {
				line, _ := d.InputPos()
				return &Fault{line, "a second element stands beside the first one, which has to hold all others"}
			}
			depth++
		case xml.EndElement:
			depth--
		}
	}
}

func checkProperties(text string) *Fault {
	l := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true} // applications fill in ${…}
	if _, err := l.LoadBytes([]byte(text)); err != nil {
		return faultOf(err)
	}
	return nil
}

func checkTOML(text string) *Fault {
	depth := 0
	for _, c := range []byte(text) {
		switch c {
		case '[', '{':
			depth++
		case ']', '}':
			depth = max(0, depth-1) // they may also stand in comments
		}
		if depth > maxDepth {
			return &Fault{0, fmt.Sprintf("it is nested more than %d deep", maxDepth)}
		}
	}
	var all map[string]any
	_, err := toml.Decode(text, &all)
	var bad toml.ParseError
	if errors.As(err, &bad) {
		return &Fault{bad.Position.Line, bad.Message}
	}
	if err != nil {
		return faultOf(err)
	}
	return nil
}
