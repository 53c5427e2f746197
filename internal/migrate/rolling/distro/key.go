package distro

import (
	"strings"

	"nactor/internal/naming"
)

// ephemeralPrefix starts the datum key of an ephemeral instance list. Distro replicates only these;
// all other datums go through raft.
const ephemeralPrefix = "com.alibaba.nacos.naming.iplist.ephemeral."

// metaPrefix starts the datum key of a service's settings.
const metaPrefix = "com.alibaba.nacos.naming.domains.meta."

const namespaceSeparator = "##"

// datumKey returns the datum key of a service's ephemeral instance list.
func datumKey(k naming.Key) string { return ephemeralPrefix + ServiceID(k) }

// parseDatumKey is the inverse of datumKey. It returns false for other kinds of keys.
func parseDatumKey(s string) (naming.Key, bool) {
	id, ok := strings.CutPrefix(s, ephemeralPrefix)
	if !ok {
		return naming.Key{}, false
	}
	return parseServiceID(id)
}

// IsServiceFile reports whether name is that of a file in which a Java node stores a service.
func IsServiceFile(name string) bool { return strings.HasPrefix(name, metaPrefix) }

// ServiceOf returns the service whose settings are stored under the datum key name. It returns
// false for other kinds of keys.
func ServiceOf(name string) (naming.Key, bool) {
	id, ok := strings.CutPrefix(name, metaPrefix)
	if !ok {
		return naming.Key{}, false
	}
	return parseServiceID(id)
}

// ServiceID returns namespace##group@@name.
func ServiceID(k naming.Key) string { return k.Namespace + namespaceSeparator + k.Grouped() }

func parseServiceID(s string) (naming.Key, bool) {
	namespace, grouped, ok := strings.Cut(s, namespaceSeparator)
	if !ok {
		return naming.Key{}, false
	}
	return parseGrouped(namespace, grouped)
}

func parseGrouped(namespace, grouped string) (naming.Key, bool) {
	group, name, ok := strings.Cut(grouped, "@@")
	return naming.Key{Namespace: namespace, Group: group, Name: name}, ok
}
