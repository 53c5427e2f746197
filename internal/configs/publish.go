package configs

import (
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"nactor/internal/naming"
)

// MaxContent bounds a text, in bytes. Nacos takes no more over HTTP either.
const MaxContent = 2 << 20

// Bounds of what is said of a configuration, in characters.
const (
	maxTags   = 5
	maxLabel  = 64
	maxDesc   = 128
	maxUse    = 32
	maxEffect = 32
	maxSchema = 32768
	maxApp    = 128
	maxIPs    = 1024 // of a list of addresses, bytes
	maxKey    = 1024 // of an encrypted key, bytes
)

// Publish is a request to publish a text. What is nil stays as it is.
type Publish struct {
	Name
	Content string
	IPs     []string // who is given it; of [Beta]
	CAS     string   // the checksum that the present text must have; "": any
	// EncryptedDataKey belongs to the text. Without one the same text keeps that which it has.
	EncryptedDataKey string

	Type, AppName, Desc, Use, Effect, Schema *string
	Tags                                     *[]string

	By Author
	// Restored means that the history comes from a backup: creating the config adds no entry.
	Restored bool
}

// Author is who changes something.
type Author struct{ User, IP string }

// types are the kinds of text that Nacos knows.
var types = []string{"properties", "xml", "json", "text", "html", "yaml", "toml", "unset"}

// DefaultType is the kind of a text that says nothing of it.
const DefaultType = "text"

// TypeOf returns a type as it is stored: what is none is text, as in Nacos.
func TypeOf(name string) string {
	if slices.Contains(types, name) {
		return name
	}
	return DefaultType
}

// SplitList returns the words of a comma-separated list, without blanks around them. Nacos keeps
// the blanks: an address after ", " is nobody's.
func SplitList(list string) []string {
	var out []string
	for word := range strings.SplitSeq(list, ",") {
		if word = strings.TrimSpace(word); word != "" {
			out = append(out, word)
		}
	}
	return out
}

// SplitAddresses returns the addresses of a list as people type it: with commas, semicolons, those of a Chinese keyboard,
// or blanks between them.
func SplitAddresses(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;，；、", r) })
}

// Check refuses what cannot be published, in Nacos's words.
func (p *Publish) Check() error {
	if err := p.Key.Check(); err != nil {
		return err
	}
	switch {
	case strings.TrimSpace(p.Content) == "":
		return naming.Rejected("content is blank : %s", shown(p.Content))
	case len(p.Content) > MaxContent:
		return naming.Rejected("invalid content, over %d bytes", MaxContent)
	case !utf8.ValidString(p.Content):
		return naming.Rejected("invalid content, it is not UTF-8")
	case p.Variant == Beta && len(p.IPs) == 0:
		return naming.Rejected("a beta release is for some addresses: betaIps is empty")
	case len(p.EncryptedDataKey) > maxKey:
		return naming.Rejected("too long encryptedDataKey, over %d", maxKey)
	case len(strings.Join(p.IPs, ",")) > maxIPs:
		return naming.Rejected("too long betaIps, over %d", maxIPs)
	}
	if err := CheckTag(p.Variant.Tag()); err != nil {
		return err
	}
	if p.Tags != nil {
		if len(*p.Tags) > maxTags {
			return naming.Rejected("too much config_tags, over %d", maxTags)
		}
		for _, t := range *p.Tags {
			if utf8.RuneCountInString(t) > maxLabel {
				return naming.Rejected("too long tag, over %d", maxLabel)
			}
		}
	}
	for _, f := range []struct {
		name  string
		value *string
		most  int
	}{{"desc", p.Desc, maxDesc}, {"use", p.Use, maxUse}, {"effect", p.Effect, maxEffect}, {"schema", p.Schema, maxSchema}, {"appName", p.AppName, maxApp}} {
		if f.value != nil && utf8.RuneCountInString(*f.value) > f.most {
			return naming.Rejected("too long %s, over %d", f.name, f.most)
		}
	}
	return nil
}

// ErrStale is the cause when a change was made of a text that is not the present one any more.
var ErrStale = errors.New("server md5 may have changed")

func errStale(v Variant) error {
	kind := ""
	switch {
	case v == Beta:
		kind = "beta "
	case v != Main:
		kind = "tag "
	}
	return naming.Rejected("Cas publish %sconfig fail,%w.", kind, ErrStale)
}

// Apply returns what the store has to keep after the request, at a time in Unix ms. now is what is
// published; nil: nothing. A request that would change nothing changes nothing: no history, no
// new time.
func (p *Publish) Apply(now *Config, at int64) (Changes, error) {
	if now != nil && p.CAS != "" && p.CAS != now.MD5 {
		return Changes{}, errStale(p.Variant)
	}
	next := Config{Name: p.Name, Created: at}
	next.Type = DefaultType
	if now != nil {
		next = *now
	}
	if p.EncryptedDataKey != "" || p.Content != next.Content {
		next.EncryptedDataKey = p.EncryptedDataKey
	}
	next.Content, next.MD5 = p.Content, MD5(p.Content)
	set(&next.AppName, p.AppName)
	set(&next.Type, p.Type)
	switch p.Variant {
	case Main:
		set(&next.Desc, p.Desc)
		set(&next.Use, p.Use)
		set(&next.Effect, p.Effect)
		set(&next.Schema, p.Schema)
		if p.Tags != nil {
			next.Tags = *p.Tags
		}
	case Beta:
		next.IPs = p.IPs
	}
	if now != nil && same(now, &next) {
		return Changes{}, nil
	}
	next.Modified, next.User, next.IP = at, p.By.User, p.By.IP
	c := Changes{Write: []*Config{&next}}
	switch {
	case p.Variant != Main, now == nil && p.Restored:
	case now == nil:
		c.Past = []*Past{newPast(&next, Inserted, at, p.By)}
	default:
		c.Past = []*Past{newPast(now, Updated, at, p.By)}
	}
	return c, nil
}

func set(field *string, value *string) {
	if value != nil {
		*field = *value
	}
}

// same reports whether two versions of a text say the same.
func same(a, b *Config) bool {
	return a.Content == b.Content && a.EncryptedDataKey == b.EncryptedDataKey && a.Type == b.Type && a.AppName == b.AppName && slices.Equal(a.Tags, b.Tags) && slices.Equal(a.IPs, b.IPs) &&
		a.Desc == b.Desc && a.Use == b.Use && a.Effect == b.Effect && a.Schema == b.Schema
}

// Remove returns what the store has to do when a text is removed. A configuration goes with its
// releases; in Nacos they stay, and are back after a restart.
func Remove(name Name, now *Config, at int64, by Author) Changes {
	c := Changes{Remove: []Name{name}}
	if name.Variant == Main && now != nil {
		c.Past = []*Past{newPast(now, Deleted, at, by)}
	}
	return c
}
