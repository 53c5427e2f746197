// Package admin has the requests that the commands of nactor send, as typed methods in one file per
// subject. It is apart from nacosclient because it names the types of packages that import that one.
//
// A response that --json prints unchanged is returned as its bytes, with a Decode method.
package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"nactor/internal/auth"
	"nactor/internal/nacosclient"
)

// Client is a client of one server.
type Client struct {
	*nacosclient.Client
	// Address is the server as a user would pass it to --server. If it is set, a denial is
	// reported with [Client.WithLoginHint].
	Address string
}

// WithLoginHint turns a 403 from this server into a [DeniedError]. The methods of this
// package call it themselves.
func (c *Client) WithLoginHint(err error) error {
	statusErr, ok := errors.AsType[*nacosclient.StatusError](err)
	deniedHere := ok && statusErr.Server == c.Name() && statusErr.Status == http.StatusForbidden
	if !deniedHere || c.Address == "" {
		return err
	}
	return &DeniedError{
		Denial: auth.DecodeDenial(statusErr.Header.Get(auth.DenialHeader)),
		server: c.Name(), address: c.Address, reason: statusErr.Reason,
	}
}

// get returns the body of a successful response.
func (c *Client) get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	body, err := c.Get(ctx, path, query)
	return body, c.WithLoginHint(err)
}

// getJSON decodes a response into v. An empty response leaves v unchanged.
func (c *Client) getJSON(ctx context.Context, path string, query url.Values, v any) error {
	body, err := c.get(ctx, path, query)
	if err != nil || len(body) == 0 {
		return err
	}
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("read the response to %s: %w", path, err)
	}
	return nil
}

// form sends values as a form and returns the body of a successful response.
func (c *Client) form(ctx context.Context, method, path string, values url.Values) ([]byte, error) {
	body, err := c.Form(ctx, method, path, values)
	return body, c.WithLoginHint(err)
}

// written returns the error of a write, also if the server reports it with status 200.
func (c *Client) written(body []byte, err error) error {
	return c.WithLoginHint(c.Acknowledged(body, err))
}

// postForData sends a form, and decodes the data in the response.
func (c *Client) postForData(ctx context.Context, path string, values url.Values, data any) error {
	body, err := c.Form(ctx, http.MethodPost, path, values)
	if err := c.written(body, err); err != nil {
		return err
	}
	return json.Unmarshal(body, &struct{ Data any }{data})
}

// decodeData returns the data in a response. what names the response in an error.
func decodeData[T any](body []byte, what string) (T, error) {
	var resp struct{ Data T }
	if err := json.Unmarshal(body, &resp); err != nil {
		return resp.Data, fmt.Errorf("invalid %s response: %w", what, err)
	}
	return resp.Data, nil
}

// withoutEmpty removes the parameters that have no value.
func withoutEmpty(query url.Values) url.Values {
	for name := range query {
		if query.Get(name) == "" {
			query.Del(name)
		}
	}
	return query
}
