package syntax

import (
	"errors"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"nactor/internal/sys/jsonlimit"
)

// Some constructs make a parser's memory grow with the square of the text, so that kilobytes take
// gigabytes. This file measures them before they are parsed.

// MemoryPerByte is the most memory that [Check] and [Format] take for each byte of content.
const MemoryPerByte = 100

// maxExpansion returns how many bytes the measured constructs of a text may take.
func maxExpansion(text string) int { return 1<<20 + len(text)*MemoryPerByte/5 }

// indentation returns how many bytes pretty-printing adds to a JSON text.
func indentation(text []byte) (size int) {
	depth := 0
	for c := range jsonlimit.Punctuation(text) {
		switch c {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		size += len("\n") + depth*len(indent)
	}
	return size
}

var tomlStringOrComment = regexp.MustCompile(`"""(?s:\\.|[^\\])*?"{3,5}|'''(?s:.*?)'{3,5}|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#[^\r\n]*`)

// measureTOML returns how deeply a text nests, and the total size of its keys: the parser keeps each
// with its whole path, also those that a dotted key only implies.
func measureTOML(text string) (depth, keys int) {
	const partSize = 16 // a string header
	var (
		outer   []int // path, as it was before each open bracket
		path    int   // size of the path of the current table
		key     int   // size of the key so far
		implied int   // size of the keys that its dots imply, unless it turns out to be a number
		inValue bool  // of a key outside of all brackets; otherwise a bracket starts a header
	)
	masked := tomlStringOrComment.ReplaceAllStringFunc(text, func(s string) string { return strings.Repeat("x", len(s)) })
	for _, c := range []byte(masked) {
		switch c {
		case '.':
			key += partSize
			implied += path + key
		case '=':
			key += partSize
			keys += implied + path + key
			implied, inValue = 0, true
		case '[', '{':
			if !inValue {
				path = 0
			}
			outer = append(outer, path)
			depth = max(depth, len(outer))
			path, key = path+key, 0
			keys += path
		case ']', '}':
			if len(outer) == 0 {
				return depth, keys // the parser stops here
			}
			if inValue {
				path = outer[len(outer)-1]
			} else {
				path += key
				keys += implied
			}
			outer, key, implied = outer[:len(outer)-1], 0, 0
		case ',':
			key, implied = 0, 0
		case '\n':
			if len(outer) == 0 {
				key, implied, inValue = 0, 0, false
			}
		case ' ', '\t':
		default:
			key++
		}
	}
	return depth, keys
}

// ErrExpands is the error for YAML that would take too much memory.
var ErrExpands = errors.New("its aliases, tags or duplicate keys expand too far")

// YAMLDecoder decodes the documents of a text within a limit on their memory.
type YAMLDecoder struct {
	decoder *yaml.Decoder
	room    int // bytes
}

var tagDirective = regexp.MustCompile(`%TAG[ \t]+\S+[ \t]+\S+`)

// NewYAMLDecoder returns a decoder whose results may take about limit bytes in total.
func NewYAMLDecoder(text string, limit int) *YAMLDecoder {
	prefix := 0 // the parser copies it into each tag
	for _, directive := range tagDirective.FindAllString(text, -1) {
		prefix = max(prefix, len(directive))
	}
	return &YAMLDecoder{yaml.NewDecoder(strings.NewReader(text)), limit - prefix*strings.Count(text, "!")}
}

// parse returns the next document without expanding its aliases, or [io.EOF].
func (d *YAMLDecoder) parse() (*yaml.Node, error) {
	if d.room < 0 {
		return nil, ErrExpands
	}
	document := &yaml.Node{}
	return document, d.decoder.Decode(document)
}

// Decode is like [yaml.Decoder.Decode], but may fail with [ErrExpands].
func (d *YAMLDecoder) Decode(into any) error {
	document, err := d.parse()
	if err != nil {
		return err
	}
	d.charge(document, 0)
	if d.room < 0 {
		return ErrExpands
	}
	return document.Decode(into)
}

// charge subtracts what decoding a node takes. It stops when no room is left.
func (d *YAMLDecoder) charge(n *yaml.Node, depth int) {
	const nodeSize = 200
	d.room -= nodeSize + len(n.Value)
	if d.room < 0 || depth > maxDepth { // aliases may form a cycle
		d.room = -1
		return
	}
	if n.Alias != nil {
		d.charge(n.Alias, depth+1)
	}
	keys := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 { // each pair of equal keys gets an error message
			d.room -= keys[child.Value] * (nodeSize + len(child.Value))
			keys[child.Value]++
		}
		d.charge(child, depth+1)
		if d.room < 0 {
			return
		}
	}
}
