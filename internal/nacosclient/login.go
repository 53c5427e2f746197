package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// Session is the response to a login.
type Session struct {
	AccessToken string
	TokenTTL    int // seconds
	GlobalAdmin bool
}

var errNoToken = errors.New("sent no token: is it a Nacos server?")

// Login exchanges a password for a token. If the client already sends a valid token, Java Nacos
// ignores the password and returns that token again.
func (c *Client) Login(ctx context.Context, user, password string) (Session, error) {
	body, err := c.Form(ctx, http.MethodPost, "/v1/auth/users/login", url.Values{"username": {user}, "password": {password}})
	if err != nil {
		return Session{}, err
	}
	var s Session
	if err := json.Unmarshal(body, &s); err != nil || s.AccessToken == "" {
		return Session{}, fmt.Errorf("the server at %s %w", c.name, errNoToken)
	}
	return s, nil
}

// HasDefaultPassword reports whether the server accepts the login nacos/nacos. Use a client without
// a token.
func (c *Client) HasDefaultPassword(ctx context.Context) bool {
	_, err := c.Login(ctx, "nacos", "nacos")
	// Without nacos.core.auth.system.type, Java Nacos returns the token in another format.
	return err == nil || errors.Is(err, errNoToken)
}
