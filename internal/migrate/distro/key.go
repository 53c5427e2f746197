package distro

import (
	"strings"

	"nactor/internal/naming"
)

// Java's names of what its nodes store of a service. Only the ephemeral lists travel by this
// protocol, the others by raft.
const ephemeralPrefix = "com.alibaba.nacos.naming.iplist.ephemeral."

// metaPrefix begins the names under which services are stored.
const metaPrefix = "com.alibaba.nacos.naming.domains.meta."

const namespaceSeparator = "##"

// datumKey returns the name of the ephemeral list of a service.
func datumKey(k naming.Key) string { return ephemeralPrefix + serviceID(k) }

// parseDatumKey is the reverse of datumKey; false: it is the name of something else.
func parseDatumKey(s string) (naming.Key, bool) {
	id, ok := strings.CutPrefix(s, ephemeralPrefix)
	if !ok {
		return naming.Key{}, false
	}
	return parseServiceID(id)
}

// IsServiceFile reports whether a Java node has a service in a file of this name.
func IsServiceFile(name string) bool { return strings.HasPrefix(name, metaPrefix) }

// ServiceOf returns the service that is stored under a name; false: it is that of something else.
func ServiceOf(name string) (naming.Key, bool) {
	id, ok := strings.CutPrefix(name, metaPrefix)
	if !ok {
		return naming.Key{}, false
	}
	return parseServiceID(id)
}

// serviceID returns namespace##group@@name.
func serviceID(k naming.Key) string { return k.Namespace + namespaceSeparator + k.Grouped() }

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
