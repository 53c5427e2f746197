package loadtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fastjson"

	"nactor/internal/naming"
)

// Endpoint is an HTTP client for one node. It is safe for concurrent use.
type Endpoint struct {
	host    *fasthttp.HostClient
	id      int // the node's ID in the history
	addr    string
	Token   string // access token; empty if authentication is off
	Variety Variety
}

const (
	// WriteTimeout is how long a client waits for a response before it tries another node.
	WriteTimeout = 6 * time.Second
	ReadTimeout  = 5 * time.Second
)

// NewEndpoint returns the endpoint of a node. If dial is nil, it dials TCP directly.
func NewEndpoint(id int, addr string, dial func(string) (net.Conn, error)) *Endpoint {
	if dial == nil {
		dial = func(addr string) (net.Conn, error) { return net.DialTimeout("tcp4", addr, ReadTimeout) }
	}
	return &Endpoint{id: id, addr: addr, host: &fasthttp.HostClient{
		Addr: addr, Dial: dial, MaxConns: 2000, MaxIdleConnDuration: 10 * time.Second, NoDefaultUserAgentHeader: true,
		MaxIdemponentCallAttempts: 2, // retry if the server closed an idle connection
		// The connections opened during a fault become idle and close, instead of taking turns.
		ConnPoolStrategy: fasthttp.LIFO,
	}}
}

// CloseIdleConnections empties the pool. After a restart, its dead connections could use up the
// attempts of a request.
func (e *Endpoint) CloseIdleConnections() { e.host.CloseIdleConnections() }

// Do sends a request and passes the body of a 200 response to use, which must not retain it.
func (e *Endpoint) Do(method, path string, body []byte, timeout time.Duration, use func(body []byte) error) error {
	_, err := e.do(method, path, body, timeout, use)
	return err
}

// do is Do, and also returns what has responded.
func (e *Endpoint) do(method, path string, body []byte, timeout time.Duration, use func(body []byte) error) (source Source, err error) {
	req, resp := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	defer fasthttp.ReleaseResponse(resp)
	req.Header.SetMethod(method)
	req.SetRequestURI("http://" + e.addr + "/nacos" + path)
	if e.Token != "" {
		req.URI().QueryArgs().Add("accessToken", e.Token)
	}
	req.Header.SetUserAgent("Nacos-Java-Client:v1.4.2")
	if body != nil {
		req.Header.SetContentType("application/x-www-form-urlencoded")
		req.SetBody(body)
	}
	if err := e.host.DoTimeout(req, resp, timeout); err != nil {
		return source, err
	}
	if resp.Header.Peek(fasthttp.HeaderXContentTypeOptions) == nil { // Nactor sends it with every response
		source = Java
	}
	if code := resp.StatusCode(); code != fasthttp.StatusOK {
		return source, statusError{code, string(resp.Body())}
	}
	if use == nil {
		return source, nil
	}
	return source, use(resp.Body())
}

// statusError is a response other than 200.
type statusError struct {
	code int
	body string
}

func (e statusError) Error() string { return fmt.Sprintf("status %d: %.200s", e.code, e.body) }

// Get decodes a JSON response into v.
func (e *Endpoint) Get(path string, v any) error {
	return e.Do(http.MethodGet, path, nil, ReadTimeout, func(body []byte) error { return json.Unmarshal(body, v) })
}

// Params returns the query parameters that identify an instance. The IP address encodes its ID.
func (e *Endpoint) Params(in *Instance) string {
	return fmt.Sprintf("%s&clusterName=%s&ip=%s&port=%d&ephemeral=%v", e.Variety.Params(in.Service), e.Variety.cluster(in.ID), Address(in.ID, in.Persistent), in.port, !in.Persistent)
}

// describe is Params plus the instance's attributes.
func (e *Endpoint) describe(in *Instance) string {
	if isBulk(in.Service) && !in.Persistent {
		return e.Params(in) + "&metadata=" + url.QueryEscape(longTimeouts)
	}
	if e.Variety == plain {
		return e.Params(in)
	}
	c := e.Variety.content(in.ID, in.edits)
	return fmt.Sprintf("%s&weight=%v&enabled=%v&metadata=%s", e.Params(in), c.weight, !in.Disabled, url.QueryEscape(c.json()))
}

