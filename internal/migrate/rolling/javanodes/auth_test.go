package javanodes_test

import (
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/finding"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

// With authentication enabled, Preflight needs credentials too, and it detects the default secret
// key.
func TestPreflightWithAuth(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		for _, defaultKey := range []bool{false, true} {
			control, token := accesstest.Control(t, func(c *access.Config) {
				if defaultKey {
					c.Secret = func() (auth.Secret, error) { return auth.DecodeSecret(auth.DefaultNacosSecret), nil }
				}
			})
			java := t.Cluster(1, distrotest.Options{Auth: &distrotest.Auth{Control: control, IdentityKey: "k", IdentityValue: "v"}})[0]
			levels := func(c *distro.Client) map[string]finding.Level {
				members, err := javanodes.Survey(t.Context(), c, java.Address)
				if err != nil {
					t.Fatal(err)
				}
				out := map[string]finding.Level{}
				for _, f := range javanodes.Preflight(t.Context(), c, members) {
					out[f.Check] = f.Level
				}
				return out
			}
			want := finding.OK
			if defaultKey {
				want = finding.Warning
			}
			if l := levels(t.Client()); l["services"] != finding.Blocker || l["sign-in"] != want {
				t.Errorf("default key %t, anonymous: %v", defaultKey, l)
			}
			if l := levels(&distro.Client{HTTP: t.HTTP(), IdentityKey: "k", IdentityValue: "v"}); l["services"] != finding.OK {
				t.Errorf("default key %t, with the identity: %v", defaultKey, l)
			}
			if l := levels(&distro.Client{HTTP: t.HTTP(), Token: token(accesstest.Admin)}); !defaultKey && l["services"] != finding.OK {
				t.Errorf("with a token: %v", l)
			}
		}
	})
}
