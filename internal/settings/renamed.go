package settings

import (
	"maps"
	"slices"
	"strings"
)

// Nacos 3.3 renamed the settings of storage and authentication. A file may have both names. Unlike
// in Nacos, the old name wins. If the two select different databases, the server does not start.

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

// applyNewNames makes each new name stand in for its old one, unless that is set too.
func (r *reader) applyNewNames() {
	probe := &reader{p: r.p} // its errors are reported when the setting is read
	renamed := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(newNames)) {
		name := newNames[key]
		value, err := r.p.value(name)
		if value == "" && err == nil {
			continue
		}
		switch old, oldValue := probe.oldValue(key); {
		case oldValue == "" && key == keyTokenSecret && !r.p.AuthEnabled():
			// Nodes reject each other's tokens unless their keys agree, so an upgrade must not change the key.
			r.warn(name, "is ignored: the key is generated while "+keyAuth+" is false")
		case oldValue == "":
			renamed[key] = name
			delete(r.p.read, normalizeKey(name)) // so that it gets a warning if no rule reads it
		case selectDifferently(key, oldValue, value):
			r.problem(name, selectsAnother(old))
		case oldValue != value:
			r.warn(name, "is ignored: it differs from "+old+", which takes precedence. Remove the ignored one")
		}
	}
	r.p.renamed = renamed
}

// selectDifferently reports whether two values of a setting select different databases.
func selectDifferently(key, a, b string) bool {
	switch strings.TrimRight(key, ".0123456789") {
	case keyPlatform22:
		return platformOf(a) != platformOf(b)
	case keyDBURL:
		return !sameDatabase(a, b)
	case keyDBNum:
		return a != b
	}
	return false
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
