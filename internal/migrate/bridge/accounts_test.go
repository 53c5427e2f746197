package bridge

import (
	"slices"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/migrate/bridge/merge"
)

func TestLocalAdministratorsAreNamed(t *testing.T) {
	ops, ann := &object{name: "ops"}, &object{name: "ann"}
	ops.Local, ann.Local = merge.Fields{fieldRoles: auth.AdminRole}, merge.Fields{fieldRoles: "dev"}
	rest, own, _ := exemptAdministrators([]*object{ops, ann})
	if !slices.Equal(rest, []*object{ann}) || !slices.Equal(own, []string{"ops"}) {
		t.Errorf("%d users are compared, and %q are named; want only ann compared and ops named", len(rest), own)
	}
}
