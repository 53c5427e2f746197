package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Nacos 3.3 renamed the settings of storage and authentication. A file may have both names. Unlike
// in Nacos, the old name wins, and the new names never stop a server or move it away from its data.

const (
	keyPlatform33 = "nacos.plugin.datasource-dialect.type"
	dbPrefix33    = "nacos.plugin.datasource.db."
	authPrefix33  = "nacos.plugin.auth."
)

// renamer turns an old name into the new one. The first match applies.
var renamer = strings.NewReplacer(
	keyPlatform22, keyPlatform33,
	keyAuthType, authPrefix33+"type",
	keyLDAPBaseDN, authPrefix33+"ldap.base-dn",
	keyLDAPAttribute, authPrefix33+"ldap.filter-prefix",
	keyLDAPCase, authPrefix33+"ldap.case-sensitive",
	"nacos.core.auth.ldap.", authPrefix33+"ldap.",
	"nacos.core.auth.plugin.", authPrefix33,
	"db.", dbPrefix33,
)

// newNames maps old names to those of Nacos 3.3.
var newNames = func() map[string]string {
	old := []string{oidcPrefix + oidcTimeout}
	for _, f := range oidcFixed {
		old = append(old, oidcPrefix+f.name)
	}
	for _, k := range keys {
		old = append(append(old, k.Name), indexedDBNames(k.Name)...)
	}
	names := map[string]string{}
	for _, key := range old {
		if name := renamer.Replace(key); name != key && strings.HasPrefix(name, "nacos.plugin.") {
			names[key] = strings.ToLower(splitCamel(name))
		}
	}
	return names
}()

// newSpelling returns the new name that differs from name only in case and punctuation, or "".
func newSpelling(name string) string {
	name = normalizeKey(name)
	if !strings.HasPrefix(name, "nacosplugin") {
		return ""
	}
	for _, known := range newNames {
		if normalizeKey(known) == name {
			return known
		}
	}
	return ""
}

// ignored says why the new names of a subject are not applied. A field is "" if they are.
type ignored struct{ database, auth string }

// applyNewNames makes each new name stand in for its old one, unless that is set too.
func (r *reader) applyNewNames(why ignored, storageFlag string) {
	probe := &reader{p: r.p} // its errors are reported when the setting is read
	if probe.embedded(storageFlag) && probe.platform() == "" && !strings.EqualFold(r.p.Value(keyPlatform33), "derby") {
		why.database = "embedded storage was requested. To use the database, remove -p embedded and " + keyEmbedded + " on all nodes" + storageCaution
	}
	renamed, skipped := map[string]string{}, map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(newNames)) {
		name, reason := newNames[key], why.database
		value, err := r.p.value(name)
		if value == "" && err == nil {
			continue
		}
		if strings.HasPrefix(name, authPrefix33) {
			reason = why.auth
		}
		// Nodes reject each other's tokens unless their keys agree, so an upgrade must not change the key.
		if key == keyTokenSecret && !r.p.AuthEnabled() {
			reason = "the key is generated while " + keyAuth + " is false"
		}
		switch old, oldValue := probe.oldValue(key); {
		case oldValue == "" && reason == "":
			renamed[key] = name
			delete(r.p.read, normalizeKey(name)) // so that it gets a warning if no rule reads it
		case oldValue == "":
			skipped[reason] = append(skipped[reason], name)
		case oldValue != value:
			r.warn(name, "is ignored: it differs from "+old+", which takes precedence. Remove the ignored one")
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(skipped)) {
		r.warnings = append(r.warnings, fmt.Sprintf("%s: ignored, since %s", strings.Join(skipped[reason], ", "), reason))
	}
	r.p.renamed = renamed
}

// oldValue returns the value that the old names give a setting, and the name that does.
func (r *reader) oldValue(key string) (name, value string) {
	names := map[string][]string{
		keyPlatform22: {keyPlatform, key}, keyTokenSecret: {key, keyTokenSecret20}, keyTokenTTL: {key, keyTokenTTL20},
	}[key]
	base := strings.TrimRight(key, ".0123456789")
	firstURL := key == keyDBURL || key == keyDBURL+".0"
	if firstURL || base == keyDBUser || base == keyDBPassword {
		names = []string{key, base + ".0", base}
	}
	for _, name := range append(names, key) {
		if value := r.p.Value(name); value != "" {
			return name, value
		}
	}
	if firstURL {
		return "MYSQL_SERVICE_HOST", r.imageURL()
	}
	if key == keyDBNum { // a server under a new name is no failover for one under an old name
		if name, url := r.oldValue(keyDBURL); url != "" {
			return "the single server of " + name, "1"
		}
	}
	return key, ""
}

// Load reads all sources. Its error joins all problems, so that an operator can fix them at once.
func Load(o Options) (*Config, error) {
	c, err := load(o, ignored{})
	if c == nil || len(c.Raw.renamed) == 0 {
		return valid(c, err)
	}
	invalid := ""
	if err != nil {
		invalid = "these settings are invalid: " + strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	var stay string
	if byNewName := c.Raw.renamed[keyPlatform22] != ""; byNewName && c.Mode == Standalone && o.KeepEmbedded != nil &&
		o.Storage != string(External) && !strings.EqualFold(c.Raw.Value(keyPlatform33), "derby") {
		stay = o.KeepEmbedded(c)
	}
	if err == nil && stay == "" {
		return c, nil
	}
	for _, why := range []ignored{{stay, ""}, {stay, invalid}, {cmp.Or(stay, invalid), ""}, {cmp.Or(stay, invalid), invalid}} {
		older, olderErr := load(o, why)
		if olderErr == nil && (why.database == stay || len(older.Database.Servers) > 0) {
			return older, nil
		}
	}
	return valid(load(o, ignored{database: stay}))
}

func valid(c *Config, err error) (*Config, error) {
	if err != nil {
		return nil, err
	}
	return c, nil
}
