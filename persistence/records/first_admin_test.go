package records

import (
	"fmt"
	"testing"
	"time"

	"nactor/internal/auth"
)

func TestNacosTokenOfFirstAdministrator(t *testing.T) {
	const ttl = 5 * time.Hour
	now := time.Now()
	nacos := auth.User{Name: "nacos", Hash: "1", Since: now.Unix()}
	first, plain := auth.FirstAdmin{User: nacos}, auth.CreateUser{User: auth.User{Name: "nacos", Hash: "2"}}
	type changes = []auth.Change
	for name, tt := range map[string]struct {
		changes  changes
		accepted bool
	}{
		"from the settings":    {changes{first}, true},
		"while stopped":        {changes{auth.MakeAdmin{User: nacos}}, true},
		"while running":        {changes{auth.CreateUser{User: nacos, Admin: true}}, true},
		"no administrator":     {changes{plain}, false},
		"promoted namesake":    {changes{plain, first}, false},
		"deleted namesake":     {changes{plain, auth.RemoveUser{Name: "nacos"}, first}, false},
		"after any other user": {changes{auth.CreateUser{User: auth.User{Name: "ann"}}, auth.RemoveUser{Name: "ann"}, first}, false},
		"after a revocation":   {changes{first, auth.RevokeTokens{Name: "nacos"}}, false},
		"after a new password": {changes{first, auth.SetPassword{User: plain.User}}, false},
	} {
		accounts := newWriter(t, open(t, t.TempDir())).accounts
		for i, c := range tt.changes {
			if _, removal := c.(auth.RemoveUser); !removal { // old releases set no cutoff when they remove a user
				c = auth.Rebind{Change: c, Now: now, TTL: ttl, Nonce: fmt.Sprint(i)}
			}
			if err := accounts.Change(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		token := auth.Claims{User: "nacos", Expires: now.Add(ttl - 10*time.Minute)}
		if _, err := accounts.Accounts().CheckToken(token, ttl); (err == nil) != tt.accepted {
			t.Errorf("%s: got %v, want accepted %t", name, err, tt.accepted)
		}
		token.AccountID = "of another store"
		if _, err := accounts.Accounts().CheckToken(token, ttl); err == nil {
			t.Errorf("%s: the token of another account is accepted", name)
		}
	}
}
