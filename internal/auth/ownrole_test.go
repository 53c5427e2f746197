package auth

import (
	"slices"
	"strings"
	"testing"
)

func TestCreateUserWithPermissions(t *testing.T) {
	readOnly := []Permission{{Resource: "prod:*:config/*", Action: "r"}}
	long := strings.Repeat("订", maxUserName-1)
	a := NewAccounts(Tables{Permissions: []Permission{{"Carl-role", "*", "rw"}, {"carl-role2", "*", "rw"}}})
	for name, role := range map[string]string{"carl": "carl-role3", long + "a": "", long + "b": ""} {
		var err error
		if a, err = a.Apply(CreateUser{User: User{Name: name}, Permissions: readOnly}); err != nil {
			t.Fatal(err)
		}
		got := a.Permissions(name)
		if len(got) != 1 || got[0].Action != "r" || checkName("role", got[0].Role, maxRole) != nil || role != "" && got[0].Role != role {
			t.Errorf("%s has %+v", name, got)
		}
	}
	invalid := append(readOnly, Permission{Resource: "*", Action: "x"})
	if _, err := a.Apply(CreateUser{User: User{Name: "bad"}, Permissions: invalid}); err == nil {
		t.Error("a user was created without one of its permissions")
	}
}

func TestOwnRoleEndsWithItsUser(t *testing.T) {
	shared := []Permission{{"carl-team", "*", "r"}, {"readers", "*", "r"}, {"carl-unused", "*", "r"}}
	a, err := NewAccounts(Tables{
		Users:       []User{{Name: "carl"}, {Name: "ann"}},
		Roles:       []Role{{"carl-prod", "carl"}, {"carl-team", "carl"}, {"carl-team", "ann"}, {"readers", "carl"}},
		Permissions: append([]Permission{{"carl-prod", "*", "rw"}}, shared...),
	}).Apply(RemoveUser{Name: "carl"})
	if err != nil {
		t.Fatal(err)
	}
	if got := a.Tables().Permissions; !slices.Equal(got, shared) {
		t.Errorf("%+v", got)
	}
}
