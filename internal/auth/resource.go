package auth

import (
	"cmp"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Action is an operation on a resource.
type Action byte

// The actions, as spelled in permissions. Write does not imply Read.
const (
	Read  Action = 'r'
	Write Action = 'w'
)

// Resource is the target of a request. A listing uses "*" as the group or name.
type Resource struct {
	Namespace string // "public", never "", for the default namespace
	Group     string
	Name      string // service name, dataId or MCP server's name
	Kind      Kind
}

// ConfigResource returns the resource of a config, and of its gray releases.
func ConfigResource(k configs.Key) Resource {
	return Resource{Namespace: cmp.Or(k.Namespace, defaultNamespace), Group: k.Group, Name: k.DataID, Kind: Config}
}

// Kind distinguishes services, configs and MCP servers.
type Kind uint8

// The kinds.
const (
	Service Kind = iota
	Config
	AI
)

// path returns the name as spelled in permissions.
func (r Resource) path() string {
	switch r.Kind {
	case Config:
		return "config/" + r.Name
	case AI:
		return "ai/" + r.Name
	}
	return "naming/" + r.Name
}

// defaultNamespace is the namespace that requests and permissions may leave empty.
const defaultNamespace = "public"

// grant is a parsed permission.
type grant struct {
	resource               string // as in the permission
	read, write            bool
	namespace, group, name string // patterns; name as in [Resource.path]
	whole                  string // set if the resource does not have these three parts
}

// newGrant parses a permission. The only wildcard in its resource is *. Nacos treats the resource
// as a regular expression, so that "." matches any character and one unclosed bracket breaks
// authorization for everyone.
func newGrant(p Permission) grant {
	g := grant{resource: p.Resource, read: strings.Contains(p.Action, "r"), write: strings.Contains(p.Action, "w")}
	// The parts are matched separately, so that a group containing a colon cannot pass for a
	// service of another group.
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

func (g *grant) covers(action Action, r Resource) bool {
	denied := (action == Read && !g.read) || (action == Write && !g.write)
	if denied {
		return false
	}
	if g.whole != "" {
		return naming.Match(g.whole, r.Namespace+":"+r.Group+":"+r.path())
	}
	if !naming.Match(g.namespace, r.Namespace) || !naming.Match(g.group, r.Group) {
		return false
	}
	return g.name == "*" || naming.Match(g.name, r.path())
}

// overlaps reports whether the grant may cover something in a listing, whose group and name may
// have wildcards. It compares those only up to the first wildcard, so the listing must be filtered.
func (g *grant) overlaps(r Resource) bool {
	if g.whole != "" {
		return overlap(g.whole, r.Namespace+":"+r.Group+":"+r.path())
	}
	return naming.Match(g.namespace, r.Namespace) && overlap(g.group, r.Group) && overlap(g.name, r.path())
}

// overlap returns false if no text matches both patterns.
func overlap(a, b string) bool {
	headA, _, wildA := strings.Cut(a, "*")
	headB, _, wildB := strings.Cut(b, "*")
	if !wildA || !wildB {
		return naming.Match(a, b) || naming.Match(b, a)
	}
	return strings.HasPrefix(headA, headB) || strings.HasPrefix(headB, headA)
}

// UnfilteredHeader asks for a denial instead of a list that is filtered by permissions. A reader that
// takes a missing entry for a deletion sends it with every request: permissions can change meanwhile.
const UnfilteredHeader = "Nactor-Unfiltered"
