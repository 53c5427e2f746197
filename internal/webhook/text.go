package webhook

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"nactor/internal/errdefs"
	"nactor/internal/events"
)

// Limits on a chat message. Slack allows 3,000 characters in a block, and DingTalk and Feishu 20,000
// bytes in a request.
const (
	maxLines     = 10   // for each kind
	maxParagraph = 2800 // bytes
	maxName      = 128  // bytes, before it is made inert
)

var headings = map[Kind]string{
	NodeLost:           "node lost",
	NodeOverloaded:     "node overloaded",
	ServiceUnavailable: "no available instance",
	ServiceRecovered:   "service recovered",
	RolloutRolledBack:  "rollout rolled back",
	ConfigPublished:    "config published",
	test:               "test message",
}

func (m *message) text() string { return strings.Join(m.paragraphs(), "\n\n") }

// paragraphs returns a paragraph for each kind, and a footer. Each heading starts with Nactor, which
// can be a robot's keyword.
func (m *message) paragraphs() (list []string) {
	for _, kind := range append(Kinds(), test) {
		ofKind := slices.DeleteFunc(slices.Clone(m.Events), func(e event) bool { return e.Kind != kind })
		if len(ofKind) > 0 {
			list = append(list, paragraph(headings[kind], ofKind))
		}
	}
	footer := "Sent by " + m.Node + "."
	if m.Dropped > 0 {
		footer += fmt.Sprintf(" Events that could not be sent: %d; see nactor events.", m.Dropped)
	}
	return append(list, footer)
}

func paragraph(heading string, list []event) string {
	text := "Nactor: " + heading
	if len(list) > 1 {
		text += fmt.Sprintf(" (%d)", len(list))
	}
	for i, e := range list {
		line := e.line()
		if i == maxLines || len(text)+len(line) > maxParagraph {
			return text + fmt.Sprintf("\nand %d more; see nactor events", len(list)-i)
		}
		text += "\n" + line
	}
	return text
}

func (e *event) line() string {
	line := e.Time.Local().Format("01-02 15:04:05 -07:00")
	add := func(prefix, value string) {
		if value != "" {
			line += prefix + value
		}
	}
	add(" ", e.Member)
	add(" ", inert(e.Service+e.DataID))
	add(", group ", inert(e.Group))
	add(", namespace ", inert(e.Namespace))
	add(", gray release ", inert(e.Gray))
	add(", user ", inert(e.User))
	add(", cause ", inert(string(e.Cause)))
	add(": ", inert(e.Reason))
	heaviest := slices.Clone(e.Heaviest)
	for i, s := range heaviest {
		heaviest[i].User, heaviest[i].Addr = inert(s.User), s.Addr.WithZone("") // a proxy may forward any zone
	}
	add(", heaviest clients: ", events.JoinShares(heaviest))
	return line
}

var fileTypes = []string{".yaml", ".yml", ".json", ".xml", ".properties", ".toml", ".txt", ".html"}

// inert returns a name that a chat client cannot take for a mention, a link or markup. Punctuation is
// replaced by characters that look like it.
func inert(name string) string {
	name = errdefs.Truncate(name, maxName)
	ext := path.Ext(name)
	if !slices.Contains(fileTypes, ext) {
		ext = ""
	}
	return strings.Map(inertRune, strings.TrimSuffix(name, ext)) + ext
}

func inertRune(r rune) rune {
	const toFullwidth = '！' - '!'
	switch {
	case unicode.IsLetter(r), unicode.IsDigit(r), strings.ContainsRune(" -_:,", r):
		return r
	case r == '.':
		return '\u2024' // one dot leader
	case r >= '!' && r <= '~':
		return r + toFullwidth
	case unicode.IsPrint(r):
		return r
	}
	return '?'
}
