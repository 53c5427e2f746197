package distro

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Version is the version that we give ourselves before Java nodes: it must have three numbers.
const Version = "1.4.2"

// maxAnswer bounds what a Java node may answer: a million instances.
const maxAnswer = 512 << 20

// Client has what all calls to the Java nodes of a cluster share. The zero value is that of a
// cluster with Nacos's defaults.
type Client struct {
	IdentityKey   string // nacos.core.auth.server.identity.key; "": none
	IdentityValue string
	Token         string        // of an administrator, for where clients have to sign in; "": none
	HTTP          *http.Client  // nil: a common one that uses no proxy
	Timeout       time.Duration // of each call; 0: 30 s
}

// Node returns the Java node at address, ip:port. It makes no call.
func (c *Client) Node(address string) *Node { return &Node{address, c} }

// header returns what shows a Java node that a server calls. Servers are let in where sign-in is
// required, and while the node does not serve clients yet.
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
	return nacosclient.New(address, nacosclient.Options{Header: c.header(), Timeout: c.timeout()})
}

// Node is a Java node. Its methods ask it over HTTP; they end with ctx.
type Node struct {
	Address string
	client  *Client
}

// DescriptionPath is where every node of Nactor describes its HTTP API, to everybody and also while it starts. Java nodes have
// nothing there. Nodes of all releases are told apart from Java nodes by it, so it stays.
const DescriptionPath = "/v1/openapi.yaml"

// IsNactor reports whether the node is none of Java but one of ours, of whatever release.
func (n *Node) IsNactor(ctx context.Context) (bool, error) {
	_, err := n.call(ctx, http.MethodGet, DescriptionPath, nil, nil)
	if refusal, ok := errors.AsType[*nacosclient.Refusal](err); ok && refusal.Status != http.StatusServiceUnavailable {
		return false, nil
	}
	return err == nil, err
}

// Nodes returns the members of the cluster as the node sees them, itself included.
func (n *Node) Nodes(ctx context.Context) ([]Member, error) {
	var members []Member
	err := n.core(ctx, http.MethodGet, "/v1/core/cluster/nodes", nil, &members)
	return members, err
}

const datumsPath = "/v1/ns/distro/datums"

// Datums returns all ephemeral instances that the node holds.
func (n *Node) Datums(ctx context.Context) (Datums, error) {
	return n.LastDatums(ctx, func() error { return nil })
}

// LastDatums does the same, and calls stop as soon as the node has answered.
func (n *Node) LastDatums(ctx context.Context, stop func() error) (Datums, error) {
	b, err := n.call(ctx, http.MethodGet, datumsPath, nil, nil)
	if err == nil {
		err = stop()
	}
	if err != nil {
		return nil, err
	}
	return n.parse(b, datumsPath)
}

// Datum returns those of some services. Services that the node does not know are not in the answer.
func (n *Node) Datum(ctx context.Context, keys ...naming.Key) (Datums, error) {
	const path = "/v1/ns/distro/datum"
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = datumKey(k)
	}
	b, err := n.call(ctx, http.MethodGet, path, nil, map[string]string{"keys": strings.Join(names, ",")})
	if err != nil {
		return nil, err
	}
	return n.parse(b, path)
}

func (n *Node) parse(b []byte, path string) (Datums, error) {
	d, err := ParseDatums(b)
	if err != nil {
		return nil, fmt.Errorf("GET %s of %s: %w", path, n.Address, err)
	}
	return d, nil
}

// maxSent is how many services Java's nodes send at a time.
const maxSent = 1000

// Send makes the node hold these lists in place of its own. It asks nobody whether they are right. It takes all
// instances for alive: if it is responsible for them, it waits a full time-out for the next heartbeat.
func (n *Node) Send(ctx context.Context, d Datums) error {
	part := make(Datums, min(len(d), maxSent))
	send := func() error {
		if len(part) == 0 {
			return nil // an empty map is refused
		}
		_, err := n.call(ctx, http.MethodPut, "/v1/ns/distro/datum", nil, part)
		clear(part)
		return err
	}
	for k, list := range d {
		part[k] = slices.Clone(list)
		for i := range list {
			part[k][i].LastBeat = 0
		}
		if len(part) == maxSent {
			if err := send(); err != nil {
				return err
			}
		}
	}
	return send()
}

