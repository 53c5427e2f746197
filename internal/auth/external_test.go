package auth

import (
	"fmt"
	"strings"
	"testing"
)

func TestSyncExternalUser(t *testing.T) {
	a := NewAccounts(Tables{
		Users: []User{{Name: "alice"}}, Roles: []Role{{"ops", "alice"}}, Permissions: []Permission{{"dev", ":*:*", "r"}},
	})
	login := func(id ExternalUser, want string) string {
		t.Helper()
		next, err := a.Apply(Rebind{Change: SyncExternalUser{ExternalUser: id}})
		if err != nil {
			t.Fatal(err)
		}
		a = next
		user, _ := a.Tables().AccountOf(id)
		var roles []string
		for _, r := range a.Tables().Roles {
			if r.User == user.Name {
				roles = append(roles, r.Name)
			}
		}
		if fmt.Sprint(roles) != want || !IsOIDCName(user.Name) || !ValidUserName(user.Name) || user.Name == NewBearer(id).Name {
			t.Errorf("%+v is %q with the roles %v, want %s", id, user.Name, roles, want)
		}
		return user.Name
	}
	claimed := []string{"ops", "dev", "dev", "unknown", AdminRole}
	alice := login(ExternalUser{Issuer: "a", Subject: "1", Name: "alice", Roles: claimed}, "[dev ops]")
	if renamed := login(ExternalUser{Issuer: "a", Subject: "1", Name: "bob", Admin: true}, "[ROLE_ADMIN]"); renamed != alice {
		t.Errorf("a new display name made %s into %s", alice, renamed)
	}
	for _, other := range []ExternalUser{
		{Issuer: "a", Subject: "2", Name: "alice"}, {Issuer: "b", Subject: "1", Name: "alice"}, {Issuer: "a", Subject: "3", Name: alice},
		{Issuer: "a", Subject: "4", Name: "\n\xff🚀" + strings.Repeat("张", 99)},
	} {
		if login(other, "[]") == alice {
			t.Errorf("%+v got another's account", other)
		}
	}
	login(ExternalUser{Issuer: "a", Subject: "1"}, "[]") // although it is the last administrator
}
