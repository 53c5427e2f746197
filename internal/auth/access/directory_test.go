package access

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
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

	// A directory password that is tried during an outage counts once, and works afterwards.
	now, directory.err = now.Add(time.Hour), errors.New("down")
	for range 10 {
		expect("nacos", "three", rejected)
	}
	directory.err = nil
	expect("nacos", "three", "LDAP_nacos admin=false")

	// A password that stays rejected is rechecked ever less often, without counting as a guess, and works
	// after an unlock.
	directory.calls = 0
	for range 2 * time.Hour / directoryRecheck {
		expect("dave", "four", rejected)
		expect("dave", "four", rejected)
		now = now.Add(directoryRecheck)
	}
	if directory.calls != 12 { // after 0, 0.5, 1.5, 3.5, 7.5 and 15.5 minutes, and then every 15
		t.Errorf("the directory was asked %d times", directory.calls)
	}
	now = now.Add(time.Minute)
	expect("dave", "typo", rejected)
	directory.passwords["dave"] = "four"
	expect("dave", "four", "LDAP_dave admin=false")

	// All spellings of a name share one limit.
	for _, name := range []string{"alice", "Alice", "ALICE", "aLice", "alicE"} {
		expect(name, "guess", rejected)
	}
	expect("ALice", "guess", ThrottledError{time.Second}.Error())
}

func TestPlaceholderPasswordWithoutDirectory(t *testing.T) {
	p := newPasswordChecker(bcrypt.MinCost, nil)
	for _, c := range []struct {
		name, stored, given string
		want                error
	}{
		{"LDAP_bob", "nacos", "nacos", auth.ErrUnknownUser},
		{"LDAP_bob", "nacos", "nacos\x00nacos", auth.ErrUnknownUser}, // the same to bcrypt
		{"LDAP_bob", "changed", "changed", nil},
		{"bob", "nacos", "nacos", nil},
	} {
		if _, err := p.check(authtest.User(t, c.name, c.stored), Credentials{User: c.name, Password: c.given}, time.Now()); err != c.want {
			t.Errorf("%s with %q: %v", c.name, c.given, err)
		}
	}
}

// hungDirectory fails with the errors that it receives.
type hungDirectory chan error

func (d hungDirectory) Authenticate(string, string) (string, error) { return "", <-d }

// Logins that wait for the directory neither delay a cached password nor spend CPU on bcrypt.
func TestHungDirectory(t *testing.T) {
	local := authtest.User(t, "nacos", "local password")
	synctest.Test(t, func(t *testing.T) {
		directory := make(hungDirectory)
		p := newPasswordChecker(bcrypt.MinCost, directory)
		p.decoy = func() string { t.Error("compared with the decoy"); return "" }
		login := func() {
			if _, err := p.check(local, Credentials{User: local.Name, Password: "local password"}, time.Now()); err != nil {
				t.Error(err)
			}
		}
		login()
		for i := range 2 * maxRunning {
			go p.check(auth.User{}, Credentials{User: fmt.Sprint("user", i), Password: "x"}, time.Now())
		}
		synctest.Wait()
		login()
		for range 2 * maxRunning {
			directory <- errors.New("down")
		}
	})
}