// Address returns the IP address of an instance. Persistent instances are on loopback, because the
// servers probe them.
func Address(id int, persistent bool) string {
	if persistent {
		return fmt.Sprintf("127.%d.%d.%d", 1+id>>16&31, id>>8&255, id&255)
	}
	return fmt.Sprintf("10.%d.%d.%d", 1+id>>16&31, id>>8&255, id&255)
}

// idOf returns the instance ID that an address encodes, or -1 if it encodes none.
func idOf(ip string) int {
	var net, a, b, c int
	if n, _ := fmt.Sscanf(ip, "%d.%d.%d.%d", &net, &a, &b, &c); n != 4 || net != 10 && net != 127 || a < 1 {
		return -1
	}
	return (a-1)<<16 | b<<8 | c
}

func (e *Endpoint) Register(in *Instance) error {
	target := "/v1/ns/instance?" + e.describe(in)
	err := e.Do(http.MethodPost, target, nil, WriteTimeout, nil)
	if err != nil || !in.twin {
		return err
	}
	return e.Do(http.MethodPost, strings.Replace(target, "clusterName="+naming.DefaultCluster, "clusterName="+twinCluster, 1), nil, WriteTimeout, nil)
}

// send makes one attempt at a write.
func (e *Endpoint) send(in *Instance, op Operation) (Outcome, error) {
	switch {
	case isConfig(in.Service):
		return Acked, e.writeConfig(in, op)
	case op == Register:
		return Acked, e.Register(in)
	case op == edit:
		return Acked, e.Do(http.MethodPut, "/v1/ns/instance?"+e.describe(in), nil, WriteTimeout, nil)
	case op == Deregister:
		return Acked, e.Do(http.MethodDelete, "/v1/ns/instance?"+e.Params(in), nil, WriteTimeout, nil)
	}
	known, err := e.beat(in)
	if !known {
		return notFound, err
	}
	return Acked, err
}

// beat sends a heartbeat and reports whether the node now knows the instance. Half of the instances
// send light heartbeats, like the Java client; the rest send full ones, like the Go client.
func (e *Endpoint) beat(in *Instance) (known bool, err error) {
	body := []byte{}
	if in.ID%2 == 1 && !in.Disabled { // a heartbeat has no enabled field
		c := e.Variety.content(in.ID, in.edits)
		body = fmt.Appendf(nil, `beat={"ip":"%s","port":8080,"weight":%v,"serviceName":"%s","cluster":"%s","metadata":%s,"scheduled":true}`,
			Address(in.ID, in.Persistent), c.weight, e.Variety.Key(in.Service).Grouped(), e.Variety.cluster(in.ID), url.QueryEscape(c.json()))
	}
	err = e.Do(http.MethodPut, "/v1/ns/instance/beat?"+e.Params(in), body, WriteTimeout, func(body []byte) error {
		known = fastjson.GetInt(body, "code") == 10200
		return nil
	})
	return known, err
}

// List returns the instances that the node lists for a service.
func (e *Endpoint) List(service int) ([]ListedInstance, error) {
	out, _, err := e.list(service)
	return out, err
}

func (e *Endpoint) list(service int) (out []ListedInstance, source Source, err error) {
	if isConfig(service) {
		return e.getConfig(service)
	}
	source, err = e.do(http.MethodGet, "/v1/ns/instance/list?"+e.Variety.Params(service), nil, ReadTimeout, func(body []byte) error {
		p := parsers.Get()
		defer parsers.Put(p)
		v, err := p.ParseBytes(body)
		if err != nil {
			return err
		}
		for _, host := range v.GetArray("hosts") {
			out = append(out, e.Variety.read(host))
		}
		return nil
	})
	return out, source, err
}

var parsers fastjson.ParserPool

// Unsent reports whether a request cannot have reached the server.
func Unsent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}
