package configs

import (
	"cmp"
	"errors"
	"iter"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"nactor/internal/errdefs"
)

// MaxContent is the default limit on the size of content in bytes, as in Nacos.
const MaxContent = 10 << 20

// Publish is a request to publish a config. Attributes that are nil are left unchanged.
type Publish struct {
	Name
	Content string
	IPs     []string // the clients that get a [Beta] release
	CAS     string   // if set, the MD5 that the current content must have
	// MustExist fails the request if the config is absent. As in Nacos, CAS alone then creates it.
	MustExist bool
	// EncryptedDataKey belongs to Content. If it is empty and the content is unchanged, the current
	// key is kept.
	EncryptedDataKey string
	// MayBePlain means that Content may be plain text even with a key: that is how HTTP clients read it.
	MayBePlain bool

	Type, AppName, Desc, Use, Effect, Schema *string
	Tags                                     *[]string

	By     Author
	Source Source
	// FromClient applies the limits of Nacos's API to the attributes, instead of the wider ones of
	// its tables.
	FromClient bool
	// Restored means that the history comes from a backup: creating the config adds no entry.
	Restored bool
	// Created, if set, replaces the time of creation (Unix ms).
	Created int64

	plaintext string // of Content, if the server has encrypted that
}

// Size is the [Config.Size] of what the request publishes.
func (p *Publish) Size() int {
	c := Config{Content: p.Content, EncryptedDataKey: p.EncryptedDataKey}
	set(&c.Schema, p.Schema)
	if p.Tags != nil {
		c.Tags = *p.Tags
	}
	return c.Size()
}

// Source says where a version of a config comes from. It lets nactor config apply tell a hotfix from
// its own earlier work.
type Source uint8

// The sources.
const (
	Copied  Source = iota // from a backup or another server, which may have got it either way
	Direct                // published by a user or an application
	Applied               // published from a directory
)

// DirectoryHeader marks the HTTP requests of nactor config pull and apply. Their writes are [Applied],
// and their reads learn whether a version is [Direct].
const DirectoryHeader = "Nactor-Directory"

// Author identifies who made a change.
type Author struct{ User, IP string }

// types are the config types that Nacos knows.
var types = []string{"properties", "xml", "json", "text", "html", "yaml", "toml", "unset"}

// DefaultType is the type of a config that does not specify one.
const DefaultType = "text"

// TypeOf returns the type to store. As in Nacos, an unknown type becomes text.
func TypeOf(name string) string {
	if slices.Contains(types, name) {
		return name
	}
	return DefaultType
}

// SplitList splits a comma-separated list and trims its elements. Nacos does not trim, so an
// address after ", " never matches there.
func SplitList(list string) []string { return firstWords(strings.SplitSeq(list, ","), math.MaxInt) }

// SplitTags is [SplitList] for a request's tags. It stops once there are too many to be valid.
func SplitTags(list string) []string {
	return firstWords(strings.SplitSeq(list, ","), columnLimits.tags+1)
}

// SplitDistinctTags is like [SplitTags], but returns a repeated tag only once.
func SplitDistinctTags(list string) []string {
	distinct := func(yield func(string) bool) {
		seen := map[string]bool{}
		for tag := range strings.SplitSeq(list, ",") {
			if tag = strings.TrimSpace(tag); !seen[tag] && !yield(tag) {
				return
			}
			seen[tag] = true
		}
	}
	return firstWords(distinct, columnLimits.tags+1)
}

// SplitAddresses splits a list of addresses as users type it: separated by white space, commas or
// semicolons, including the Chinese ones. It stops once there are too many to be valid.
func SplitAddresses(list string) []string {
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;，；、", r) }
	return firstWords(strings.FieldsFuncSeq(list, isSeparator), columnLimits.betaIPs)
}

// firstWords returns the first n words that are not blank, trimmed.
func firstWords(words iter.Seq[string], n int) (out []string) {
	for word := range words {
		if word = strings.TrimSpace(word); word != "" {
			out = append(out, word)
		}
		if len(out) == n {
			break
		}
	}
	return out
}

// Check validates the request, with Nacos's error messages. The service checks the content's size.
func (p *Publish) Check() error {
	if err := p.Key.Check(); err != nil {
		return err
	}
	switch {
	case strings.TrimSpace(p.Content) == "":
		return errdefs.Rejected("content is blank : %s", errdefs.Excerpt(p.Content))
	case !utf8.ValidString(p.Content):
		return errdefs.Rejected("invalid content, it is not UTF-8")
	case p.Variant == Beta && len(p.IPs) == 0:
		return errdefs.Rejected("a beta release needs at least one IP address: betaIps is empty")
	}
	if err := CheckTag(p.Variant.Tag()); err != nil {
		return err
	}
	if p.FromClient {
		return p.checkAttributes(&apiLimits)
	}
	return p.checkAttributes(&columnLimits)
}

