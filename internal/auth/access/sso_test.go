package access

import (
	"cmp"
	"context"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
)

// fakeProvider accepts the token "valid".
type fakeProvider struct {
	identity auth.ExternalUser
	expires  time.Time
	calls    int
}

func (p *fakeProvider) Verify(_ context.Context, token string) (auth.ExternalUser, time.Time, error) {
	p.calls++
	if token != "valid" {
		return auth.ExternalUser{}, time.Time{}, auth.ErrTokenInvalid
	}
	return p.identity, p.expires, nil
}

var (
	developer = auth.ExternalUser{Issuer: "i", Subject: "s", Name: "nacos", Roles: []string{"dev"}}
	devReads  = auth.Permission{Role: "dev", Resource: ":*:*", Action: "r"}
	orders    = auth.Resource{Namespace: "public", Group: "g", Name: "orders"}
)

func ssoControl(t testing.TB, p Provider, now func() time.Time) *Control {
	return New(Config{
		Required: true, Provider: p, BcryptCost: bcrypt.MinCost, Now: now,
		Secret: func() (auth.Secret, error) { return make(auth.Secret, 32), nil },
		Store: authtest.New(t, auth.FirstAdmin{User: authtest.User(t, "nacos", "local password")},
			auth.AddRole{Role: auth.Role{Name: "dev", User: "nacos"}}, auth.AddPermission{Permission: devReads}),
	})
}

func TestLoginAs(t *testing.T) {
	p := &fakeProvider{}
	c := ssoControl(t, p, nil)
	s, err := c.LoginAs(t.Context(), developer, netip.IPv6Loopback())
	if err != nil || s.Admin {
		t.Fatal(s, err)
	}
	caller, err := c.Authenticate(t.Context(), Credentials{Token: []byte(s.Token)})
	if err != nil || !caller.Allows(auth.Read, orders) || p.calls > 0 {
		t.Errorf("%v, %v after %d calls of the provider", caller, err, p.calls)
	}

	// The account never has a password, not even one that an older release has stored.
	if _, err := c.NewUser(s.User, "a password", false); err == nil {
		t.Error("a local user may have its name")
	}
	if err := c.Change(t.Context(), auth.SetPassword{User: authtest.User(t, s.User, "a password")}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Login(t.Context(), Credentials{User: s.User, Password: "a password"}); err != auth.ErrUnknownUser {
		t.Errorf("login with a password: %v", err)
	}

	// The next login after a deletion has the same name, and does not revive the token.
	if err := c.Change(t.Context(), auth.RemoveUser{Name: s.User}); err != nil {
		t.Fatal(err)
	}
	again, err := c.LoginAs(t.Context(), developer, netip.IPv6Loopback())
	if err != nil || again.User != s.User {
		t.Fatal(again, err)
	}
	for token, want := range map[string]error{s.Token: auth.ErrTokenExpired, again.Token: nil} {
		if _, err := c.Authenticate(t.Context(), Credentials{Token: []byte(token)}); err != want {
			t.Errorf("after the deletion: got %v, want %v", err, want)
		}
	}
}

func TestProviderToken(t *testing.T) {
	now := time.Now()
	p := &fakeProvider{identity: developer, expires: now.Add(bearerTTL + time.Second)}
	c := ssoControl(t, p, func() time.Time { return now })
	before := c.Accounts()
	var caller Caller
	for _, step := range []struct {
		wait  time.Duration
		calls int
	}{{0, 1}, {bearerTTL - 1, 1}, {1, 2}, {time.Second, 3}} { // verified again after the TTL, and when it expires
		now = now.Add(step.wait)
		var err error
		caller, err = c.Authenticate(t.Context(), Credentials{Token: []byte("valid")})
		if err != nil || p.calls != step.calls || caller.Admin() || !caller.Allows(auth.Read, orders) || caller.Allows(auth.Write, orders) {
			t.Fatalf("%+v: %v, %v after %d calls", step, caller, err, p.calls)
		}
	}
	if c.Accounts() != before {
		t.Error("a token changed the accounts")
	}
	id := caller.Identity()
	mayRead := func() bool {
		accounts := c.Accounts().For(id.Bearer)
		return accounts.Current(id) && accounts.Allows(id.User, auth.Read, orders)
	}
	subscribed := mayRead()
	if err := c.Change(t.Context(), auth.RemovePermission{Permission: devReads}); err != nil {
		t.Fatal(err)
	}
	if !subscribed || mayRead() {
		t.Error("a subscriber does not follow the permissions of its role")
	}
}

func BenchmarkAuthenticateWithProvider(b *testing.B) {
	p := &fakeProvider{identity: developer, expires: time.Now().Add(time.Hour)}
	for _, c := range []struct {
		name     string
		provider Provider
		token    string
	}{{"no provider", nil, ""}, {"own token", p, ""}, {"provider's token", p, "valid"}} {
		control := ssoControl(b, c.provider, nil)
		s, err := control.LoginAs(b.Context(), developer, netip.IPv6Loopback())
		if err != nil {
			b.Fatal(err)
		}
		cred := Credentials{Token: []byte(cmp.Or(c.token, s.Token))}
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				if _, err := control.Authenticate(b.Context(), cred); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
