package access

import (
	"errors"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
)

// unboundToken returns a token as Java nodes issue it.
func (r *fixture) unboundToken(t *testing.T, user string) []byte {
	t.Helper()
	secret, err := r.cfg.Secret()
	if err != nil {
		t.Fatal(err)
	}
	return []byte(secret.Sign(auth.Claims{User: user, Expires: r.now.Add(r.cfg.TTL)}))
}

// Tokens end for good, even within the second of their issue, and later ones work.
func TestEndedTokens(t *testing.T) {
	const password = "the password"
	for name, tt := range map[string]struct {
		admin   bool
		changes func(same, rehashed auth.User) []auth.Change
	}{
		"deleted and created again": {false, func(_, rehashed auth.User) []auth.Change {
			return []auth.Change{auth.RemoveUser{Name: "app"}, auth.CreateUser{User: rehashed}}
		}},
		"deleted and restored": {false, func(same, _ auth.User) []auth.Change {
			return []auth.Change{auth.RemoveUser{Name: "app"}, auth.CreateUser{User: same}}
		}},
		"revoked, and a later password change": {false, func(_, rehashed auth.User) []auth.Change {
			return []auth.Change{auth.RevokeTokens{Name: "app"}, auth.SetPassword{User: rehashed}}
		}},
		"an administrator's password changed and restored": {true, func(same, rehashed auth.User) []auth.Change {
			return []auth.Change{auth.SetPassword{User: rehashed}, auth.SetPassword{User: same}}
		}},
		"promoted with a new password": {false, func(_, rehashed auth.User) []auth.Change {
			return []auth.Change{auth.MakeAdmin{User: auth.User{Name: "app", Hash: rehashed.Hash}}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t)
			user := r.user(t, "app", password)
			r.change(t, auth.CreateUser{User: user, Admin: tt.admin})
			tokens := func() map[string][]byte {
				return map[string][]byte{"ours": r.token(t, "app", password), "unbound": r.unboundToken(t, "app")}
			}
			expect := func(when string, tokens map[string][]byte, want error) {
				t.Helper()
				for kind, token := range tokens {
					if _, err := r.authenticate(token); !errors.Is(err, want) {
						t.Errorf("%s token %s: %v, want %v", kind, when, err, want)
					}
				}
			}
			old := tokens()
			expect("at first", old, nil)
			r.change(t, tt.changes(user, r.user(t, "app", password))...)
			expect("after the change", old, auth.ErrTokenExpired)
			r.now = r.now.Add(time.Second)
			expect("issued later", tokens(), nil)
			r.cfg.TTL = time.Minute
			expect("with a shorter lifetime", old, auth.ErrTokenExpired)
		})
	}
}

func TestDemotionRevivesNoToken(t *testing.T) {
	r := start(t)
	r.change(t, auth.CreateUser{User: r.user(t, "boss", "leaked"), Admin: true})
	tokens := [][]byte{r.token(t, "boss", "leaked"), r.unboundToken(t, "boss")}
	subscriber := auth.Identity{User: "boss", AccountID: r.Accounts().Binding("boss").AccountID}
	r.change(t, auth.SetPassword{User: r.user(t, "boss", "rotated")}, auth.RemoveRole{Role: auth.Role{Name: auth.AdminRole, User: "boss"}})
	for _, token := range tokens {
		if _, err := r.authenticate(token); !errors.Is(err, auth.ErrTokenExpired) {
			t.Error(err)
		}
	}
	if r.Accounts().Current(subscriber) {
		t.Error("the old token's subscriptions go on")
	}
}