// Statuses returns the health of all instances of a service, persistent ones too, by ip:port.
func (n *Node) Statuses(ctx context.Context, k naming.Key) (map[string]bool, error) {
	const path = "/v1/ns/instance/statuses"
	b, err := n.call(ctx, http.MethodGet, path, url.Values{"key": {serviceID(k)}}, nil)
	if err != nil {
		return nil, err
	}
	var answer struct{ IPs []string }
	if err := json.Unmarshal(b, &answer); err != nil {
		return nil, fmt.Errorf("GET %s of %s: %w", path, n.Address, err)
	}
	health := make(map[string]bool, len(answer.IPs))
	for _, s := range answer.IPs {
		if i := strings.LastIndexByte(s, '_'); i >= 0 {
			health[s[:i]] = s[i+1:] == "true"
		}
	}
	return health, nil
}

// Up is an error while the node would not answer clients, whether or not they are withheld from it.
func (n *Node) Up(ctx context.Context) error {
	const path = "/v1/ns/operator/metrics"
	b, err := n.call(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return err
	}
	var m struct{ Status string }
	if err := json.Unmarshal(b, &m); err != nil {
		return fmt.Errorf("GET %s of %s: %w", path, n.Address, err)
	}
	if m.Status != StateUp {
		return fmt.Errorf("the Java node %s is %s", n.Address, m.Status)
	}
	return nil
}

// Serves is an error while the node does not answer the queries of clients.
func (n *Node) Serves(ctx context.Context) error {
	err := n.Up(ctx)
	if err == nil { // queries may be refused although it is up
		_, err = n.call(ctx, http.MethodGet, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}}, nil)
	}
	return err
}

// Report tells the node that the member at address, ip:port, is up, whoever calls. listed says whether
// the address is in the node's cluster.conf.
//
// A Java node that starts while some members are ours does not know the version of those, and waits for
// it before it serves persistent services: one report for each is enough. Nodes of 2.0 go back to the
// logic of 1.x, as the member says that it is of 1.4. The node takes the member for responsible until
// its own next report is refused.
func (n *Node) Report(ctx context.Context, address string) (listed bool, err error) {
	m := MemberAt(address)
	if m.Port == 0 {
		return false, fmt.Errorf("report to %s: %q is not ip:port", n.Address, address)
	}
	m.Extend.Version = Version
	var answer string
	err = n.core(ctx, http.MethodPost, "/v1/core/cluster/report", m, &answer)
	return answer == "true", err
}

// core makes a call of the core API, which wraps its answers.
func (n *Node) core(ctx context.Context, method, path string, body, answer any) error {
	b, err := n.call(ctx, method, path, nil, body)
	if err != nil {
		return err
	}
	var wrapped struct {
		Code    int
		Message string
		Data    json.RawMessage
	}
	if err := json.Unmarshal(b, &wrapped); err != nil {
		return fmt.Errorf("%s %s of %s: %w", method, path, n.Address, err)
	}
	if wrapped.Code != 200 && wrapped.Code != 0 {
		return fmt.Errorf("%s %s: %w", method, path, &nacosclient.Refusal{Server: n.Address, Path: path, Status: wrapped.Code, Reason: wrapped.Message})
	}
	if answer == nil {
		return nil
	}
	if err := json.Unmarshal(wrapped.Data, answer); err != nil {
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
		if body, err = json.Marshal(value); err != nil {
			return nil, fmt.Errorf("%s %s: %w", method, path, err)
		}
	}
	c := n.client
	// The timeout covers the whole call, even while a response trickles in.
	ctx, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	o := nacosclient.Options{Header: c.header(), Timeout: c.timeout(), HTTP: cmp.Or(c.HTTP, direct), MaxResponse: maxAnswer}
	response, err := nacosclient.New(n.Address, o).Do(ctx, method, path, query, contentType, body)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, path, err)
	}
	return response, nil
}

// direct uses no proxy: these very nodes are meant.
var direct = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second}}
