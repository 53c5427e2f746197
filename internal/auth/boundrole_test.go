package auth

import (
	"slices"
	"strings"
	"testing"
)

func TestBoundRoles(t *testing.T) {
	id := ExternalUser{Issuer: "i", Subject: "s"}
	user := id.username("account")
	dev, ops := Role{"dev", user}, Role{"ops", user}
	login := func(claimed ...string) Change {
		return SyncExternalUser{ExternalUser: ExternalUser{Issuer: "i", Subject: "s", Roles: claimed}}
	}
	for name, c := range map[string]struct {
		stored  []Role
		changes []Change
		want    string // * marks a claimed role
	}{
		"bound":                    {nil, []Change{BindRole{dev}, Promote{user}, login()}, "ROLE_ADMIN dev"},
		"bound beside claimed":     {nil, []Change{BindRole{dev}, login("dev", "ops")}, "dev ops*"},
		"no longer claimed":        {nil, []Change{BindRole{dev}, login("dev", "ops"), login()}, "dev"},
		"claimed, then bound":      {nil, []Change{login("dev"), BindRole{dev}, BindRole{dev}, login()}, "dev"},
		"removed, then claimed":    {nil, []Change{BindRole{dev}, RemoveRole{dev}, login("dev")}, "dev*"},
		"removed from all":         {nil, []Change{BindRole{dev}, RemoveRole{Role{Name: "dev"}}, AddRole{dev}}, "dev*"},
		"deleted user":             {nil, []Change{BindRole{dev}, RemoveUser{Name: user}, login("dev")}, "dev*"},
		"stored by 0.3.0":          {[]Role{dev, {AdminRole, user}}, []Change{login()}, ""},
		"removed by SQL":           {[]Role{dev.marker()}, []Change{login("dev")}, "dev*"},
		"restored":                 {nil, []Change{AddRole{dev.marker()}, AddRole{dev}, AddRole{ops}, login()}, "dev"},
		"the provider has markers": {[]Role{ops, ops.marker(), {dev.marker().Name, "x"}}, []Change{login("dev", dev.marker().Name)}, "dev* ops"},
	} {
		a := NewAccounts(Tables{
			Users: []User{{Name: user}}, Roles: c.stored, Permissions: []Permission{{"dev", ":*:*", "r"}, {"ops", ":*:*", "w"}},
		})
		for _, change := range c.changes {
			var err error
			if a, err = a.Apply(change); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		var got []string
		for _, r := range a.Roles() {
			if r.Claimed {
				r.Name += "*"
			}
			got = append(got, r.Name)
		}
		if slices.Sort(got); strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if _, err := a.Apply(BindRole{dev.marker()}); err == nil {
			t.Errorf("%s: a marker was bound", name)
		}
	}
}
