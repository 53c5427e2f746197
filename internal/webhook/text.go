package webhook

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"nactor/internal/errdefs"
	"nactor/internal/events"
)

// Limits on a chat message. Slack allows 3,000 characters in a block, DingTalk and Feishu 20,000 bytes
// in a request, and WeCom 2,048 in a text.
const (
	maxLines     = 10     // for each kind
	maxParagraph = 2800   // bytes
	maxText      = 18_000 // bytes
	maxWeComText = 2048
	maxName      = 128 // bytes, before it is made inert
	maxReason    = 256
)

var headings = map[Kind]string{
	NodeLost:           "node lost",
	NodeOverloaded:     "node overloaded",
	ServiceUnavailable: "no available instance",
	ServiceRecovered:   "service recovered",
	RolloutRolledBack:  "rollout rolled back",
	RolloutPaused:      "rollout paused",
	RolloutProposed:    "change proposed",
	ConfigPublished:    "config published",
	UpgradeSwitched:    "switched to 2.0",
	UpgradeDowngraded:  "downgraded to 1.x",
	test:               "test message",
}

// paragraph is inert text, and an optional link to the console.
type paragraph struct{ text, link string }

func (p paragraph) String() string { return strings.TrimSuffix(p.text+"\n"+p.link, "\n") }

const paragraphGap = "\n\n"

// text returns a message of at most size bytes.
func (m *message) text(size int) string {
	var list []string
	for _, p := range m.paragraphs(size) {
		list = append(list, p.String())
	}
	return strings.Join(list, paragraphGap)
}

// paragraphs returns a paragraph for each kind, and a footer. Each heading starts with Nactor, which
// can be a robot's keyword.
func (m *message) paragraphs(size int) (list []paragraph) {
	footer := "Sent by " + m.Node + "."
	if m.Dropped > 0 {
		footer += fmt.Sprintf(" Events that could not be sent: %d; see nactor events.", m.Dropped)
	}
	size -= len(footer)
	kinds := slices.DeleteFunc(append(Kinds(), test), func(k Kind) bool {
		return !slices.ContainsFunc(m.Events, func(e event) bool { return e.Kind == k })
	})
	for i, kind := range kinds {
		p := m.paragraph(kind, min(maxParagraph, size/(len(kinds)-i)-len(paragraphGap)))
		list, size = append(list, p), size-len(p.String())-len(paragraphGap)
	}
	return append(list, paragraph{text: footer})
}

// paragraph lists as many events of a kind as fit in size bytes, and counts the rest.
func (m *message) paragraph(kind Kind, size int) paragraph {
	const more = "\nand %d more; see nactor events"
	list := ofKind(m.Events, kind)
	p := paragraph{text: "Nactor: " + headings[kind]}
	if len(list) > 1 {
		p.text += fmt.Sprintf(" (%d)", len(list))
	}
	for _, about := range []events.Resource{{}, commonResource(list)} { // the most specific that fits
		if link := linkTo(m.console, kind, about); len(link) <= size/3 {
			p.link = link
		}
	}
	size -= len(fmt.Sprintf(more, len(list)))
	for i, e := range list {
		line := "\n" + e.line()
		if i == maxLines || len(p.String())+len(line) > size {
			p.text += fmt.Sprintf(more, len(list)-i)
			break
		}
		p.text += line
	}
	return p
}

const timeLayout = "01-02 15:04:05 -07:00"

func (e *event) line() string {
	line := e.Time.Local().Format(timeLayout)
	add := func(prefix, value string) {
		if value != "" {
			line += prefix + value
		}
	}
	add(" ", e.Member)
	add(" ", inert(e.Service+e.DataID))
	add(", group ", inert(e.Group))
	add(", namespace ", inert(cmp.Or(e.NamespaceName, e.Namespace)))
	add(", gray release ", inert(e.Gray))
	add(", rollout ", inert(e.Rollout))
	add(", user ", inert(events.Origin{User: e.User}.Username()))
	if e.Kind == ServiceRecovered && !e.Since.IsZero() {
		add(", unavailable since ", e.Since.Local().Format(timeLayout))
	}
	if e.Cause != events.Rollout || e.Kind == ConfigPublished {
		add(", cause ", inert(string(e.Cause)))
	}
	add(": ", inertReason(e.Reason))
	consumers, configs := e.names()
	add("; consumers: ", consumers)
	add("; changed just before: ", configs)
	heaviest := slices.Clone(e.Heaviest)
	for i, s := range heaviest {
		heaviest[i].User, heaviest[i].Addr = inert(s.User), s.Addr.WithZone("") // a proxy may forward any zone
	}
	add(", heaviest clients: ", events.JoinShares(heaviest))
	return line
}

const inertDot = '\u2024' // one dot leader

var inertIP = regexp.MustCompile(`\b\d{1,3}(` + string(inertDot) + `\d{1,3}){3}\b`)

// inertReason is like [inert], but keeps the dots of IP addresses, which readers copy.
func inertReason(text string) string {
	text = strings.Map(inertRune, errdefs.Truncate(text, maxReason))
	return inertIP.ReplaceAllStringFunc(text, func(ip string) string { return strings.ReplaceAll(ip, string(inertDot), ".") })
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
		return inertDot
	case r >= '!' && r <= '~':
		return r + toFullwidth
	case unicode.IsPrint(r):
		return r
	}
	return '?'
}
