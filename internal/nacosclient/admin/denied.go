package admin

import (
	"fmt"
	"strings"

	"nactor/internal/auth"
)

// DeniedError is a 403, with what to try. Nacos leaves its Denial empty.
type DeniedError struct {
	auth.Denial
	server, address, reason string
}

func (e *DeniedError) Error() string {
	return fmt.Sprintf("the server at %s denied the request (%.500s): %s with nactor login --server %s --user NAME",
		e.server, e.reason, e.advice(), e.address)
}

func (e *DeniedError) advice() string {
	const remedy = "Ask an administrator for it, or log in as another user"
	switch {
	case e.Needs == auth.AdminRole:
		return fmt.Sprintf("only administrators may do this, and %q is not one. Log in as one", e.User)
	case e.Needs != "":
		return fmt.Sprintf("%q lacks the permission %q. %s", e.User, e.Needs, remedy)
	case strings.Contains(e.reason, auth.ErrNotAllowed.Error()):
		return "this user lacks a permission. " + remedy
	}
	return "log in"
}
