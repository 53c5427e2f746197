// Package nacosclient is the client for Nactor and for Nacos 1.4 to 3: HTTP requests (client.go),
// gRPC connections (grpc.go) and login (login.go). The other files build on them to export all data
// from one server and import it into another. Package admin has the requests of the other commands.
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
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// UserAgent is sent unless [Options.Header] has another. The program adds its version at startup.
// It must not begin with "Nacos-": servers treat their peers and the official clients specially.
var UserAgent = "Nactor"

// Options configure a [Client].
type Options struct {
	// Token returns the access token to send. If it is nil or returns "", none is sent.
	Token func() string
	// OnDenied, if set, is called when the server rejects a request as unauthorized or forbidden.
	// It must not block.
	OnDenied func()
	// Header is added to every request, for example the server identity or a User-Agent.
	Header http.Header
	// Timeout is an idle timeout: how long to wait for the next bytes of a response. The default is
	// 30 s.
	Timeout time.Duration
	// RetryTimeout is how long a request is retried after a transport error or a 503, provided that
	// the server has responded before. If it is set, all requests must be idempotent.
	RetryTimeout time.Duration
	// Stale allows a node that is not ready to return its data, which may be out of date.
	Stale bool
	// HTTP sends the requests, so that short-lived clients can share connections. The default is a
	// connection pool of the client's own, without a proxy.
	HTTP *http.Client
	// MaxResponse limits the size of a response body in bytes. The default is 64 MiB.
	MaxResponse int
	// ContextPath is the server's context path, "/" for the root. The default is /nacos.
	ContextPath string
	// GRPC allows the client to use the server's gRPC port for the configs that the HTTP API cannot
	// read or write faithfully. The caller must then call [Client.Close].
	GRPC bool
	// GRPCTLS means that the gRPC port requires TLS.
	GRPCTLS bool
	// DialGRPC, if set, opens the connections to the gRPC port.
	DialGRPC func(ctx context.Context, address string) (net.Conn, error)
}

// Client is a client of one server. It is safe for concurrent use.
type Client struct {
	*endpoint
	options Options
}

// endpoint is the state that a client shares with the clients derived from it.
type endpoint struct {
	url         string // without /nacos
	name        string
	bare        atomic.Bool // the API is directly below url; see [Client.State]
	reached     atomic.Bool // the server has responded at least once
	pathChecked atomic.Bool // see [Client.findContextPath]

	mu        sync.Mutex
	conn      *Conn             // see [Client.configRequest]
	grayNames map[string]string // by the ID of a history entry; see [nacos3.history]
}

// contextPath is Nacos's default context path.
const contextPath = "/nacos"

// Limits on concurrent requests. Writes get more, because a server commits concurrent writes with a
// single disk sync.
const (
	readConcurrency  = 16
	writeConcurrency = 64
)

// normalize returns the URL of the server at "host:port" or a URL, without /nacos.
func normalize(server string) string {
	server = strings.TrimSuffix(server, "/")
	if !strings.Contains(server, "://") {
		server = "http://" + server
	}
	return strings.TrimSuffix(server, contextPath)
}

// ServerName returns the [Client.Name] for an address, which is the same however it is spelled.
func ServerName(server string) string {
	_, name, _ := strings.Cut(normalize(server), "://")
	return name
}

// New returns a client for the server at "host:port" or a URL. It connects on the first request.
func New(server string, o Options) *Client {
	o.Timeout = cmp.Or(o.Timeout, 30*time.Second)
	o.MaxResponse = cmp.Or(o.MaxResponse, 64<<20)
	if o.HTTP == nil {
		transport := &http.Transport{DialContext: dialHTTP, MaxIdleConnsPerHost: writeConcurrency, IdleConnTimeout: 30 * time.Second}
		o.HTTP = &http.Client{Transport: transport}
	}
	// Following a redirect would turn a write into a GET, whose success would pass for the write's.
	o.HTTP = new(*o.HTTP)
	o.HTTP.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{&endpoint{url: normalize(server), name: ServerName(server)}, o}
}

// WithHeader returns a client that sends one more header. It shares c's connections.
func (c *Client) WithHeader(name, value string) *Client {
	o := c.options
	o.Header = http.Header{name: {value}}
	maps.Copy(o.Header, c.options.Header)
	return &Client{c.endpoint, o}
}

// Name returns the server's host and port, for use in messages.
func (c *Client) Name() string { return c.name }

// Close closes idle connections and the gRPC connection.
func (c *Client) Close() {
	c.options.HTTP.CloseIdleConnections()
	c.mu.Lock()
	conn := c.conn
	c.conn = nil
	c.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
}

// Get sends a GET request and returns the body of a successful response.
func (c *Client) Get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	return c.Do(ctx, http.MethodGet, path, query, "", nil)
}

