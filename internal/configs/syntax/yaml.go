package syntax

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// checkYAML accepts what SnakeYAML accepts, which applications use. Where Go's parser is stricter,
// the content is checked again without that construct.
func checkYAML(text string) *Problem {
	strict := parseYAML(text)
	if strict == nil {
		return nil
	}
	if lenient := parseYAML(withoutSnakeYAMLFeatures(text)); lenient == nil || lenient.Line > strict.Line {
		return lenient
	}
	return strict
}

var (
	directive     = regexp.MustCompile(`(?m)^%[\w-]+`)
	surrogate     = regexp.MustCompile(`\\u[dD]([89a-fA-F])`)
	tabAtBlockTop = regexp.MustCompile(`([|>][-+]? *(?:#.*)?\r?\n(?: *\r?\n)* +)\t`)
	anchorOrAlias = regexp.MustCompile(`(?:^|[\s\[{,])[&*][^\s:,\[\]{}/.*&"'\\]+`)
	notInAnchor   = regexp.MustCompile(`[^\w\s\[{,&*-]`)
)

// withoutSnakeYAMLFeatures replaces what only SnakeYAML supports with equivalents, line for line:
// other directives than %YAML 1.1, escaped surrogates, a tab as the first character of a block
// scalar, and anchors with any characters.
func withoutSnakeYAMLFeatures(text string) string {
	n := 0
	text = directive.ReplaceAllStringFunc(text, func(name string) string {
		if n++; name == "%TAG" {
			return name
		}
		return fmt.Sprintf("%%TAG !unused%d! x #", n)
	})
	text = surrogate.ReplaceAllString(text, `\ue$1`)
	text = tabAtBlockTop.ReplaceAllString(text, "${1}x")
	return anchorOrAlias.ReplaceAllStringFunc(text, func(name string) string { return notInAnchor.ReplaceAllString(name, "_") })
}

func parseYAML(text string) *Problem {
	for d := NewYAMLDecoder(text, maxExpansion(text)); ; {
		document, err := d.parse()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return fixLine(problemOf(err), text)
		}
		if f := duplicateKey(document); f != nil {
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

// duplicateKey finds a key that occurs twice in one mapping, which Spring rejects.
func duplicateKey(n *yaml.Node) *Problem {
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode && child.Value != "<<" {
			key := child.ShortTag() + child.Value // 1 and "1" differ
			if lines[key] > 0 {
				return &Problem{Line: child.Line, Reason: fmt.Sprintf("duplicate key %s, first defined at line %d", child.Value, lines[key])}
			}
			lines[key] = child.Line
		}
		if f := duplicateKey(child); f != nil {
			return f
		}
	}
	return nil
}
