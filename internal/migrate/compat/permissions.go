package compat

import (
	"strings"

	"nactor/internal/auth"
)

// maxPermissions is more than a sample: each one that is missed locks an application out.
const maxPermissions = 100

// Permissions collects the permissions that grant less than in Nacos, which reads their resources as
// regular expressions. The zero value is empty.
type Permissions struct{ expressions, dotStars sample }

// Add adds a permission. A dot alone does not count, because most names have one.
func (c *Permissions) Add(p auth.Permission) {
	name := p.Resource + "=" + p.Action
	if p.Role != "" {
		name += " of role " + p.Role
	}
	switch {
	case strings.ContainsAny(p.Resource, `|()[]{}+?^$\`):
		c.expressions.addUpTo(maxPermissions, name)
	case strings.Contains(p.Resource, ".*"):
		c.dotStars.addUpTo(maxPermissions, name)
	}
}

// Findings returns what will not work.
func (c *Permissions) Findings() (out []Finding) {
	if c.expressions.count > 0 {
		out = append(out, note("permissions",
			"permissions are regular expressions, which Nactor takes literally, so their users are denied ("+c.expressions.String()+")",
			"unless they are meant literally, add one permission for each alternative on Nactor's Users page, "+
				"with * as the only wildcard, and then remove these"))
	}
	if c.dotStars.count > 0 {
		out = append(out, note("permissions",
			"permissions have .*, which in Nactor is no regular expression, and matches only at a dot ("+c.dotStars.String()+")",
			"unless a dot is meant, add them on Nactor's Users page with * in place of .*, and then remove these"))
	}
	return out
}
