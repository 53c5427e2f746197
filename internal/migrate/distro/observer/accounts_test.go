package observer

import (
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/auth/authtest"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/distrotest"
)

// The users of Java nodes are those of this cluster while they lead, and they do not lead before they have
// all of ours.
func TestAccounts(t *testing.T) {
	control, _ := accesstest.Control(t, nil)
	java := distrotest.Cluster(t, 1, distrotest.Options{SignIn: &distrotest.SignIn{Control: control, IdentityKey: "k", IdentityValue: "v"}})[0]
	ours := authtest.New(t, auth.CreateUser{User: auth.User{Name: "only here"}})
	o := &Observer{Config: Config{Client: &distro.Client{IdentityKey: "k", IdentityValue: "v"}}}
	o.seats.Store(&[]Seat{{Address: java.Address, Kind: Java}})
	o.lead.Note(Lead{}, 1)
	if err := o.KnowAccounts(t.Context(), ours.Accounts()); err == nil {
		t.Error("a user would be forgotten")
	}
	if err := o.CopyAccounts(t.Context(), ours); err != nil || ours.Accounts().HasAdmin() {
		t.Errorf("users are copied although this cluster leads: %v", err)
	}
	o.lead.Note(Lead{Java: true}, 2)
	if err := o.CopyAccounts(t.Context(), ours); err != nil {
		t.Fatal(err)
	}
	writer := auth.Resource{Namespace: "public", Group: "G", Name: "s"}
	if a := ours.Accounts(); !a.Admin(accesstest.Admin) || !a.Allows(accesstest.Writer, auth.Write, writer) || a.Allows("only here", auth.Read, writer) {
		t.Errorf("the accounts are %+v", a.Tables())
	}
	before := ours.Changed()
	if err := o.CopyAccounts(t.Context(), ours); err != nil {
		t.Fatal(err)
	}
	select {
	case <-before:
		t.Error("the same users are written again")
	default:
	}
	if err := o.KnowAccounts(t.Context(), ours.Accounts()); err != nil {
		t.Error(err)
	}
}
