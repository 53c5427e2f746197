package http

import (
	"maps"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/syntax"
	"nactor/internal/naming"
)

// What the console asks of configurations that Nacos's does not.

// checkCost is how much memory it may take to read a text, for each of its bytes.
const checkCost = 100

// checkConfig tells in which line a text cannot be read as what it is said to be. With format it also
// answers the text with the usual line breaks, if there are any.
func (r *request) checkConfig() error {
	kind, text, format := configs.TypeOf(r.spring("type")), r.spring("content"), r.springBool("format", false)
	if r.err != nil {
		return r.err
	}
	if len(text) > configs.MaxContent {
		return naming.Rejected("invalid content, over %d bytes", configs.MaxContent)
	}
	if err := r.hold(int64(len(text)) * checkCost); err != nil {
		return err
	}
	out := struct {
		Right     bool    `json:"right"`
		Line      int     `json:"line,omitempty"`
		Reason    string  `json:"reason,omitempty"`
		Formatted *string `json:"formatted,omitempty"`
	}{Right: true}
	if f := syntax.Check(kind, text); f != nil {
		out.Right, out.Line, out.Reason = false, f.Line, f.Reason
	} else if format {
		if text, ok := syntax.Format(kind, text); ok {
			out.Formatted = &text
		}
	}
	return r.result(out)
}

// listReleases answers the texts that some clients are given instead of a configuration: its beta release, and those for
// clients that carry a tag.
func (r *request) listReleases() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	type release struct {
		Tag      string `json:"tag"` // "": the beta release
		IPs      string `json:"betaIps"`
		Type     string `json:"type"`
		MD5      string `json:"md5"`
		Content  string `json:"content"`
		DataKey  string `json:"encryptedDataKey,omitempty"`
		Modified int64  `json:"lastModified"`
	}
	out, size := []release{}, 0
	published := maps.Collect(r.s.cfg.Configs.Entry(key).Published(key))
	for _, name := range slices.SortedFunc(maps.Keys(published), func(a, b configs.Name) int { return strings.Compare(string(a.Variant), string(b.Variant)) }) {
		if name.Variant == configs.Main {
			continue
		}
		c, err := r.s.cfg.Configs.Read(name)
		if err != nil {
			return err
		}
		if c == nil { // removed meanwhile
			continue
		}
		if size += len(c.Content); size > maxPageBytes {
			return naming.Rejected("the releases of this configuration have more than %d bytes", maxPageBytes)
		}
		out = append(out, release{name.Variant.Tag(), strings.Join(c.IPs, ","), c.Type, c.MD5, c.Content, c.EncryptedDataKey, c.Modified})
	}
	return r.result(out)
}

// previewMerge tells what an import would do with each configuration, and does nothing.
func (r *request) previewMerge(list []*configs.Publish, left []string) error {
	type item struct {
		named
		Exists bool `json:"exists"`
		Same   bool `json:"same"` // the text that is there is the same
	}
	items := []item{}
	for _, p := range list {
		i := item{named: named{p.DataID, p.Group}}
		if e := r.s.cfg.Configs.Entry(p.Key); e != nil && e.Main != nil {
			i.Exists, i.Same = true, e.Main.MD5 == configs.MD5(p.Content) && r.mayConfig(auth.Read, p.Key)
		}
		items = append(items, i)
	}
	return r.result(struct {
		Items []item `json:"items"`
		notTaken
	}{items, notTakenOf(left)})
}
