package configs

import (
	"crypto/md5"
	"encoding/hex"
	"iter"
	"slices"
	"strings"
)

// Variant tells apart what is published under one key.
type Variant string

// The variants: the configuration itself, its beta release, and with [TagRelease] one for clients
// that carry a tag.
const (
	Main Variant = ""
	Beta Variant = "beta"

	tagPrefix = "tag/"
)

// TagRelease returns the variant for clients that carry a tag.
func TagRelease(tag string) Variant { return Variant(tagPrefix + tag) }

// Tag returns the tag of a release for clients that carry it, "" of the other variants.
func (v Variant) Tag() string {
	tag, ok := strings.CutPrefix(string(v), tagPrefix)
	if !ok {
		return ""
	}
	return tag
}

// Name names what is published: one variant of a configuration.
type Name struct {
	Key
	Variant Variant
}

// Summary is what has to be known of a text without reading it.
type Summary struct {
	ID       int64 // of the configuration; the store gives it
	MD5      string
	Type     string
	AppName  string
	Tags     []string // labels to search by; of [Main] only
	IPs      []string // who is given it; of [Beta] only
	Modified int64    // Unix ms
}

// Config is one text that clients are given. Immutable once it is published.
type Config struct {
	Name
	Summary
	Content string
	Created int64 // Unix ms
	User    string
	IP      string // where it was published from
	// EncryptedDataKey is what a client that encrypts its texts needs to read this one again; "": it is not encrypted.
	EncryptedDataKey string

	Desc, Use, Effect, Schema string // of [Main] only
}

// MD5 returns the checksum that clients compare, in hex: of the bytes as they were published.
func MD5(content string) string {
	sum := md5.Sum([]byte(content))
	return hex.EncodeToString(sum[:])
}

// Entry is all that is published under one key, without the texts. Immutable.
type Entry struct {
	Main *Summary // nil: there is none
	Beta *Summary
	Tags map[string]*Summary // by tag
}

// Published returns what is published under k, whose entry this is: the configuration itself first. nil has nothing.
func (e *Entry) Published(k Key) iter.Seq2[Name, *Summary] {
	return func(yield func(Name, *Summary) bool) {
		if e == nil ||
			e.Main != nil && !yield(Name{Key: k}, e.Main) ||
			e.Beta != nil && !yield(Name{Key: k, Variant: Beta}, e.Beta) {
			return
		}
		for tag, summary := range e.Tags {
			if !yield(Name{Key: k, Variant: TagRelease(tag)}, summary) {
				return
			}
		}
	}
}

// Caller is who asks for a configuration.
type Caller struct {
	IP    string
	Tag   string // asked for: that release or none
	Label string // carried by the client: that release if there is one
}

// Released reports whether some callers are given another text than most.
func (e *Entry) Released() bool { return e != nil && (e.Beta != nil || len(e.Tags) > 0) }

// Choose returns which variant a caller is given; nil: none. e may be nil.
func (e *Entry) Choose(c Caller) (Variant, *Summary) {
	switch {
	case e == nil:
		return Main, nil
	case e.Beta != nil && slices.Contains(e.Beta.IPs, c.IP):
		return Beta, e.Beta
	case c.Tag != "":
		return TagRelease(c.Tag), e.Tags[c.Tag]
	case c.Label != "" && e.Tags[c.Label] != nil:
		return TagRelease(c.Label), e.Tags[c.Label]
	}
	return Main, e.Main
}

// MD5 returns the checksum of what a caller is given; "": nothing.
func (e *Entry) MD5(c Caller) string {
	if _, s := e.Choose(c); s != nil {
		return s.MD5
	}
	return ""
}

// Set returns the entry with one variant replaced, nil when nothing is left; a nil summary removes
// it. e may be nil.
func (e *Entry) Set(v Variant, s *Summary) *Entry {
	next := Entry{}
	if e != nil {
		next = *e
	}
	switch tag := v.Tag(); {
	case v == Main:
		next.Main = s
	case v == Beta:
		next.Beta = s
	default:
		tags := make(map[string]*Summary, len(next.Tags)+1)
		for t, old := range next.Tags {
			tags[t] = old
		}
		if tags[tag] = s; s == nil {
			delete(tags, tag)
		}
		next.Tags = tags
	}
	if next.Main == nil && next.Beta == nil && len(next.Tags) == 0 {
		return nil
	}
	return &next
}
