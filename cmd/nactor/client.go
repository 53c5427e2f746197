package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// client asks a running server for an operator, who is told what to do about a refusal.
type client struct {
	*api.Client
	server string // as an operator names it
}

func newClient(server string) *client {
	return newClientWith(server, api.Options{Timeout: 5 * time.Second})
}

// newClientWith shows the token that is kept for the server, unless the options have one.
func newClientWith(server string, o api.Options) *client {
	server = strings.TrimSuffix(strings.TrimSuffix(server, "/"), settings.ContextPath)
	c := &client{server: strings.TrimPrefix(server, "http://")}
	if o.Token == nil {
		o.Token = func() string { return tokenFor(c.Name()) }
	}
	c.Client = api.New(server, o)
	return c
}

// get returns the body of a successful answer.
func (c *client) get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	body, err := c.Get(ctx, path, query)
	return body, c.explain(err)
}

// post sends a value as JSON and returns the body of a successful answer.
func (c *client) post(ctx context.Context, path string, value any) ([]byte, error) {
	body, err := c.Post(ctx, path, value)
	return body, c.explain(err)
}

// form sends values as a form and returns the body of a successful answer.
func (c *client) form(ctx context.Context, method, path string, values url.Values) ([]byte, error) {
	body, err := c.Form(ctx, method, path, values)
	return body, c.explain(err)
}

// explain tells who is refused what to do.
func (c *client) explain(err error) error {
	var refusal *api.Refusal
	if errors.As(err, &refusal) && refusal.Server == c.Name() && refusal.Status == http.StatusForbidden {
		return fmt.Errorf("the server at %s refuses this (%.500s): sign in as an administrator with nactor login --server %s", c.Name(), refusal.Reason, c.server)
	}
	return err
}
