package javanodes

import (
	"context"
	"iter"
	"net/http"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

type noAccounts struct{}

func (noAccounts) Contents(context.Context, backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(func(*backup.Object, error) bool) {}
}

// Whoever changes the default administrator of a returning node does not keep it.
func TestAccountChangesAreDiscarded(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		address := t.Cluster(1, distrotest.Options{})[0].Address
		java, named := t.Client().Node(address).API(), ""
		copier := &AccountCopier{From: noAccounts{}, Java: java, Discarded: func(s string) { named += s }}
		for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
			if err := proctest.OK(t.Send(address, method, "/nacos/v1/auth/users?username=nacos&password=chosen")); err != nil {
				t.Fatal(err)
			}
			named = ""
			if _, err := copier.Copy(t.Context()); err != nil || !strings.Contains(named, `user "nacos"`) || strings.Contains(named, "chosen") {
				t.Errorf("%s: got the report %q, want only the user's name: %v", method, named, err)
			}
			if got, err := java.Accounts(t.Context()); len(got.Users) != 1 || strings.Contains(got.Users[0].Hash, "chosen") {
				t.Errorf("%s: got the users %v, want one with a random password: %v", method, got.Users, err)
			}
		}
		if _, secured, err := java.Clock(t.Context()); secured.IsZero() {
			t.Errorf("the end of the default password is not recorded: %v", err)
		}
	})
}
