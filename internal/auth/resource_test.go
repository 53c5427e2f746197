package auth

import (
	"strings"
	"testing"
)

func accountsWith(resource, action string) *Accounts {
	return NewAccounts(Tables{Users: []User{{Name: "u"}}, Roles: []Role{{"P", "u"}}, Permissions: []Permission{{"P", resource, action}}})
}

// However its resource is spelled, a permission grants only its actions.
func TestPermissionGrantsOnlyItsActions(t *testing.T) {
	for _, resource := range []string{"*", "pub*", ":*", "public:*", "*:*", "*:*:*", ":*:*", "public:G:*", "public:G:*/s"} {
		for _, actions := range []string{"r", "w", "rw", ""} {
			a := accountsWith(resource, actions)
			for _, kind := range []Kind{Service, Config, AI} {
				r := Resource{"public", "G", "s", kind}
				got := [3]bool{a.Allows("u", Read, r), a.CanList("u", r), a.Allows("u", Write, r)}
				reads, writes := strings.Contains(actions, "r"), strings.Contains(actions, "w")
				if want := [3]bool{reads, reads, writes}; got != want {
					t.Errorf("%q on %q may read, list and write %s: %v, want %v", actions, resource, r.path(), got, want)
				}
			}
		}
	}
}

// A permission for a part of a listing allows a filtered list, but not all of it.
func TestPermissionForListing(t *testing.T) {
	listing := Resource{"dev", "G", "app*", Config}
	for resource, want := range map[string]struct{ part, all bool }{
		"dev:*":              {true, true},
		"dev:G:config/a*":    {true, true},
		"dev:G:config/app1":  {true, false},
		"dev:*:config/apps*": {true, false},
		"dev:G:config/db*":   {},
		"dev:G:naming/*":     {},
		"dev:G:ai/*":         {},
		"dev:g:*":            {},
		"dev2:*:*":           {},
		"de:*":               {},
		"dev":                {},
		":*:*":               {},
	} {
		a := accountsWith(resource, "r")
		if part, all := a.CanList("u", listing), a.Allows("u", Read, listing); part != want.part || all != want.all {
			t.Errorf("%q may read a part: %t, all: %t; want %+v", resource, part, all, want)
		}
	}
}
