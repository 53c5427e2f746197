package mirror

import (
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/auth/authtest"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

// Users are copied from the Java nodes while those lead.
func TestAccounts(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		control, _ := accesstest.Control(t, nil)
		java := t.Cluster(1, distrotest.Options{Auth: &distrotest.Auth{Control: control, IdentityKey: "k", IdentityValue: "v"}})[0]
		local := authtest.New(t, auth.CreateUser{User: auth.User{Name: "only here"}})
		r := &Reconciler{Config: Config{State: &mixed.State{}, Client: &distro.Client{HTTP: t.HTTP(), IdentityKey: "k", IdentityValue: "v"}}}
		r.SetPeers([]mixed.Peer{{Address: java.Address, Kind: mixed.Java}})
		r.UpdateLead(mixed.Lead{Version: 1})
		if err := r.CopyAccounts(t.Context(), local); err != nil || local.Accounts().HasAdmin() {
			t.Errorf("users are copied although this cluster leads: %v", err)
		}
		r.UpdateLead(mixed.Lead{Java: true, Version: 2})
		if err := r.CopyAccounts(t.Context(), local); err != nil {
			t.Fatal(err)
		}
		writer := auth.Resource{Namespace: "public", Group: "G", Name: "s"}
		if a := local.Accounts(); !a.Admin(accesstest.Admin) || !a.Allows(accesstest.Writer, auth.Write, writer) || a.Allows("only here", auth.Read, writer) {
			t.Errorf("the accounts are %+v", a.Tables())
		}
		before := local.Changed()
		if err := r.CopyAccounts(t.Context(), local); err != nil {
			t.Fatal(err)
		}
		select {
		case <-before:
			t.Error("the same users are written again")
		default:
		}
	})
}