// Java nodes change users, but not their bindings.
func TestChangesWithoutRebinding(t *testing.T) {
	r := start(t)
	write := func(changes ...auth.Change) {
		t.Helper()
		for _, c := range changes {
			if err := r.store.Change(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(auth.CreateUser{User: r.user(t, "app", "secret")})
	revoked := r.token(t, "app", "secret")
	r.change(t, auth.RevokeTokens{Name: "app"})
	valid := r.token(t, "app", "secret")
	write(auth.ReplaceAll{Tables: r.Accounts().Tables()})
	if _, err := r.authenticate(revoked); err == nil {
		t.Error("a copy of the Java nodes' users revives a token")
	}
	if _, err := r.authenticate(valid); err != nil {
		t.Errorf("a copy of the Java nodes' users ends a token: %v", err)
	}
	write(auth.RemoveUser{Name: "app"}, auth.CreateUser{User: r.user(t, "app", "secret")})
	if _, err := r.authenticate(valid); err == nil {
		t.Error("a token applies to a later user of the same name")
	}
}

func TestBindingsOfDeletedUsersExpire(t *testing.T) {
	r := start(t)
	r.change(t, auth.RemoveUser{Name: "ann"})
	r.now = r.now.Add(r.cfg.TTL + time.Second)
	r.change(t, auth.RevokeTokens{Name: "nacos"})
	if b := r.Accounts().Stored().Bindings; len(b) != 1 || b[0].User != "nacos" {
		t.Errorf("%+v", b)
	}
}

func TestOldTokenCannotSetThePassword(t *testing.T) {
	r := start(t)
	caller := func(token []byte) Caller {
		t.Helper()
		c, err := r.authenticate(token)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	ours, unbound := r.token(t, "ann", "battery"), r.unboundToken(t, "ann")
	onStaleNode := caller(ours)
	r.change(t, auth.SetPassword{User: r.user(t, "ann", "rotated")})
	for _, token := range [][]byte{ours, unbound} {
		if err := caller(token).MaySetPassword("ann"); !errors.Is(err, auth.ErrTokenExpired) {
			t.Error(err)
		}
	}
	if err := r.Change(t.Context(), onStaleNode.PasswordChange(r.user(t, "ann", "stolen"))); !errors.Is(err, auth.ErrTokenExpired) {
		t.Errorf("on a node that has not seen the change: %v", err)
	}
	owner := caller(r.token(t, "ann", "rotated"))
	if err := owner.MaySetPassword("ann"); err != nil {
		t.Error(err)
	}
	r.change(t, owner.PasswordChange(r.user(t, "ann", "chosen")))
}

// A namesake that a Java node has deleted leaves no binding.
func TestUnboundTokensOfANewUser(t *testing.T) {
	for _, restored := range []bool{false, true} {
		r := start(t)
		old := r.unboundToken(t, "app")
		r.now = r.now.Add(time.Minute)
		r.change(t, auth.CreateUser{User: r.user(t, "app", "secret"), Restored: restored})
		if _, err := r.authenticate(old); (err == nil) != restored {
			t.Errorf("restored %t: an earlier token: %v", restored, err)
		}
		r.now = r.now.Add(-2 * time.Second)
		if _, err := r.authenticate(r.unboundToken(t, "app")); err != nil {
			t.Errorf("restored %t: a login at a node with a slow clock: %v", restored, err)
		}
	}
}

func TestCopiesOfJavaUsers(t *testing.T) {
	r := start(t)
	admins := r.Accounts().Tables()
	copyWith := func(users ...auth.User) {
		r.now = r.now.Add(time.Minute)
		r.change(t, auth.ReplaceAll{Tables: auth.Tables{Users: append(users, admins.Users...), Roles: admins.Roles}})
	}
	expect := func(what string, token []byte, want error) {
		t.Helper()
		if _, err := r.authenticate(token); err != want {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	unbound := r.unboundToken(t, "app")
	copyWith(authtest.User(t, "app", "one"))
	expect("a login before the copy", unbound, nil)
	ours := r.token(t, "app", "one")
	copyWith(authtest.User(t, "app", "two"))
	expect("perhaps created again between two copies", ours, auth.ErrTokenExpired)
	copyWith()
	copyWith(authtest.User(t, "app", "three"))
	expect("a deleted namesake", unbound, auth.ErrTokenExpired)
	expect("the new user", r.unboundToken(t, "app"), nil)
}
