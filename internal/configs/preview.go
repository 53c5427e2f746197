package configs

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Detail is an attribute of a config that a write changes.
type Detail struct {
	Name string `json:"name"` // as in Nacos's API
	Old  string `json:"old"`
	New  string `json:"new"`
}

var detailNames = [...]string{"type", "appName", "desc", "config_tags", "use", "effect", "schema"}

// details returns the attributes in the order of detailNames.
func (c *Config) details() [len(detailNames)]string {
	return [...]string{c.Type, c.AppName, c.Desc, strings.Join(c.Tags, ","), c.Use, c.Effect, c.Schema}
}

// ChangedDetails returns the attributes in which two versions of a config differ.
func ChangedDetails(before, after *Config) (changed []Detail) {
	old := before.details()
	for i, value := range after.details() {
		if value != old[i] {
			changed = append(changed, Detail{detailNames[i], old[i], value})
		}
	}
	return changed
}

// KeepDetails makes the request leave those attributes unchanged for which it has no value.
func (p *Publish) KeepDetails() {
	for _, field := range []**string{&p.Type, &p.AppName, &p.Desc, &p.Use, &p.Effect, &p.Schema} {
		if *field != nil && **field == "" {
			*field = nil
		}
	}
	if p.Tags != nil && len(*p.Tags) == 0 {
		p.Tags = nil
	}
}

// Fingerprint identifies an import of p over the config main and its beta release, which are nil if
// absent. Two imports have the same fingerprint if their previews are the same.
//
// A caller could test guesses of the content against a fingerprint. Unless the caller may read the
// config, it therefore covers only the config's ID and modification time.
func (p *Publish) Fingerprint(main *Config, beta *Summary, readable bool) string {
	var requested Config
	p.setDetails(&requested)
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %s %q %q\n", p.Key, MD5(p.Content), p.EncryptedDataKey, requested.details())
	switch {
	case main == nil:
	case readable && main.MD5 != UnreadableMD5:
		fmt.Fprintf(sum, "%s %q %q\n", main.MD5, main.EncryptedDataKey, main.details())
	default:
		fmt.Fprintln(sum, main.ID, main.Modified)
	}
	if beta != nil { // its ID outlasts the steps of a rollout
		fmt.Fprintln(sum, "beta", beta.ID)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}
