// Package nacosclient is the client of Nactor and of Nacos 1.4 to 3: HTTP requests (client.go), gRPC
// connections (grpc.go) and login (login.go). The other files use them to read all data of a server
// and to write it to another.
package nacosclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

// Options say how a [Client] presents itself.
type Options struct {
	// Token returns the access token to show; nil, or "": none.
	Token func() string
	// Denied is called when the server does not let whoever shows the token do something; it returns at once. nil: nobody wants to know.
	Denied func()
	// Header is sent with each request: the identity that nodes show each other, a User-Agent.
	Header http.Header
	// Timeout bounds how long a server may say nothing, not even a part of an answer; 0: 30 s.
	Timeout time.Duration
	// Patience is for how long a request is repeated while a server that has answered before does
	// not, or says that it cannot now. Requests must then be such that repeating them does no harm.
	Patience time.Duration
	// Stale lets a node that is not ready return the contents that it has, which may lack changes.
	Stale bool
	// HTTP sends the requests, so that short-lived clients can share connections. The default is a
	// connection pool of the client's own, without a proxy.
	HTTP *http.Client
	// MaxResponse limits the size of a response body in bytes; 0: 64 MiB.
	MaxResponse int
}

// Client asks one server. Its methods may be called at the same time.
type Client struct {
	base    string
	name    string
	options Options
	reached atomic.Bool // it has answered
	ahead   atomic.Int64
}

// contextPath is that of Nacos.
const contextPath = "/nacos"

// How many requests are on their way at a time. A server writes all that it has to with one wait for
// its disk.
const (
	reading = 16
	writing = 64
)

// New returns a client of the server at "host:port" or at a URL. It connects when it is asked.
func New(server string, o Options) *Client {
	server = strings.TrimSuffix(server, "/")
	if !strings.Contains(server, "://") {
		server = "http://" + server
	}
	server = strings.TrimSuffix(server, contextPath)
	_, name, _ := strings.Cut(server, "://")
	o.Timeout = cmp.Or(o.Timeout, 30*time.Second)
	o.MaxResponse = cmp.Or(o.MaxResponse, 64<<20)
	if o.HTTP == nil {
		o.HTTP = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: writing, IdleConnTimeout: 30 * time.Second}}
	}
	return &Client{base: server + contextPath, name: name, options: o}
}

// With returns a client that sends a header more. It shares the connections.
func (c *Client) With(name, value string) *Client {
	o := c.options
	o.Header = http.Header{name: {value}}
	maps.Copy(o.Header, c.options.Header)
	return &Client{base: c.base, name: c.name, options: o}
}

// Name returns the host and port of the server, for people.
func (c *Client) Name() string { return c.name }

// Ahead returns by how much the clock of the server is ahead of ours, as its answers have told. A difference of less than two seconds is
// none.
func (c *Client) Ahead() time.Duration {
	ahead := time.Duration(c.ahead.Load())
	if ahead.Abs() < 2*time.Second {
		return 0
	}
	return ahead
}

// compareClocks takes note of the clock of the server, of which each answer has the whole seconds: the greatest difference is the truest, unless
// a clock was set.
func (c *Client) compareClocks(ahead time.Duration) {
	if before := time.Duration(c.ahead.Load()); before == 0 || ahead > before || before-ahead > time.Second+slowAnswer {
		c.ahead.Store(int64(ahead))
	}
}

// slowAnswer is how long an answer takes at most that tells the time of a server.
const slowAnswer = time.Second

// Close ends the connections that are kept for the next request.
func (c *Client) Close() { c.options.HTTP.CloseIdleConnections() }

// Get returns the body of a successful answer.
func (c *Client) Get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	return c.Do(ctx, http.MethodGet, path, query, "", nil)
}

// Post sends a value as JSON and returns the body of a successful answer.
func (c *Client) Post(ctx context.Context, path string, value any) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return c.Do(ctx, http.MethodPost, path, nil, "application/json", body)
}

// PutJSON sends a JSON text in place of what is there, and returns the body of a successful answer.
func (c *Client) PutJSON(ctx context.Context, path string, text []byte) ([]byte, error) {
	return c.Do(ctx, http.MethodPut, path, nil, "application/json", text)
}

// Form sends values as a form and returns the body of a successful answer.
func (c *Client) Form(ctx context.Context, method, path string, values url.Values) ([]byte, error) {
	return c.Do(ctx, method, path, nil, "application/x-www-form-urlencoded", []byte(values.Encode()))
}

// Send sends values in the address and returns the body of a successful answer. Nacos from 1.4.4 on does not
// read those of services and instances in the body of a POST.
func (c *Client) Send(ctx context.Context, method, path string, values url.Values) ([]byte, error) {
	return c.Do(ctx, method, path, values, "", nil)
}

// retryInterval is how long to wait before a request is repeated.
const retryInterval = 250 * time.Millisecond