// Post sends a value as JSON and returns the body of a successful response.
func (c *Client) Post(ctx context.Context, path string, value any) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return c.Do(ctx, http.MethodPost, path, nil, "application/json", body)
}

// PutJSON sends a PUT request with a JSON body and returns the body of a successful response.
func (c *Client) PutJSON(ctx context.Context, path string, body []byte) ([]byte, error) {
	return c.Do(ctx, http.MethodPut, path, nil, "application/json", body)
}

// Form sends values as a form and returns the body of a successful response.
func (c *Client) Form(ctx context.Context, method, path string, values url.Values) ([]byte, error) {
	return c.Do(ctx, method, path, nil, "application/x-www-form-urlencoded", []byte(values.Encode()))
}

// Send sends values in the query string and returns the body of a successful response. Since 1.4.4,
// Nacos ignores service and instance parameters in the body of a POST.
func (c *Client) Send(ctx context.Context, method, path string, values url.Values) ([]byte, error) {
	return c.Do(ctx, method, path, values, "", nil)
}

// retryInterval is the delay between retries.
const retryInterval = 250 * time.Millisecond

// Do sends a request to a path below the context path and returns the body of a 200 response. Any other
// status is a [StatusError], and a failure to get a response is a [TransportError].
func (c *Client) Do(ctx context.Context, method, path string, query url.Values, contentType string, body []byte) ([]byte, error) {
	deadline := time.Now().Add(c.options.RetryTimeout)
	for {
		bare := c.bare.Load()
		respBody, err := c.doOnce(ctx, method, path, query, contentType, body)
		if !bare && c.mayBeWrongPath(err) && c.findContextPath(ctx) {
			respBody, err = c.doOnce(ctx, method, path, query, contentType, body)
		}
		if err == nil && !strings.Contains(c.name, "/") {
			c.pathChecked.Store(true)
		}
		if err == nil || !c.reached.Load() || !temporary(err) || time.Now().After(deadline) {
			return respBody, err
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// mayBeWrongPath reports whether a request may have failed because the API is not below /nacos.
func (c *Client) mayBeWrongPath(err error) bool {
	return NoSuchAPI(err) && c.options.ContextPath == "" && !configNotFound(err) && !resourceNotFound(err)
}

// ContextPath returns the path below which the client has found the API, "/" for the root.
func (c *Client) ContextPath() string {
	_, prefix, _ := strings.Cut(c.name, "/")
	if c.bare.Load() {
		return "/" + prefix
	}
	return strings.TrimSuffix("/"+prefix, "/") + cmp.Or(c.options.ContextPath, contextPath)
}

// findContextPath reports whether the path of the server's URL, which may be the root, turns out to be
// its context path, and not a prefix for /nacos. It checks at most once.
func (c *Client) findContextPath(ctx context.Context) bool {
	if c.pathChecked.Load() {
		return c.bare.Load()
	}
	probe := &Client{&endpoint{url: c.url, name: c.name}, c.options}
	probe.bare.Store(true)
	state, err := probe.state(ctx)
	found := err == nil && state.Version != ""
	if found {
		c.bare.Store(true)
	}
	c.pathChecked.Store(true)
	return found
}

// temporary reports whether a retry may succeed.
func temporary(err error) bool {
	if statusErr, ok := errors.AsType[*StatusError](err); ok {
		return statusErr.Status == http.StatusServiceUnavailable
	}
	_, ok := errors.AsType[*TransportError](err)
	return ok
}

func (c *Client) doOnce(ctx context.Context, method, path string, query url.Values, contentType string, body []byte) ([]byte, error) {
	target := c.url + strings.TrimSuffix(cmp.Or(c.options.ContextPath, contextPath), "/") + path
	if c.bare.Load() {
		target = c.url + path
	}
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	token := c.token() // it may log in first, which has a timeout of its own
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	const minUploadRate = 16 << 10 // bytes per second; extends the timeout for large bodies
	idleTimer := time.AfterFunc(c.options.Timeout+time.Duration(len(body)/minUploadRate)*time.Second, func() { cancel(errIdleTimeout) })
	defer idleTimer.Stop()
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", UserAgent)
	maps.Copy(req.Header, c.options.Header)
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := c.options.HTTP.Do(req)
	if err != nil {
		return nil, c.transportError(timeoutCause(ctx, err))
	}
	defer resp.Body.Close()
	progress := progressReader{resp.Body, func() { idleTimer.Reset(c.options.Timeout) }}
	respBody, err := io.ReadAll(io.LimitReader(progress, int64(c.options.MaxResponse)+1))
	if resp.StatusCode == http.StatusBadRequest && resp.TLS == nil && requiresTLS.Match(respBody) { // a reset may have followed
		return nil, c.transportError(fmt.Errorf("%w: use https://%s", errRequiresTLS, c.name))
	}
	c.reached.Store(true)
	if err != nil {
		return nil, c.transportError(timeoutCause(ctx, err))
	}
	if len(respBody) > c.options.MaxResponse {
		return nil, fmt.Errorf("the server at %s: %w (more than %d bytes)", c.name, errTooLarge, c.options.MaxResponse)
	}
	if resp.StatusCode == http.StatusForbidden || resp.StatusCode == http.StatusUnauthorized {
		c.denied()
	}
	if resp.StatusCode != http.StatusOK {
		statusErr := &StatusError{Server: c.name, Path: path, Status: resp.StatusCode, Reason: reason(respBody), Header: resp.Header}
		if to, err := resp.Location(); err == nil {
			statusErr.Reason = fmt.Sprintf("it redirects to %s://%s%s; use the server's final address", to.Scheme, to.Host, to.Path)
		}
		statusErr.explained = bytes.HasPrefix(respBody, []byte(causePrefix))
		var envelope struct {
			Code    int
			Message string
		}
		if json.Unmarshal(respBody, &envelope) == nil {
			statusErr.Code = envelope.Code
			statusErr.explained = envelope.Message != "" && resp.StatusCode == http.StatusInternalServerError
		}
		return nil, statusErr
	}
	return respBody, nil
}

func (c *Client) token() string {
	if c.options.Token == nil {
		return ""
	}
	return c.options.Token()
}

func (c *Client) denied() {
	if c.options.OnDenied != nil {
		c.options.OnDenied()
	}
}

// progressReader calls onRead whenever it has read some bytes.
type progressReader struct {
	io.Reader
	onRead func()
}

func (p progressReader) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if n > 0 {
		p.onRead()
	}
	return n, err
}

var errIdleTimeout = errors.New("timed out waiting for data")

// timeoutCause returns errIdleTimeout if the idle timer canceled the request, and err otherwise.
func timeoutCause(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errIdleTimeout) {
		return errIdleTimeout
	}
	return err
}

var errTooLarge = errors.New("the response is too large")

// getJSON sends a GET request and decodes the JSON response into v.
func (c *Client) getJSON(ctx context.Context, path string, query url.Values, v any) error {
	body, err := c.Get(ctx, path, query)
	if err != nil {
		return err
	}
	return c.decode(path, body, v)
}

// decode decodes a JSON response into v.
func (c *Client) decode(path string, body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("the server at %s returned an unexpected response to %s: %w; is it Nactor, or Nacos 1.4 or later?",
			c.name, path, err)
	}
	return nil
}

