package distro

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/progress"
)

// Version is the Nacos version that Nactor reports to Java nodes. It must have three components.
const Version = "1.4.2"

// maxResponseSize limits the response of a Java node. It is enough for a million instances.
const maxResponseSize = 512 << 20

// Client holds the settings for requests to the Java nodes of a cluster. The zero value works with
// Nacos's defaults.
type Client struct {
	IdentityKey   string // nacos.core.auth.server.identity.key; optional
	IdentityValue string
	Token         string        // an administrator's token; needed only with authentication
	ContextPath   string        // "/" for the root; defaults to /nacos
	HTTP          *http.Client  // defaults to a shared client without a proxy
	Timeout       time.Duration // per request; defaults to 30 s
}

// Node returns a client for the Java node at address (ip:port). It sends no request.
func (c *Client) Node(address string) *Node { return &Node{address, c} }

// header returns the headers that mark a request as server-to-server. A Java node accepts such
// requests even if authentication is on, and before it serves clients.
func (c *Client) header() http.Header {
	h := http.Header{"User-Agent": {"Nacos-Server:" + Version}}
	if c.IdentityKey != "" {
		h.Set(c.IdentityKey, c.IdentityValue)
	}
	if c.Token != "" {
		h.Set("Authorization", "Bearer "+c.Token)
	}
	return h
}

func (c *Client) timeout() time.Duration { return cmp.Or(c.Timeout, 30*time.Second) }

// Catalog returns a client that reads the services of the node at address.
func (c *Client) Catalog(address string) *nacosclient.Client {
	return nacosclient.New(address, nacosclient.Options{Header: c.header(), Timeout: c.timeout(), ContextPath: c.pathPrefix() + "/"})
}

// Node is a client for the HTTP API of one Java node.
type Node struct {
	Address string
	client  *Client
}

// OpenAPIPath is where every Nactor node serves its OpenAPI document, without authentication and
// even during startup. Java nodes do not have this path. Nactor nodes of all releases are
// distinguished from Java nodes by it, so it must not change.
const OpenAPIPath = "/v1/openapi.yaml"

// IsNactor reports whether the node is a Nactor node, of any release, rather than a Java node.
func (n *Node) IsNactor(ctx context.Context) (bool, error) {
	_, err := n.call(ctx, http.MethodGet, OpenAPIPath, nil, nil)
	if statusErr, ok := errors.AsType[*nacosclient.StatusError](err); ok && statusErr.Status != http.StatusServiceUnavailable {
		return false, nil
	}
	return err == nil, err
}

// Nodes returns the members of the cluster as the node sees them, itself included.
func (n *Node) Nodes(ctx context.Context) ([]Member, error) {
	var members []Member
	err := n.callCore(ctx, http.MethodGet, "/v1/core/cluster/nodes", nil, &members)
	return members, err
}

const (
	datumsPath = "/v1/ns/distro/datums"
	datumPath  = "/v1/ns/distro/datum"
)

// fromNactor gets a request past [Rejection.IgnoringPushes].
func fromNactor() url.Values { return url.Values{"from": {"nactor"}} }

// Datums returns all ephemeral instances that the node holds.
func (n *Node) Datums(ctx context.Context) (Datums, error) {
	return n.DatumsThenStop(ctx, func() error { return nil })
}

// DatumsThenStop is like [Node.Datums], but calls stop as soon as the response has arrived, before
// it is parsed.
func (n *Node) DatumsThenStop(ctx context.Context, stop func() error) (Datums, error) {
	b, err := n.call(ctx, http.MethodGet, datumsPath, nil, nil)
	if err == nil {
		err = stop()
	}
	if err != nil {
		return nil, err
	}
	return n.parse(b, datumsPath)
}

// Datum returns the ephemeral instances of the given services. Services that the node does not know
// are omitted.
func (n *Node) Datum(ctx context.Context, keys ...naming.Key) (Datums, error) {
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = datumKey(k)
	}
	b, err := n.call(ctx, http.MethodGet, datumPath, fromNactor(), map[string]string{"keys": strings.Join(names, ",")})
	if err != nil {
		return nil, err
	}
	return n.parse(b, datumPath)
}

func (n *Node) parse(b []byte, path string) (Datums, error) {
	d, err := ParseDatums(b)
	if err != nil {
		return nil, fmt.Errorf("GET %s of %s: %w", path, n.Address, err)
	}
	return d, nil
}

// SetDistroLogLevel sets the level of the node's protocol-distro.log until it restarts.
func (n *Node) SetDistroLogLevel(ctx context.Context, level string) error {
	_, err := n.call(ctx, http.MethodPut, "/v1/core/ops/log", url.Values{"logName": {"core-distro"}, "logLevel": {level}}, nil)
	return err
}

// Counts returns the number of instances of each of the node's services.
func (n *Node) Counts(ctx context.Context) (map[naming.Key]int, error) {
	return n.API().Counts(ctx)
}

// Lists returns the instances of all of the node's services.
func (n *Node) Lists(ctx context.Context) (nacosclient.Lists, error) { return n.API().Lists(ctx) }

// Service returns the persistent part of a service, or nil if the node does not have it.
func (n *Node) Service(ctx context.Context, k naming.Key) (*nacosclient.Service, error) {
	return n.API().Service(ctx, k)
}

// Settings is like [Node.Service], but does not read the instances.
func (n *Node) Settings(ctx context.Context, k naming.Key) (*nacosclient.Service, error) {
	return n.API().Settings(ctx, k)
}

// MaxBatch is the number of services that Java nodes send in one request.
const MaxBatch = 1000

// Send overwrites the node's instance lists with d. The node accepts them unchecked and treats
// every instance as having just sent a heartbeat: if it owns the service, it waits a full timeout
// for the next one.
func (n *Node) Send(ctx context.Context, d Datums) error { return n.Put(ctx, d.WithLastBeat(0)) }

