package mirror

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"nactor/internal/auth"
)

// LocalAccounts are this cluster's accounts. Change must apply an [auth.Rebind], so that the tokens of
// a deleted user end for good.
type LocalAccounts interface {
	Accounts() *auth.Accounts
	Change(context.Context, auth.Change) error
}

// CopyAccounts replaces the local accounts with those in the Java nodes' embedded storage while the
// Java nodes lead, so that clients can log in at any node.
func (r *Reconciler) CopyAccounts(ctx context.Context, local LocalAccounts) error {
	java := r.JavaNodes()
	if !r.Lead().Java || len(java) == 0 {
		return nil
	}
	remote, err := r.fetchAccounts(ctx, java[0])
	if err == nil && !reflect.DeepEqual(remote, local.Accounts().Tables()) {
		err = local.Change(ctx, auth.ReplaceAll{Tables: remote})
	}
	if err != nil {
		return fmt.Errorf("copy the users of the Java nodes: %w", err)
	}
	return nil
}

// fetchAccounts returns a Java node's accounts. It sorts them, because Java lists them in any
// order.
func (r *Reconciler) fetchAccounts(ctx context.Context, node string) (auth.Tables, error) {
	c := r.Client.Catalog(node)
	defer c.Close()
	t, err := c.Accounts(ctx)
	slices.SortFunc(t.Users, func(a, b auth.User) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(t.Roles, func(a, b auth.Role) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.User, b.User))
	})
	slices.SortFunc(t.Permissions, func(a, b auth.Permission) int {
		return cmp.Or(strings.Compare(a.Role, b.Role), strings.Compare(a.Resource, b.Resource), strings.Compare(a.Action, b.Action))
	})
	return t, err
}
