// Package grep finds a text in the content of configs. It keeps no index, and reads one config at a
// time, so it holds no lock or transaction for which a write would have to wait.
package grep

import (
	"bytes"
	"cmp"
	"context"
	"runtime"
	"slices"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Match is a config, or one of its gray releases, that contains the text.
type Match struct {
	Namespace string          `json:"namespace"`
	Group     string          `json:"group"`
	DataID    string          `json:"name"`
	Gray      configs.Variant `json:"gray,omitempty"`
	Line      int             `json:"line"`  // the first that matches, from 1
	Text      string          `json:"text"`  // of that line; a long one is cut around the match
	Lines     int             `json:"lines"` // how many match
}

// The reasons why a search stops early.
const (
	AtLimit  = "limit"
	TimedOut = "time"
)

// Result is the outcome of a search.
type Result struct {
	Matches    []Match `json:"results"`
	Total      int     `json:"total"`
	Searched   int     `json:"searched"`
	Encrypted  int     `json:"encrypted"`  // skipped
	Unreadable int     `json:"unreadable"` // skipped
	Stopped    string  `json:"stopped,omitempty"`
}

// yieldEvery is after how many configs, about a millisecond, a search lets other requests run.
const yieldEvery = 32

// Search looks for text in the named configs, in the order of their names, until it has more than
// limit matches or ctx ends. The letters A to Z match in either case. text must not be empty.
func Search(ctx context.Context, names []configs.Name, read func(configs.Name) (*configs.Config, error), text string, limit int) Result {
	slices.SortFunc(names, func(a, b configs.Name) int { return cmp.Or(a.Key.Compare(b.Key), cmp.Compare(a.Variant, b.Variant)) })
	out := Result{Matches: []Match{}, Total: len(names)}
	m := matcher{text: fold(nil, text)}
	for i, name := range names {
		if i%yieldEvery == 0 {
			runtime.Gosched()
		}
		if ctx.Err() != nil {
			out.Stopped = TimedOut
			return out
		}
		if strings.HasPrefix(name.DataID, "cipher-") { // a secret, even if no plugin has encrypted it
			out.Encrypted++
			continue
		}
		switch c, err := read(name); {
		case err != nil:
			out.Unreadable++
		case c == nil: // deleted meanwhile
			out.Total--
		case c.EncryptedDataKey != "":
			out.Encrypted++
		default:
			match, found := m.find(c)
			if found && len(out.Matches) == limit {
				out.Stopped = AtLimit
				return out
			}
			if found {
				out.Matches = append(out.Matches, match)
			}
			out.Searched++
		}
	}
	return out
}

type matcher struct {
	text   []byte
	folded []byte // reused for each config
}

var newline = []byte("\n")

func (m *matcher) find(c *configs.Config) (_ Match, found bool) {
	m.folded = fold(m.folded, c.Content)
	at := bytes.Index(m.folded, m.text)
	if at < 0 {
		return Match{}, false
	}
	match := Match{
		Namespace: cmp.Or(c.Namespace, naming.DefaultNamespace), Group: c.Group, DataID: c.DataID, Gray: c.Variant,
		Line: 1 + bytes.Count(m.folded[:at], newline), Text: excerpt(c.Content, at, at+len(m.text)),
	}
	for line := range bytes.Lines(m.folded[at:]) {
		if bytes.Contains(line, m.text) {
			match.Lines++
		}
	}
	return match, true
}

// fold returns s with A to Z in lower case, in buffer. Unlike [strings.ToLower], it keeps all offsets.
func fold(buffer []byte, s string) []byte {
	buffer = append(buffer[:0], s...)
	for i, b := range buffer {
		if 'A' <= b && b <= 'Z' {
			buffer[i] = b + 'a' - 'A'
		}
	}
	return buffer
}

// margin is how many bytes of its line are shown on each side of a match.
const margin = 80

// excerpt returns the line around content[from:to].
func excerpt(content string, from, to int) string {
	before := strings.TrimLeft(content[strings.LastIndexByte(content[:from], '\n')+1:from], " \t")
	after, _, _ := strings.Cut(content[to:], "\n")
	after = strings.TrimRight(after, " \t\r")
	if len(before) > margin {
		before = "…" + strings.ToValidUTF8(before[len(before)-margin:], "")
	}
	if len(after) > margin {
		after = strings.ToValidUTF8(after[:margin], "") + "…"
	}
	return strings.Clone(before + content[from:to] + after) // or it could keep all content in memory
}
