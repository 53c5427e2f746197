package observer

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// CopyAccounts makes the accounts of this cluster those of the Java nodes, where these lead and keep them in
// themselves: clients sign in at any node.
func (o *Observer) CopyAccounts(ctx context.Context, ours auth.Store) error {
	java := o.Java()
	if !o.Lead().Java || len(java) == 0 {
		return nil
	}
	theirs, err := o.accounts(ctx, java[0])
	if err == nil && !reflect.DeepEqual(theirs, ours.Accounts().Tables()) {
		err = ours.Change(ctx, auth.Adopt{Tables: theirs})
	}
	if err != nil {
		return fmt.Errorf("copy the users of the Java nodes: %w", err)
	}
	return nil
}

// KnowAccounts is an error unless the Java nodes have all users of this cluster, which would forget the
// others as soon as they lead.
func (o *Observer) KnowAccounts(ctx context.Context, ours *auth.Accounts) error {
	java := o.Java()
	if len(java) == 0 {
		return nil // SetLead says so
	}
	theirs, err := o.accounts(ctx, java[0])
	if err != nil {
		return naming.Unavailable("look which users the Java nodes have: %w; try again in a moment", err)
	}
	there := auth.NewAccounts(theirs)
	for _, u := range ours.Tables().Users {
		if _, found := there.User(u.Name); !found {
			return naming.Unavailable("the Java nodes lack the user %s: create it there, and try again", u.Name)
		}
	}
	return nil
}

// accounts returns those of a Java node, which lists them in any order.
func (o *Observer) accounts(ctx context.Context, node string) (auth.Tables, error) {
	c := o.Client.Catalog(node)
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
