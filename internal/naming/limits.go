package naming

import (
	"regexp"
	"unicode/utf8"
)

// Bounds of one set of metadata. Later versions of Nacos warn from 1 KiB on.
const (
	MaxMetadataKeys  = 64
	MaxMetadataBytes = 8 << 10
)

// CheckMetadata refuses metadata that is too large (kind [KindInvalid]).
func CheckMetadata(md Metadata) error {
	size := 0
	for _, p := range md {
		size += len(p.Key) + len(p.Value)
	}
	switch {
	case len(md) > MaxMetadataKeys:
		return Invalid("metadata has %d keys, at most %d are allowed", len(md), MaxMetadataKeys)
	case size > MaxMetadataBytes:
		return Invalid("metadata has %d bytes, at most %d are allowed", size, MaxMetadataBytes)
	}
	return nil
}

// CheckWeight refuses weights outside Nacos's range; NaN too, which Nacos lets pass.
func CheckWeight(w float64) error {
	if !(w >= 0 && w <= MaxWeight) {
		return Rejected("instance format invalid: The weights range from 0.0 to 10000.0")
	}
	return nil
}

// MaxName bounds any one word that a client sends: a name, a list or a pattern of names, in bytes.
const MaxName = 1024

// CheckName refuses what cannot be a name (kind [KindInvalid]): names end up in logs, keys and
// other people's answers.
func CheckName[T string | []byte](param string, name T) error {
	if len(name) > MaxName {
		return tooLong(param, MaxName)
	}
	ascii := true
	for i := range len(name) {
		if name[i] < 0x20 || name[i] == 0x7f {
			return Invalid("parameter %s has control characters", param)
		}
		ascii = ascii && name[i] < utf8.RuneSelf
	}
	if !ascii && !utf8.ValidString(string(name)) {
		return Invalid("parameter %s is not valid UTF-8", param)
	}
	return nil
}

// Bounds of names in bytes, as later versions of Nacos check them (ParamCheckRule).
const (
	maxNamespace = 128
	maxGroup     = 128
	maxService   = 512
	maxCluster   = 64
	maxIP        = 128
)

// Check refuses a key that is too long (kind [KindInvalid]).
func (k Key) Check() error {
	switch {
	case len(k.Namespace) > maxNamespace:
		return tooLong("namespaceId", maxNamespace)
	case len(k.Group) > maxGroup:
		return tooLong("groupName", maxGroup)
	case len(k.Name) > maxService:
		return tooLong("serviceName", maxService)
	}
	return nil
}

// Bounds of what the console says of a namespace in characters: the columns of Nacos's tables.
const (
	maxNamespaceName = 128
	maxNamespaceDesc = 256
)

var namespaceID = regexp.MustCompile(`^[\w-]+$`)

// Check refuses a namespace that cannot be created (kind [KindInvalid]).
func (ns Namespace) Check() error {
	switch {
	case !namespaceID.MatchString(ns.ID):
		return Invalid("the id of a namespace consists of letters, digits, _ and -")
	case len(ns.ID) > maxNamespace:
		return tooLong("namespaceId", maxNamespace)
	case utf8.RuneCountInString(ns.Name) > maxNamespaceName:
		return Invalid("the name of a namespace has %d characters at most", maxNamespaceName)
	case utf8.RuneCountInString(ns.Description) > maxNamespaceDesc:
		return Invalid("the description of a namespace has %d characters at most", maxNamespaceDesc)
	}
	return nil
}

// Check refuses an address that no instance can have (kind [KindInvalid]). Host names are
// fine, as in Nacos.
func (a Addr) Check() error {
	switch {
	case len(a.IP) > maxIP:
		return tooLong("ip", maxIP)
	case len(a.Cluster) > maxCluster:
		return tooLong("clusterName", maxCluster)
	case a.Port < 0 || a.Port > 65535:
		return Invalid("port %d is not between 0 and 65535", a.Port)
	}
	if err := CheckName("ip", a.IP); err != nil {
		return err
	}
	return CheckName("clusterName", a.Cluster)
}

func tooLong(name string, limit int) error {
	return Invalid("parameter %s is longer than %d bytes", name, limit)
}
