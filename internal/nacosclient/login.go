package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"nactor/internal/auth"
)

// Session is the response to a login.
type Session struct {
	AccessToken string
	TokenTTL    int // seconds
	GlobalAdmin bool
	Username    string // of the account; Nacos 1.x omits it
}

var errNoToken = errors.New("sent no token: is it a Nacos server?")

// loginTimeout is the least time that a login may take. Checking a password is slow by design, and a
// busy server gets slower still if clients give up and try again.
const loginTimeout = 30 * time.Second

// Login exchanges a password for a token. It sends no token, because Java Nacos would then ignore
// the password.
func (c *Client) Login(ctx context.Context, user, password string) (Session, error) {
	o := c.options
	o.Token, o.OnDenied, o.Timeout = nil, nil, max(o.Timeout, loginTimeout)
	c = (&Client{c.endpoint, o}).WithHeader(auth.AccountHeader, "true")
	form := url.Values{"username": {user}, "password": {password}}
	body, err := c.Form(ctx, http.MethodPost, "/v1/auth/users/login", form)
	if NoSuchAPI(err) {
		if body3, err3 := c.Form(ctx, http.MethodPost, "/v3/auth/user/login", form); !NoSuchAPI(err3) {
			body, err = body3, err3
		}
	}
	bare := c.bare.Load()
	if NoSuchAPI(err) {
		_, _ = c.State(ctx)
		if !bare && c.bare.Load() { // it has another context path
			return c.Login(ctx, user, password)
		}
	}
	if err != nil {
		return Session{}, err
	}
	var s Session
	if err := json.Unmarshal(body, &s); err != nil || s.AccessToken == "" {
		return Session{}, fmt.Errorf("the server at %s %w", c.name, errNoToken)
	}
	return s, nil
}

// HasDefaultPassword reports whether the server accepts the login nacos/nacos.
func (c *Client) HasDefaultPassword(ctx context.Context) bool {
	_, err := c.Login(ctx, "nacos", "nacos")
	// Without nacos.core.auth.system.type, Java Nacos returns the token in another format.
	return err == nil || errors.Is(err, errNoToken)
}

// RequiresLogin reports whether the server denies anonymous applications.
func (c *Client) RequiresLogin(ctx context.Context) bool {
	return c.deniesAnonymous(ctx, "/v1/ns/service/list", "/v1/cs/configs", "/v3/client/ns/instance/list", "/v3/client/cs/config")
}

// RequiresAdminLogin reports whether the server denies anonymous callers the admin API of Nacos 3.
func (c *Client) RequiresAdminLogin(ctx context.Context) bool {
	return c.deniesAnonymous(ctx, "/v3/admin/ns/service/list", "/v3/admin/cs/config/list")
}

func (c *Client) deniesAnonymous(ctx context.Context, paths ...string) bool {
	o := c.options
	o.Token, o.OnDenied, o.Header = nil, nil, nil
	anonymous := &Client{c.endpoint, o}
	return slices.ContainsFunc(paths, func(path string) bool {
		_, err := anonymous.Get(ctx, path, url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
		return Denied(err)
	})
}
