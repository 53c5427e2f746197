package configs

import "nactor/internal/naming"

// Scope is what a [Capacity] is for: a group of the public namespace, all of another namespace, or, with
// neither, everything.
type Scope struct{ Group, Namespace string }

// ScopeOf returns the scope that counts for a configuration, beside that of everything.
func ScopeOf(k Key) Scope {
	if k.Namespace != "" {
		return Scope{Namespace: k.Namespace}
	}
	return Scope{Group: k.Group}
}

// Has reports whether a configuration counts in a scope.
func (s Scope) Has(k Key) bool { return s == Scope{} || s == ScopeOf(k) }

// Capacity is what an operator lets a scope hold. 0 is no limit, but for everything, which holds
// [MaxConfigs].
type Capacity struct {
	Quota        int `json:"quota,omitempty"`        // configurations
	MaxSize      int `json:"maxSize,omitempty"`      // bytes of a text
	MaxAggrCount int `json:"maxAggrCount,omitempty"` // kept and shown: there are no aggregated configurations
	MaxAggrSize  int `json:"maxAggrSize,omitempty"`
}

// MaxConfigs is how many configurations there can be, unless an operator says otherwise.
const MaxConfigs = 100_000

// Admit refuses a text that is too large for a scope, or new ones that are too many. had is how many
// configurations are there.
func (c Capacity) Admit(s Scope, size, had, added int) error {
	if s == (Scope{}) && c.Quota == 0 {
		c.Quota = MaxConfigs
	}
	where := "the server"
	switch {
	case s.Namespace != "":
		where = "namespace " + s.Namespace
	case s.Group != "":
		where = "group " + s.Group
	}
	switch {
	case c.MaxSize > 0 && size > c.MaxSize:
		return naming.Rejected("the text has %d bytes, a text of %s has at most %d", size, where, c.MaxSize)
	case c.Quota > 0 && added > 0 && had+added > c.Quota:
		return naming.Rejected("%s has %d configurations, at most %d are allowed", where, had, c.Quota)
	}
	return nil
}
