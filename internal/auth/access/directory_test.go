package access

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
)

type fakeDirectory struct {
	passwords map[string]string
	err       error
	calls     int
}

func (d *fakeDirectory) Authenticate(user, password string) (string, error) {
	if d.calls++; d.err == nil && d.passwords[user] != password {
		return "", auth.ErrUnknownUser
	}
	return user, d.err
}

func TestDirectoryLogin(t *testing.T) {
	now := time.Now()
	directory := &fakeDirectory{passwords: map[string]string{"alice": "one", "bob": "two", "nacos": "three"}}
	c := New(Config{
		Required: true, Directory: directory, BcryptCost: bcrypt.MinCost, Now: func() time.Time { return now },
		Secret: func() (auth.Secret, error) { return make(auth.Secret, 32), nil },
		Store: authtest.New(t, auth.FirstAdmin{User: authtest.User(t, "nacos", "local password")},
			auth.CreateUser{User: authtest.User(t, "LDAP_bob", "nacos"), Admin: true}), // as Nacos creates it
	})
	expect := func(user, password, want string) {
		t.Helper()
		s, err := c.Login(t.Context(), Credentials{From: netip.IPv6Loopback(), User: user, Password: password})
		got := fmt.Sprint(s.User, " admin=", s.Admin)
		if err != nil {
			got = err.Error()
		} else if caller, err := c.Authenticate(t.Context(), Credentials{Token: []byte(s.Token)}); err != nil || caller.Name != s.User {
			t.Errorf("the token of %s: %v, %v", user, caller, err)
		}
		if got != want {
			t.Errorf("%s with %q: got %s, want %s", user, password, got, want)
		}
	}
	rejected := auth.ErrUnknownUser.Error()
	expect("alice", "one", "LDAP_alice admin=false")
	expect("alice", "one", "LDAP_alice admin=false")
	expect("nacos", "local password", "nacos admin=true")
	if directory.calls != 1 {
		t.Errorf("the directory was asked %d times", directory.calls)
	}
	expect("nacos", "three", "LDAP_nacos admin=false") // not the local administrator
	expect("bob", "two", "LDAP_bob admin=true")
	expect("LDAP_bob", "nacos", rejected)
	expect("bob", "nacos", rejected)
	expect("carol", "", rejected)

	directory.passwords["alice"] = "changed"
	now = now.Add(directoryCacheTTL)
	expect("alice", "one", rejected)

	// An outage locks no one out, and does not lift the limit on guessing local passwords.
	directory.err = errors.New("down")
	expect("alice", "changed", "down")
	expect("nacos", "local password", "nacos admin=true")
	for i := range 5 {
		expect("nacos", fmt.Sprint("guess", i), rejected)
	}
	expect("nacos", "guess", ThrottledError{time.Second}.Error())
	directory.err = nil
	expect("alice", "changed", "LDAP_alice admin=false")
}