// TransportError means that no complete response was received from a server.
type TransportError struct {
	Server string
	err    error
}

func (c *Client) transportError(err error) error {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err // drop the request URL
	}
	if errors.Is(err, errGRPCPort) {
		err = errGRPCPort // drop the internals of net/http
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		err = fmt.Errorf("%w; set SSL_CERT_FILE to the file with its CA certificate", err)
	}
	return &TransportError{c.name, err}
}

func (e *TransportError) Error() string {
	if IsTLS(e) || errors.Is(e.err, errGRPCPort) {
		return "cannot connect to the server at " + e.Server + ": " + e.err.Error()
	}
	return "no response from the server at " + e.Server + ": " + e.err.Error() + portHint(e.Server)
}
func (e *TransportError) Unwrap() error { return e.err }

// StatusError is an error response from a server.
type StatusError struct {
	Server, Path string
	Status       int
	Code         int // Nacos's own error code, in the v2 and v3 APIs
	Reason       string
	Header       http.Header

	// explained means that Reason is the server's own message. The status then only misleads:
	// Nacos responds with 500 to most mistakes of a client.
	explained bool
}

// causePrefix starts an error message of the v1 API.
const causePrefix = "caused: "

func (e *StatusError) Error() string {
	if e.explained {
		return fmt.Sprintf("the server at %s reports: %.500s", e.Server, e.Reason)
	}
	text := fmt.Sprintf("the server at %s returned %d %s: %.500s", e.Server, e.Status, http.StatusText(e.Status), e.Reason)
	if strings.HasPrefix(e.Header.Get("Content-Type"), "text/html") { // probably a web server
		text += portHint(e.Server)
	}
	return text
}

// portHint suggests Nacos's port for a server that was given without one, and so has that of its scheme.
func portHint(server string) string {
	host, _, _ := strings.Cut(server, "/")
	if _, _, err := net.SplitHostPort(host); err == nil {
		return ""
	}
	return "; the address has no port: try " + host + ":8848"
}

// reason extracts the message from an error response of Nacos.
func reason(body []byte) string {
	var resp struct {
		Message string
		Data    any // often has the details
	}
	if json.Unmarshal(body, &resp) == nil && resp.Message != "" {
		if detail, ok := resp.Data.(string); ok && detail != "" {
			return resp.Message + ": " + detail
		}
		return resp.Message
	}
	text := strings.TrimSpace(string(body))
	return strings.TrimSuffix(strings.TrimPrefix(text, causePrefix), ";")
}
