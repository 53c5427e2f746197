package auth

import (
	"strings"

	"nactor/internal/naming"
)

// Action is what is done with a resource.
type Action byte

// The actions, as permissions spell them. To write does not include to read.
const (
	Read  Action = 'r'
	Write Action = 'w'
)

// Resource is what a request is about. A list is about the group or the name "*".
type Resource struct {
	Namespace string // "public" is never empty here
	Group     string
	Name      string // of a service or a configuration
	Kind      Kind   // which of the two
}

// Kind tells the resources of the two APIs apart.
type Kind uint8

// The kinds.
const (
	Service Kind = iota
	Config
)

// path returns the name as permissions spell it.
func (r Resource) path() string {
	if r.Kind == Config {
		return "config/" + r.Name
	}
	return "naming/" + r.Name
}

// defaultNamespace is the namespace that requests and permissions may leave empty.
const defaultNamespace = "public"

// grant is a permission, ready to be compared.
type grant struct {
	read, write            bool
	namespace, group, name string // patterns; name as in [Resource.path]
	whole                  string // a pattern that does not have these three parts; "": it has
}

// newGrant reads a permission. Its resource is a text with * for any text. To Nacos it is a
// regular expression, so that a "." means any character and one unclosed bracket breaks the
// checks of everybody; only the * is left here.
func newGrant(p Permission) grant {
	g := grant{read: strings.Contains(p.Action, "r"), write: strings.Contains(p.Action, "w")}
	// The parts are compared one by one: a group with a colon in it must not pass for
	// another one's service.
	parts := strings.SplitN(p.Resource, ":", 3)
	if parts[0] == "" {
		parts[0] = defaultNamespace
	}
	if len(parts) == 3 {
		g.namespace, g.group, g.name = parts[0], parts[1], parts[2]
	} else {
		g.namespace, g.whole = parts[0], strings.Join(parts, ":")
	}
	return g
}

func (g *grant) covers(do Action, r Resource) bool {
	if do == Read && !g.read || do == Write && !g.write {
		return false
	}
	if g.whole != "" {
		return naming.Match(g.whole, r.Namespace+":"+r.Group+":"+r.path())
	}
	return naming.Match(g.namespace, r.Namespace) && naming.Match(g.group, r.Group) && (g.name == "*" || naming.Match(g.name, r.path()))
}
