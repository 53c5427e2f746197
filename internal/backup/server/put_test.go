package server

import (
	"slices"
	"testing"

	"nactor/internal/auth"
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
			s := &Server{Access: control}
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