// A node may need a raft read for each service that is new to it, and half a second for that under
// overload. So lists are sent in small requests, a few at a time.
const (
	putBatch       = 40
	putConcurrency = 4
)

// Put is like [Node.Send], but keeps the heartbeat times in d.
func (n *Node) Put(ctx context.Context, d Datums) error {
	batches := slices.Collect(slices.Chunk(slices.Collect(maps.Keys(d)), putBatch))
	task := fmt.Sprintf("sending up to %d services to %s, in batches", len(batches)*putBatch, n.Address)
	return progress.ForEach(ctx, task, batches, putConcurrency, func(ctx context.Context, keys []naming.Key) error {
		batch := make(Datums, len(keys))
		for _, k := range keys {
			batch[k] = d[k]
		}
		_, err := n.call(ctx, http.MethodPut, datumPath, fromNactor(), batch)
		return err
	})
}

// Statuses returns the health of all instances of a service, including persistent ones, keyed by
// ip:port.
func (n *Node) Statuses(ctx context.Context, k naming.Key) (map[string]bool, error) {
	const path = "/v1/ns/instance/statuses"
	b, err := n.call(ctx, http.MethodGet, path, url.Values{"key": {ServiceID(k)}}, nil)
	if err != nil {
		return nil, err
	}
	var resp struct{ IPs []string }
	if err := json.Unmarshal(b, &resp); err != nil {
		return nil, fmt.Errorf("GET %s of %s: %w", path, n.Address, err)
	}
	health := make(map[string]bool, len(resp.IPs))
	for _, s := range resp.IPs {
		if i := strings.LastIndexByte(s, '_'); i >= 0 {
			health[s[:i]] = s[i+1:] == "true"
		}
	}
	return health, nil
}

// CheckUp returns an error unless the node's status is UP. A node that is up may still reject
// clients because of its switches; see [Node.CheckServing].
func (n *Node) CheckUp(ctx context.Context) error {
	const path = "/v1/ns/operator/metrics"
	b, err := n.call(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return err
	}
	var m struct{ Status nodestate.State }
	if err := json.Unmarshal(b, &m); err != nil {
		return fmt.Errorf("GET %s of %s: %w", path, n.Address, err)
	}
	if m.Status != nodestate.Up {
		return fmt.Errorf("the Java node %s is %s", n.Address, m.Status)
	}
	return nil
}

// CheckServing returns an error unless the node serves client queries.
func (n *Node) CheckServing(ctx context.Context) error {
	err := n.CheckUp(ctx)
	if err == nil { // a node that is up may still reject queries
		_, err = n.call(ctx, http.MethodGet, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}}, nil)
	}
	return err
}

// Report sends the node a member report on behalf of the member at address (ip:port), which marks
// that member as UP. Java does not check who sends it. listed reports whether the address is in the
// node's cluster.conf.
//
// A Java node that starts in a cluster with Nactor nodes does not know their version, and serves no
// persistent services until it does; one report per Nactor node is enough. Because the report
// claims version 1.4, a Nacos 2.0 node falls back to the 1.x logic. The node treats the member as
// an owner of services until the member rejects the node's next report.
func (n *Node) Report(ctx context.Context, address string) (listed bool, err error) {
	m := MemberAt(address)
	if m.Port == 0 {
		return false, fmt.Errorf("report to %s: %q is not ip:port", n.Address, address)
	}
	m.ExtendInfo.Version = Version
	var resp string
	err = n.callCore(ctx, http.MethodPost, "/v1/core/cluster/report", m, &resp)
	return resp == "true", err
}

// callCore calls the core API and unwraps the response envelope.
func (n *Node) callCore(ctx context.Context, method, path string, body, resp any) error {
	b, err := n.call(ctx, method, path, nil, body)
	if err != nil {
		return err
	}
	var envelope struct {
		Code    int
		Message string
		Data    json.RawMessage
	}
	if err := json.Unmarshal(b, &envelope); err != nil {
		return fmt.Errorf("%s %s of %s: %w", method, path, n.Address, err)
	}
	if envelope.Code != 200 && envelope.Code != 0 {
		return fmt.Errorf("%s %s: %w", method, path, &nacosclient.StatusError{
			Server: n.Address,
			Path:   path,
			Status: envelope.Code,
			Reason: envelope.Message,
		})
	}
	if resp == nil {
		return nil
	}
	if err := json.Unmarshal(envelope.Data, resp); err != nil {
		return fmt.Errorf("%s %s of %s: %w", method, path, n.Address, err)
	}
	return nil
}

// call sends a request over the shared connections, with value as its JSON body unless it is nil.
func (n *Node) call(ctx context.Context, method, path string, query url.Values, value any) (_ []byte, err error) {
	var contentType string
	var body []byte
	if value != nil {
		contentType = "application/json;charset=UTF-8"
		body, err = json.Marshal(value)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", method, path, err)
		}
	}
	// The timeout covers the whole request, including a slow response body.
	ctx, cancel := context.WithTimeout(ctx, n.client.timeout())
	defer cancel()
	response, err := n.API().Do(ctx, method, path, query, contentType, body)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, path, err)
	}
	return response, nil
}

// API returns a client that uses the shared connections. It must not be closed.
func (n *Node) API() *nacosclient.Client {
	c := n.client
	return nacosclient.New(n.Address, nacosclient.Options{
		Header:      c.header(),
		Timeout:     c.timeout(),
		HTTP:        cmp.Or(c.HTTP, directClient),
		MaxResponse: maxResponseSize,
		ContextPath: c.pathPrefix() + "/",
	})
}

// directClient bypasses any proxy, because requests must reach specific nodes.
var directClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second}}
