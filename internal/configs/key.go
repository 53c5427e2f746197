package configs

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"nactor/internal/naming"
)

// Key names a configuration.
type Key struct {
	Namespace string // "" is the public one
	Group     string
	DataID    string
}

// NewKey returns the key that a client means: the public namespace has several names, and clients
// use all of them.
func NewKey(namespace, group, dataID string) Key {
	return Key{Namespace: Namespace(namespace), Group: group, DataID: dataID}
}

// Namespace returns how a namespace is written in a [Key].
func Namespace(name string) string {
	name = strings.TrimSpace(name)
	if strings.EqualFold(name, naming.DefaultNamespace) || strings.EqualFold(name, "null") {
		return ""
	}
	return name
}

// Compare orders keys by data id, then group, then namespace.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.DataID, o.DataID), cmp.Compare(k.Group, o.Group), cmp.Compare(k.Namespace, o.Namespace))
}

// String returns the key as people read it.
func (k Key) String() string {
	return cmp.Or(k.Namespace, naming.DefaultNamespace) + "/" + k.Group + "/" + k.DataID
}

// Bounds of names in characters, which are those of Nacos's tables.
const (
	maxNamespace = 128
	maxGroup     = 128
	maxDataID    = 255
	maxTag       = 16
)

// Check refuses what cannot name a configuration, in Nacos's words.
func (k Key) Check() error {
	if err := CheckNamespace(k.Namespace); err != nil {
		return err
	}
	switch {
	case !isName(k.DataID):
		return naming.Rejected("invalid dataId : %s", shown(k.DataID))
	case !isName(k.Group):
		return naming.Rejected("invalid group : %s", shown(k.Group))
	case utf8.RuneCountInString(k.DataID) > maxDataID:
		return naming.Rejected("too long dataId, over %d", maxDataID)
	case utf8.RuneCountInString(k.Group) > maxGroup:
		return naming.Rejected("too long group, over %d", maxGroup)
	}
	return nil
}

// CheckNamespace refuses what cannot be a namespace. It need not exist.
func CheckNamespace(name string) error {
	switch {
	case name != "" && !isName(name):
		return naming.Invalid("invalid tenant")
	case utf8.RuneCountInString(name) > maxNamespace:
		return naming.Invalid("too long tag, over %d", maxNamespace) // sic
	}
	return nil
}

// CheckTag refuses what cannot be the tag of a release. "" is none.
func CheckTag(tag string) error {
	switch {
	case utf8.RuneCountInString(tag) > maxTag:
		return naming.Invalid("too long tag, over %d", maxTag)
	case tag != "" && !isName(tag):
		return naming.Invalid("invalid tag : %s", shown(tag))
	}
	return nil
}

// isName reports whether s consists of letters and digits of any script, and of _ - . :
func isName(s string) bool {
	for _, c := range s {
		if !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("_-.:", c) || c == utf8.RuneError {
			return false
		}
	}
	return s != ""
}

// shown is the beginning of a bad name, for the error that repeats it.
func shown(s string) string {
	const most = 128
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}
