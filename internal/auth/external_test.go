package auth

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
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
		if fmt.Sprint(roles) != want || !IsOIDCName(user.Name) || CheckUserName(user.Name) != nil || user.Name == NewBearer(id).Name {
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

func TestExternalAccountsAreLimited(t *testing.T) {
	person := func(n int) ExternalUser { return ExternalUser{Subject: fmt.Sprint(n)} }
	a := NewAccounts(Tables{Users: []User{{Name: "local"}}})
	login := func(id ExternalUser) error {
		next, err := a.Apply(Rebind{Change: SyncExternalUser{ExternalUser: id}, TTL: time.Hour})
		if err == nil {
			a = next
		}
		return err
	}
	for n := range maxExternalNoRoles + 5 {
		if err := login(person(n)); err != nil {
			t.Fatal(err)
		}
	}
	if s := a.Stored(); len(s.Users) != maxExternalNoRoles+1 || len(s.Bindings) != maxExternalNoRoles || s.Users[0].Name != "local" {
		t.Errorf("%d users and %d bindings", len(s.Users), len(s.Bindings))
	}

	var full Tables
	for n := range maxExternal {
		name := person(n).username("account")
		full.Users, full.Roles = append(full.Users, User{Name: name}), append(full.Roles, Role{"dev", name})
	}
	a = NewAccounts(full)
	if err := login(person(-1)); err == nil || !strings.Contains(err.Error(), "limit") {
		t.Errorf("beyond the limit: %v", err)
	}
	if err := errors.Join(login(person(7)), login(person(-1))); err != nil { // the first loses its role, and makes room
		t.Error(err)
	}
}
