package server

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/auth/authtest"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// A user is restored with its password hash and roles. An existing user is kept unless Overwrite is
// set, and the caller's own account is always kept.
func TestPutUser(t *testing.T) {
	hash := func(password string) string { return authtest.User(t, "", password).Hash }
	control, _ := accesstest.Control(t, nil)
	existing, _ := control.Accounts().User(accesstest.Reader)
	for _, c := range []struct {
		name    string
		user    backup.User
		opts    PutOptions
		kind    errdefs.Kind // 0 for no error
		outcome backup.Outcome
		differs bool
		roles   []string // afterwards; the reader starts with R
	}{
		{"no hash", backup.User{Name: "new", Hash: "secret"}, PutOptions{}, errdefs.KindInvalid, "", false, nil},
		{"dry run", backup.User{Name: "new", Hash: hash("p")}, PutOptions{DryRun: true}, 0, backup.Created, false, nil},
		{"new", backup.User{Name: "new", Hash: hash("p"), Roles: []string{"W"}}, PutOptions{}, 0, backup.Created, false, []string{"W"}},
		{"the same, with an extra role", backup.User{Name: accesstest.Reader, Hash: existing.Hash, Roles: []string{"R", "W"}}, PutOptions{}, 0, backup.Updated, false, []string{"R", "W"}},
		{"another password", backup.User{Name: accesstest.Reader, Hash: hash("p"), Roles: []string{"X"}}, PutOptions{}, 0, "", true, []string{"R", "W"}},
		{"overwritten", backup.User{Name: accesstest.Reader, Hash: hash("p"), Roles: []string{"X"}}, PutOptions{Overwrite: true}, 0, backup.Updated, false, []string{"R", "W", "X"}},
		{"the caller", backup.User{Name: accesstest.Admin, Hash: hash("p")}, PutOptions{Overwrite: true, By: configs.Author{User: accesstest.Admin}}, 0, "", false, []string{auth.AdminRole}},
		{"an import adds the roles of an administrator of both servers",
			backup.User{Name: accesstest.Admin, Hash: hash(accesstest.Admin), Roles: []string{auth.AdminRole, "X"}},
			PutOptions{Import: true}, 0, backup.Updated, false, []string{auth.AdminRole, "X"}},
		{"an import promotes nobody", backup.User{Name: "new", Hash: hash("q"), Roles: []string{auth.AdminRole}},
			PutOptions{Import: true}, 0, "", true, []string{"W"}},
		{"an administrator whose password is its name", backup.User{Name: "root", Hash: hash("root"), Roles: []string{auth.AdminRole}}, PutOptions{}, errdefs.KindRejected, "", false, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &Server{Access: control, Configs: withConfigs(t).Configs}
			result, err := s.Put(t.Context(), &backup.Object{User: &c.user}, c.opts)
			if errdefs.KindOf(err) != c.kind || (err != nil) != (c.kind != 0) {
				t.Fatalf("%v, want kind %v", err, c.kind)
			}
			if result.Outcome != c.outcome || len(result.Differs) > 0 != c.differs {
				t.Errorf("%+v", result)
			}
			if u, _ := control.Accounts().User(c.opts.By.User); u.Hash == c.user.Hash {
				t.Error("the caller's password was replaced")
			}
			var roles []string
			for _, r := range control.Accounts().Tables().Roles {
				if r.User == c.user.Name {
					roles = append(roles, r.Name)
				}
			}
			if !slices.Equal(roles, c.roles) {
				t.Errorf("has roles %v, want %v", roles, c.roles)
			}
		})
	}
	if u, _ := control.Accounts().User(accesstest.Reader); u.Hash == existing.Hash {
		t.Error("the password was not overwritten")
	}
}

func TestImportKeepsTokens(t *testing.T) {
	now := time.Now()
	server := func() *Server {
		control, _ := accesstest.Control(t, func(c *access.Config) { c.Now = func() time.Time { return now } })
		return &Server{Access: control, Configs: withConfigs(t).Configs}
	}
	primary, standby := server(), server()
	change := func(s *Server, c auth.Change) {
		t.Helper()
		now = now.Add(time.Minute)
		if err := s.Access.Change(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	imports, overwrites := PutOptions{Import: true}, PutOptions{Import: true, Overwrite: true}
	expect := func(when string, opts PutOptions, accepted, differs bool) {
		t.Helper()
		users, err := primary.List(backup.Users, "")
		if err != nil {
			t.Fatal(err)
		}
		result, err := standby.Put(t.Context(), users[0], opts)
		if err != nil || (len(result.Differs) > 0) != differs {
			t.Fatalf("%s: %+v, %v", when, result, err)
		}
		current, err := standby.Access.Accounts().CheckToken(primary.Access.Accounts().Claims("app", now.Add(time.Hour)), time.Hour)
		if (err == nil) != accepted || current != accepted {
			t.Errorf("%s: the standby responds to the primary's token with %t, %v", when, current, err)
		}
	}
	change(primary, auth.CreateUser{User: authtest.User(t, "app", "first")})
	expect("restored", PutOptions{}, false, false)
	expect("imported over the restored user", overwrites, true, false)
	standby = server()
	expect("imported", imports, true, false)
	change(primary, auth.SetPassword{User: authtest.User(t, "app", "second")})
	expect("with a new password", overwrites, true, false)
	change(primary, auth.RevokeTokens{Name: "app"})
	expect("revoked on the primary", imports, false, true)
	expect("and overwritten", overwrites, true, false)
	change(standby, auth.RevokeTokens{Name: "app"})
	expect("revoked on the standby", overwrites, false, false)
	change(primary, auth.SetPassword{User: authtest.User(t, "app", "third")})
	expect("and then given a new password on the primary", overwrites, false, false)
	change(standby, auth.SetPassword{User: authtest.User(t, "app", "fourth")})
	expect("or on the standby", overwrites, false, false)
	change(standby, auth.RemoveUser{Name: "app"})
	expect("deleted on the standby", imports, false, false)
	change(standby, auth.RemoveUser{Name: "app"})
	change(standby, auth.CreateUser{User: authtest.User(t, "app", "fifth")})
	expect("deleted and created again on the standby", overwrites, false, false)
	standby = server()
	change(standby, auth.CreateUser{User: authtest.User(t, "app", "fifth")})
	expect("imported over a namesake", overwrites, true, false)

	forged := backup.User{Name: "other", Hash: authtest.User(t, "", "p").Hash, Binding: auth.Binding{AccountID: "x"}}
	if _, err := standby.Put(t.Context(), &backup.Object{User: &forged}, imports); errdefs.KindOf(err) != errdefs.KindInvalid {
		t.Errorf("an invalid binding: %v", err)
	}
}
