package auth

import (
	"net/url"
	"slices"
	"strings"
)

// MissingPermission is [ErrNotAllowed] with its cause. It has the same message, which clients match.
type MissingPermission struct {
	Action   Action
	Resource Resource
	// Hidden means that the request did not name the resource: the server has looked it up, as by
	// its ID. Then only the audit log may name it.
	Hidden bool
}

func (e *MissingPermission) Error() string { return ErrNotAllowed.Error() }
func (e *MissingPermission) Unwrap() error { return ErrNotAllowed }

// Grant returns the permission as --grant takes it.
func (e *MissingPermission) Grant() string {
	r := e.Resource
	return r.Namespace + ":" + r.Group + ":" + r.path() + "=" + string(rune(e.Action))
}

// Denial returns what the denied user, who has these permissions, may be told.
func (e *MissingPermission) Denial(user string, permissions []Permission) Denial {
	if e.Hidden {
		placeholder := *e
		placeholder.Resource = Resource{Namespace: "<namespace>", Group: "<group>", Name: "<name>", Kind: e.Resource.Kind}
		return Denial{User: user, Needs: placeholder.Grant()}
	}
	return Denial{User: user, Needs: e.Grant(), Namespaces: e.GrantedIn(permissions)}
}

// GrantedIn returns the first few namespaces in which permissions grant what is missing. Those with
// a wildcard are left out.
func (e *MissingPermission) GrantedIn(permissions []Permission) (namespaces []string) {
	const maxNamespaces = 5
	for _, p := range permissions {
		g := newGrant(p)
		r := e.Resource
		r.Namespace = g.namespace
		isOther := g.namespace != e.Resource.Namespace && !strings.Contains(g.namespace, "*")
		listable := e.Action == Read && g.read && g.overlaps(r)
		if isOther && (listable || g.covers(e.Action, r)) {
			namespaces = append(namespaces, g.namespace)
		}
	}
	slices.Sort(namespaces)
	namespaces = slices.Compact(namespaces)
	return namespaces[:min(len(namespaces), maxNamespaces)]
}

// DenialHeader has the [Denial] of a response with 403, whose body is that of Nacos.
const DenialHeader = "Nactor-Denial"

// Denial says why a user who has logged in was denied.
type Denial struct {
	User       string
	Needs      string   // a permission, or [AdminRole]; "" if it is not known
	Namespaces []string // where the user has that permission
}

// Encode returns the value of [DenialHeader].
func (d Denial) Encode() string {
	return url.Values{"user": {d.User}, "needs": {d.Needs}, "namespace": d.Namespaces}.Encode()
}

// DecodeDenial is the inverse of [Denial.Encode].
func DecodeDenial(header string) Denial {
	v, _ := url.ParseQuery(header) // what is malformed is left out
	return Denial{User: v.Get("user"), Needs: v.Get("needs"), Namespaces: v["namespace"]}
}
