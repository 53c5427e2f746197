package configs

import (
	"cmp"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"

	"nactor/internal/sys/ipaddr"
)

// Variant distinguishes a config from its gray releases, which share its key.
type Variant string

// The variants are the config itself, its beta release, and the tag releases made by [TagVariant].
const (
	Main Variant = ""
	Beta Variant = "beta"

	tagPrefix = "tag/"
)

// TagVariant returns the variant of the gray release for clients with a tag.
func TagVariant(tag string) Variant { return Variant(tagPrefix + tag) }

// Tag returns the tag of a tag release, or "" for other variants.
func (v Variant) Tag() string {
	tag, ok := strings.CutPrefix(string(v), tagPrefix)
	if !ok {
		return ""
	}
	return tag
}

// Name identifies one variant of a config.
type Name struct {
	Key
	Variant Variant
}

// Summary is the part of a config that is kept in memory: its MD5 and the attributes for searching,
// sorting and choosing a variant.
type Summary struct {
	ID       int64 // assigned by the store
	MD5      string
	Type     string
	AppName  string
	Desc     string   // [Main] only
	Tags     []string // for searching; [Main] only
	IPs      []string // the clients that get it; [Beta] only
	Modified int64    // Unix ms
	User, IP string   // of the latest write
}

// Supersedes reports whether a config was published after one of its gray releases began, and differs
// from it. Editing the gray release or its list does not bring that version into it. s may be nil.
func (s *Summary) Supersedes(gray *Config) bool {
	return s != nil && s.MD5 != gray.MD5 && s.Modified > gray.Created
}

// Config is one variant of a config with its content. It is immutable once published.
type Config struct {
	Name
	Summary
	Content string
	Created int64 // Unix ms
	// EncryptedDataKey is the key with which a client decrypts the content, or "" if it is not
	// encrypted.
	EncryptedDataKey string
	// Decrypted marks a copy for a response, whose Content is the plain text. It is never stored.
	Decrypted bool
	// Direct means that this version is known to have the source [Direct]. [Main] only.
	Direct bool

	Use, Effect, Schema string // [Main] only
}

// Size returns roughly how many bytes a config takes: its content, and the attributes that may be long.
func (c *Config) Size() int {
	size := len(c.Content) + len(c.Schema) + len(c.EncryptedDataKey)
	for _, tag := range c.Tags {
		size += len(tag)
	}
	return size
}

// MD5 returns the hex checksum that clients compare, computed over the bytes as published.
func MD5(content string) string {
	sum := md5.Sum([]byte(content))
	return hex.EncodeToString(sum[:])
}

// AbsentMD5 is the MD5 for a compare-and-set that may only create a config: it matches no content, and
// Nacos creates a missing config whatever the MD5.
const AbsentMD5 = "none"

// UnreadableMD5 is the MD5 of a config that exists, but whose content cannot be read.
const UnreadableMD5 = "unreadable"

// ErrUnreadable is the error for such a config.
var ErrUnreadable = errors.New("its content cannot be read")

// Entry has the summaries of all variants under one key. Immutable.
type Entry struct {
	Main  *Summary // nil if not published
	Beta  *Summary
	ByTag map[string]*Summary // tag releases
}

// Published yields the variants of the entry, whose key is k, starting with [Main]. e may be nil.
func (e *Entry) Published(k Key) iter.Seq2[Name, *Summary] {
	return func(yield func(Name, *Summary) bool) {
		if e == nil {
			return
		}
		if e.Main != nil && !yield(Name{Key: k}, e.Main) {
			return
		}
		if e.Beta != nil && !yield(Name{Key: k, Variant: Beta}, e.Beta) {
			return
		}
		for tag, summary := range e.ByTag {
			if !yield(Name{Key: k, Variant: TagVariant(tag)}, summary) {
				return
			}
		}
	}
}

// GrayReleases returns the sorted names of the gray releases of the entry, whose key is k. e may be
// nil.
func (e *Entry) GrayReleases(k Key) (names []Name) {
	for name := range e.Published(k) {
		if name.Variant != Main {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b Name) int { return cmp.Compare(a.Variant, b.Variant) })
	return names
}

// Caller is a client that requests a config.
type Caller struct {
	IP        string
	Tag       string // the requested tag release; no fallback
	ClientTag string // the client's own tag; falls back to [Main]
}

// hasIPIn reports whether a list has the caller's address, in any spelling.
func (c Caller) hasIPIn(list []string) bool {
	own := ipaddr.Canonical(c.IP)
	return slices.ContainsFunc(list, func(ip string) bool { return ipaddr.Canonical(ip) == own })
}

// HasGrayRelease reports whether the entry has a beta or tag release. e may be nil.
func (e *Entry) HasGrayRelease() bool { return e != nil && (e.Beta != nil || len(e.ByTag) > 0) }

// Choose returns the variant that a caller gets. The summary is nil if that does not exist. e may
// be nil.
func (e *Entry) Choose(c Caller) (Variant, *Summary) {
	switch {
	case e == nil:
		return Main, nil
	case e.Beta != nil && c.hasIPIn(e.Beta.IPs):
		return Beta, e.Beta
	case c.Tag != "":
		return TagVariant(c.Tag), e.ByTag[c.Tag]
	case c.ClientTag != "" && e.ByTag[c.ClientTag] != nil:
		return TagVariant(c.ClientTag), e.ByTag[c.ClientTag]
	}
	return Main, e.Main
}

// MD5 returns the checksum of the variant that a caller gets, or "" if there is none.
func (e *Entry) MD5(c Caller) string {
	if _, s := e.Choose(c); s != nil {
		return s.MD5
	}
	return ""
}

// Serves reports whether a client at an address may be up to date with a copy of this MD5. Its tag
// is unknown, so any tag release counts. e may be nil.
func (e *Entry) Serves(ip, md5 string) bool {
	if e != nil {
		for tag := range e.ByTag {
			if e.MD5(Caller{IP: ip, ClientTag: tag}) == md5 {
				return true
			}
		}
	}
	return e.MD5(Caller{IP: ip}) == md5
}

// Outdates reports whether a caller whose copy has the given MD5 should fetch the config. It should
// not if the config is unreadable: it would retry in a tight loop. e may be nil.
func (e *Entry) Outdates(c Caller, md5 string) bool {
	current := e.MD5(c)
	return current != md5 && current != UnreadableMD5
}

// Set returns a copy of the entry with one variant replaced, or removed if s is nil. It returns nil
// if no variant is left. e may be nil.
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
		tags := make(map[string]*Summary, len(next.ByTag)+1)
		maps.Copy(tags, next.ByTag)
		tags[tag] = s
		if s == nil {
			delete(tags, tag)
		}
		next.ByTag = tags
	}
	if next.Main == nil && next.Beta == nil && len(next.ByTag) == 0 {
		return nil
	}
	return &next
}
