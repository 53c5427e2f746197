package nacosclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// OIDCLogin is an OpenID Connect login that waits for the user's browser.
type OIDCLogin struct {
	URL      string // the page to open
	State    string
	Verifier string
	BaseURL  string
}

// ErrOtherLogin means that a callback does not belong to this login.
var ErrOtherLogin = errors.New("this address is not the result of this login")

// BeginOIDCLogin begins a login at a Nactor server. In the end, the browser is sent to a port of
// 127.0.0.1.
func (c *Client) BeginOIDCLogin(ctx context.Context, port int) (l OIDCLogin, err error) {
	const path = "/v1/auth/oidc/login"
	baseURL := c.url + contextPath + "/"
	if strings.Contains(c.name, "/") && c.findContextPath(ctx) {
		baseURL = c.url + "/"
	}
	body, err := c.Form(ctx, http.MethodPost, path, url.Values{"baseUrl": {baseURL}, "port": {strconv.Itoa(port)}})
	if err != nil {
		return l, err
	}
	err = c.decode(path, body, &l)
	return l, err
}

// FinishOIDCLogin redeems the query with which the browser has come back.
func (c *Client) FinishOIDCLogin(ctx context.Context, l OIDCLogin, callback url.Values) (s Session, err error) {
	const path = "/v1/auth/oidc/token"
	if callback.Get("state") != l.State {
		return s, ErrOtherLogin
	}
	if failure := callback.Get("error"); failure != "" {
		return s, fmt.Errorf("the provider rejected the login: %q", failure)
	}
	form := url.Values{"baseUrl": {l.BaseURL}, "code": {callback.Get("code")}, "verifier": {l.Verifier}}
	body, err := c.Form(ctx, http.MethodPost, path, form)
	if err != nil {
		return s, err
	}
	err = c.decode(path, body, &s)
	return s, err
}