// Do sends a request to a path below /nacos and returns the body of a 200 response. Any other status
// is a [Refusal], and a transport error is a [NoAnswer].
func (c *Client) Do(ctx context.Context, method, path string, query url.Values, contentType string, body []byte) ([]byte, error) {
	give := time.Now().Add(c.options.Patience)
	for {
		answer, err := c.once(ctx, method, path, query, contentType, body)
		if err == nil || !c.reached.Load() || !temporary(err) || time.Now().After(give) {
			return answer, err
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// temporary reports whether an error may be gone when one asks again.
func temporary(err error) bool {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Status == http.StatusServiceUnavailable
	}
	_, ok := errors.AsType[*NoAnswer](err)
	return ok
}

func (c *Client) once(ctx context.Context, method, path string, query url.Values, contentType string, body []byte) ([]byte, error) {
	target := c.base + path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	const slowest = 16 << 10 // bytes a second, of a line that a request goes over
	silence := time.AfterFunc(c.options.Timeout+time.Duration(len(body)/slowest)*time.Second, func() { cancel(errSilent) })
	defer silence.Stop()
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for k, v := range c.options.Header {
		req.Header[k] = v
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if token := c.token(); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := c.options.HTTP.Do(req)
	if err != nil {
		return nil, c.noAnswer(late(ctx, err))
	}
	c.reached.Store(true)
	if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		c.compareClocks(time.Until(date))
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(progress{resp.Body, func() { silence.Reset(c.options.Timeout) }}, int64(c.options.MaxResponse)+1))
	if err != nil {
		return nil, c.noAnswer(late(ctx, err))
	}
	if len(answer) > c.options.MaxResponse {
		return nil, fmt.Errorf("the server at %s: %w (more than %d bytes)", c.name, errTooLarge, c.options.MaxResponse)
	}
	if resp.StatusCode == http.StatusForbidden || resp.StatusCode == http.StatusUnauthorized {
		c.denied()
	}
	if resp.StatusCode != http.StatusOK {
		return nil, &Refusal{Server: c.name, Path: path, Status: resp.StatusCode, Reason: reason(answer), Header: resp.Header}
	}
	return answer, nil
}

func (c *Client) token() string {
	if c.options.Token == nil {
		return ""
	}
	return c.options.Token()
}

func (c *Client) denied() {
	if c.options.Denied != nil {
		c.options.Denied()
	}
}

// progress tells of each part that passes.
type progress struct {
	io.Reader
	passed func()
}

func (p progress) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if n > 0 {
		p.passed()
	}
	return n, err
}

var errSilent = errors.New("it said nothing for too long")

// late returns why a request was given up, if that was our doing.
func late(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	return err
}

var errTooLarge = errors.New("the response is too large")

// ask reads a JSON answer into v.
func (c *Client) ask(ctx context.Context, path string, query url.Values, v any) error {
	body, err := c.Get(ctx, path, query)
	if err != nil {
		return err
	}
	return c.understand(path, body, v)
}

// understand reads the JSON of an answer.
func (c *Client) understand(path string, body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("the server at %s answers %s with something else than expected: %w; is it Nactor, or Nacos 1.4 or later?", c.name, path, err)
	}
	return nil
}

// NoAnswer says that a server could not be asked.
type NoAnswer struct {
	Server string
	err    error
}

func (c *Client) noAnswer(err error) error {
	if about, ok := errors.AsType[*url.Error](err); ok {
		err = about.Err // without the address, which is ours
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		err = fmt.Errorf("%w; name the file with the certificate of its authority in SSL_CERT_FILE", err)
	}
	return &NoAnswer{c.name, err}
}

func (e *NoAnswer) Error() string {
	return "no answer from the server at " + e.Server + ": " + e.err.Error()
}
func (e *NoAnswer) Unwrap() error { return e.err }

// Refusal is an answer that is an error.
type Refusal struct {
	Server, Path string
	Status       int
	Reason       string
	Header       http.Header
}

func (e *Refusal) Error() string {
	return fmt.Sprintf("the server at %s says %d %s: %.500s", e.Server, e.Status, http.StatusText(e.Status), e.Reason)
}

// gone reports whether a server refused a question because what it is about is not there. The
// versions of Nacos have different status codes for it, and these words.
func gone(err error) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && strings.Contains(refusal.Reason, "not found")
}

// reason returns what an error of Nacos's API has to say, without its wrapping.
func reason(body []byte) string {
	var page struct {
		Message string
		Data    any // often what the message is about
	}
	if json.Unmarshal(body, &page) == nil && page.Message != "" {
		if about, ok := page.Data.(string); ok && about != "" {
			return page.Message + ": " + about
		}
		return page.Message
	}
	text := strings.TrimSpace(string(body))
	return strings.TrimSuffix(strings.TrimPrefix(text, "caused: "), ";")
}
