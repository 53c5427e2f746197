package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/nacosclient"
)

const usersPath = "/v1/auth/users"

// CreateFirstAdmin creates an administrator with the setup code of a node, which needs no login.
func (c *Client) CreateFirstAdmin(ctx context.Context, name, password, code string) error {
	return c.written(c.Form(ctx, http.MethodPost, usersPath+"/admin", url.Values{"username": {name}, "password": {password}, "code": {code}}))
}

// CreateUser creates an administrator, or a user without permissions.
func (c *Client) CreateUser(ctx context.Context, name, password string, administrator bool) error {
	values := url.Values{"username": {name}, "password": {password}, "admin": {strconv.FormatBool(administrator)}}
	return c.written(c.Form(ctx, http.MethodPost, usersPath, values))
}

// CreateAccount creates a user together with its permissions.
func (c *Client) CreateAccount(ctx context.Context, name, password string, permissions []auth.Permission) error {
	list, err := json.Marshal(permissions)
	if err != nil {
		return err
	}
	values := url.Values{"username": {name}, "password": {password}, "permissions": {string(list)}}
	return c.written(c.Form(ctx, http.MethodPost, "/v1/auth/accounts", values))
}

// ErrNoUser means that a user does not exist.
var ErrNoUser = errors.New("there is no such user")

// changeUser sends a change of an existing user, or returns [ErrNoUser].
func (c *Client) changeUser(ctx context.Context, method, path string, values url.Values) error {
	err := c.written(c.Form(ctx, method, path, values))
	statusErr, rejected := errors.AsType[*nacosclient.StatusError](err)
	if rejected && strings.Contains(statusErr.Reason, " not exist!") {
		return ErrNoUser
	}
	return err
}

// SetPassword changes a user's password, or returns [ErrNoUser].
func (c *Client) SetPassword(ctx context.Context, name, password string) error {
	return c.changeUser(ctx, http.MethodPut, usersPath, url.Values{"username": {name}, "newPassword": {password}})
}

// RevokeTokens ends all tokens of a user, or returns [ErrNoUser].
func (c *Client) RevokeTokens(ctx context.Context, name string) error {
	return c.changeUser(ctx, http.MethodDelete, "/v1/auth/tokens", url.Values{"username": {name}})
}

// DeleteUser deletes a user, or returns [ErrNoUser]. The API reports success for any name, so the
// name is looked up first. One that only has roles, as an external user may, exists too.
func (c *Client) DeleteUser(ctx context.Context, name string) error {
	all, err := c.Accounts(ctx)
	if err != nil {
		return c.WithLoginHint(err)
	}
	isUser := slices.ContainsFunc(all.Users, func(u auth.User) bool { return u.Name == name })
	hasRole := slices.ContainsFunc(all.Roles, func(r auth.Role) bool { return r.User == name })
	if !isUser && !hasRole {
		return ErrNoUser
	}
	return c.changeUser(ctx, http.MethodDelete, usersPath, url.Values{"username": {name}})
}