// ErrStale is the cause of a failed compare-and-set: the content has changed since the client read
// it.
var ErrStale = errors.New("server md5 may have changed")

// errStale has Nacos's words, by which SDKs recognize a lost race.
func errStale(v Variant) error {
	switch v {
	case Main:
		return errdefs.Rejected("Cas publish fail, %w.", ErrStale)
	case Beta:
		return errdefs.Rejected("Cas publish beta config fail,%w.", ErrStale)
	}
	return errdefs.Rejected("Cas publish tag config fail,%w.", ErrStale)
}

// Apply returns the store changes for the request at time at (Unix ms). current is the published
// config, or nil. A request that changes nothing is a no-op: it adds no history and keeps the
// modification time. If it is [Applied], it still makes that the source of the current version.
func (p *Publish) Apply(current *Config, at int64) (Changes, error) {
	missing := current == nil && p.MustExist
	changed := current != nil && p.CAS != "" && !current.HasMD5(p.CAS)
	if missing || changed {
		return Changes{}, errStale(p.Variant)
	}
	next := Config{Name: p.Name, Created: at}
	next.Type = DefaultType
	if current != nil {
		next = *current
	}
	if !p.repeatsCiphertext(current) { // a new key would look like a change to all listeners
		if p.EncryptedDataKey != "" || p.Content != next.Content {
			next.EncryptedDataKey = p.EncryptedDataKey
		}
		next.Content = p.Content
	}
	next.MD5 = MD5(next.Content)
	next.Created = cmp.Or(p.Created, next.Created)
	p.setDetails(&next)
	newContent := current == nil || next.Content != current.Content
	if newContent || p.Source == Applied { // a new description is no hotfix, and hides none
		next.Direct = p.Source == Direct && p.Variant == Main
	}
	if current != nil && same(current, &next) {
		if current.Direct && p.Source == Applied {
			return Changes{Write: []*Config{&next}}, nil
		}
		return Changes{Repeated: []*HistoryEntry{newHistoryEntry(current, Updated, at, p.By)}}, nil
	}
	next.Modified, next.User, next.IP = at, p.By.User, p.By.IP
	c := Changes{Write: []*Config{&next}}
	switch {
	case current == nil && p.Restored:
	case current == nil:
		c.History = []*HistoryEntry{newHistoryEntry(&next, Inserted, at, p.By)}
	default:
		c.History = []*HistoryEntry{newHistoryEntry(current, Updated, at, p.By)}
	}
	return c, nil
}

// setDetails sets the attributes that the request has, and that its variant stores.
func (p *Publish) setDetails(c *Config) {
	set(&c.AppName, p.AppName)
	set(&c.Type, p.Type)
	switch p.Variant {
	case Main:
		set(&c.Desc, p.Desc)
		set(&c.Use, p.Use)
		set(&c.Effect, p.Effect)
		set(&c.Schema, p.Schema)
		if p.Tags != nil {
			c.Tags = *p.Tags
		}
	case Beta:
		c.IPs = p.IPs
	}
}

func set(field *string, value *string) {
	if value != nil {
		*field = *value
	}
}

// same reports whether two versions of a config have the same content and attributes.
func same(a, b *Config) bool {
	sameContent := a.Content == b.Content && a.EncryptedDataKey == b.EncryptedDataKey
	sameSummary := a.Type == b.Type && a.AppName == b.AppName && slices.Equal(a.Tags, b.Tags) && slices.Equal(a.IPs, b.IPs)
	sameNotes := a.Desc == b.Desc && a.Use == b.Use && a.Effect == b.Effect && a.Schema == b.Schema
	return sameContent && sameSummary && sameNotes && a.Created == b.Created
}

// Remove returns the store changes for removing a variant, which is nil if it does not exist.
// Removing [Main] also removes its gray releases; Nacos keeps them, and they reappear after a
// restart. The history records the end of those in grays.
func Remove(name Name, current *Config, at int64, by Author, grays ...*Config) Changes {
	c := Changes{Remove: []Name{name}}
	for _, removed := range append(slices.Clip(grays), current) {
		if removed != nil {
			c.History = append(c.History, newHistoryEntry(removed, Deleted, at, by))
		}
	}
	return c
}
