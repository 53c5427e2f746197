package auth

import (
	"slices"

	"nactor/internal/naming"
)

// Everything is the resource of a permission that covers all services.
const Everything = "*:*:*"

// ServiceResource returns the resource of a service.
func ServiceResource(k naming.Key) Resource {
	return Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name}
}

// Readable returns the resources of the permissions that let a user read. With them, another node
// can filter its own data for the user.
func (a *Accounts) Readable(user string) (resources []string) {
	if m := a.members[user]; m != nil {
		for _, g := range m.grants {
			if g.read {
				resources = append(resources, g.resource)
			}
		}
	}
	return resources
}

// ServiceFilter returns a function that reports whether any of the resources covers a service. It
// returns nil if they cover all services.
func ServiceFilter(resources []string) func(naming.Key) bool {
	grants := make([]grant, len(resources))
	for i, resource := range resources {
		grants[i] = newGrant(Permission{Resource: resource, Action: string(Read)})
	}
	covers := func(k naming.Key) bool {
		return slices.ContainsFunc(grants, func(g grant) bool { return g.covers(Read, ServiceResource(k)) })
	}
	if covers(naming.Key{Namespace: "*", Group: "*", Name: "*"}) { // only wildcards match the literal names
		return nil
	}
	return covers
}
