// Package doctor checks a server and its cluster for common misconfigurations and suggests fixes.
// It changes nothing.
package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"nactor/internal/auth"
	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
)

// requestTimeout limits each request to a node.
const requestTimeout = 3 * time.Second

// member is what a node reports about itself, and what the other nodes report about it.
type member struct {
	hasState bool // it has returned its serverState; false for a load balancer
	address  string
	listed   bool            // in the member list; false for a load balancer
	version  string          // the Nacos version that it reports
	state    nodestate.State // according to the first node queried
	problem  string          // according to the first node queried
	removed  bool            // according to the first node queried

	unreachable error // why it does not respond from this machine
	denied      bool  // it does not list its members to this caller
	nodes       []admin.Member
	notReady    string
	grpcErr     error         // why its gRPC port is unreachable
	clockOffset time.Duration // how far its clock is ahead of the local one
	noClock     bool          // Nacos reports when its entry last changed, not the time
	brokenLinks []string      // ports of other nodes that it cannot reach directly
	peerStates  map[string]nodestate.State
	release     string // the Nactor version; empty if not reported
	metrics     map[string]float64
	apiPath     string    // the context path at which it has responded
	served      time.Time // see [servedExpiry]
	upgrade     *switchover.Explanation
	serverState
}

// serverState holds the settings that a node reveals without authentication.
type serverState struct {
	Functions   string `json:"function_mode"`
	AuthEnabled string `json:"auth_enabled"`
	NeedsAdmin  string `json:"auth_admin_request"`
	LoginPage   string `json:"login_page_enabled"` // management is protected

	// These are empty for Nacos.
	TokenValid      string `json:"token_valid"`
	DefaultKey      string `json:"default_token_key"` // it accepts tokens signed with Nacos's default key
	DefaultPassword string `json:"default_password"`  // the user nacos has the password nacos

	ContextPath string `json:"context_path"` // only from Nactor, and if it is not /nacos

	Overloads []overload `json:"overloads"`

	WebhookWarnings []string `json:"webhook_warnings"` // with authentication on, only for administrators
	// Unsupported is nil for Nacos, and if the caller may not see it.
	Unsupported []Finding `json:"unsupported"`
}

// Cluster checks a running server and all nodes of its cluster. The server may be a load balancer.
func Cluster(ctx context.Context, server string, o nacosclient.Options) []Finding {
	o.Timeout = requestTimeout
	first := probe(ctx, server, o)
	if nacosclient.IsTLS(first.unreachable) {
		return []Finding{newFinding("certificate", Wrong, first.unreachable.Error(), "see docs/authentication.md#tls")}
	} else if first.unreachable != nil {
		return []Finding{newFinding("server", Wrong, first.unreachable.Error(), "start it, or specify another server with --server host:port")}
	}
	if first.DefaultPassword == "" && first.hasState { // Nacos
		first.tryDefaultCredentials(ctx, server)
	}
	return append(checkNodes(ctx, first, o), checkUnreported(ctx, first, server, o)...)
}

// checkNodes probes the other nodes of the first one's cluster, and evaluates them all.
func checkNodes(ctx context.Context, first member, o nacosclient.Options) []Finding {
	list := first.nodes
	if len(list) == 0 {
		return runChecks([]member{first})
	}
	all := make([]member, len(list))
	var wg sync.WaitGroup
	for i, n := range list {
		wg.Go(func() {
			all[i] = first
			if n.Address != first.address {
				all[i] = probe(ctx, nacosclient.NodeURL(ctx, n.Address), o)
				if path := cmp.Or(first.ContextPath, first.apiPath); !all[i].hasState && all[i].unreachable == nil {
					all[i] = probe(ctx, nacosclient.NodeURL(ctx, n.Address)+path, o) // Java serves only its context path
				}
			}
			all[i].listed, all[i].version, all[i].state, all[i].problem = true, n.ExtendInfo.Version, n.State, n.ExtendInfo.Problem
			all[i].removed = n.ExtendInfo.Removed
		})
	}
	wg.Wait()
	if !slices.ContainsFunc(all, func(m member) bool { return m.address == first.address }) {
		// A load balancer: the node behind it is already listed, but its certificate may have hidden it.
		if first.served.IsZero() && !slices.ContainsFunc(all, func(m member) bool { return m.expiry().Equal(first.expiry()) }) {
			first.served = first.expiry()
		}
		all = append(all, member{address: first.address, grpcErr: first.grpcErr, served: first.served, serverState: first.serverState})
	}
	return runChecks(all)
}

// probe collects the state of one node.
func probe(ctx context.Context, server string, o nacosclient.Options) member {
	c := &admin.Client{Client: nacosclient.New(server, o)}
	defer c.Close()
	address, _, _ := strings.Cut(c.Name(), "/") // the URL may have a context path
	m := member{address: address}
	err := c.Ready(ctx)
	if statusErr, ok := errors.AsType[*nacosclient.StatusError](err); ok {
		m.notReady = statusErr.Reason
	} else if err != nil {
		m.unreachable = err
		return m
	}
	m.apiPath = c.ContextPath()
	m.grpcErr = dialGRPC(ctx, m.address)
	if body, err := c.ChecksJSON(ctx); err == nil {
		_ = json.Unmarshal(body, &m.serverState) // Nacos returns fewer fields
		m.hasState = true
		m.noClock = m.DefaultPassword == ""
	}
	if body, err := c.Metrics(ctx); err == nil {
		m.metrics, m.release = parseMetrics(string(body))
	}
	m.served = servedExpiry(ctx, server)
	m.upgrade = probeUpgrade(ctx, c)
	if m.needsLogin() && m.TokenValid == "false" {
		m.denied = true // asking would leave a denial in the audit log
		return m
	}
	sent := time.Now()
	list, err := c.Members(ctx)
	midpoint := sent.Add(time.Since(sent) / 2)
	statusErr, ok := errors.AsType[*nacosclient.StatusError](err)
	m.denied = ok && statusErr.Status == http.StatusForbidden
	m.nodes, m.peerStates = list, map[string]nodestate.State{}
	for _, n := range list {
		m.peerStates[n.Address] = n.State
	}
	if now, ok := clockOf(m.address, list); ok {
		m.clockOffset = now.Sub(midpoint)
	} else {
		m.noClock = true
	}
	if len(list) > 1 { // a request of its own, because the probes would distort the clock offset
		checked, _ := c.ProbeMembers(ctx)
		for _, n := range checked {
			if n.Address == m.address {
				m.brokenLinks = n.ExtendInfo.BrokenLinks
			}
		}
	}
	return m
}

// clockOf returns the time that a node reports in its own entry of its member list. If that entry is
// down, another node has responded at its address.
func clockOf(address string, list []admin.Member) (now time.Time, ok bool) {
	for _, n := range list {
		running := n.State != nodestate.Down && n.State != nodestate.Suspicious
		if n.Address == address && running {
			return time.UnixMilli(n.ExtendInfo.LastRefreshTime), true
		}
	}
	return time.Time{}, false
}

// dialGRPC checks that the server's port for 2.x clients accepts connections.
func dialGRPC(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", grpcAddress(address))
	if err == nil {
		conn.Close()
	}
	return err
}

// grpcAddress returns the address that 2.x clients derive from a server's HTTP address.
func grpcAddress(address string) string {
	host, text, err := net.SplitHostPort(address)
	port, portErr := strconv.Atoi(text)
	if err != nil || portErr != nil {
		return address + ":1080" // a URL without a port
	}
	return net.JoinHostPort(host, strconv.Itoa(port+1000))
}

var infoMetric = regexp.MustCompile(`^nactor_info\{commit="([^"]*)",version="([^"]*)"\}`)

// parseMetrics returns the values of the metrics by name, and the release from nactor_info.
func parseMetrics(text string) (metrics map[string]float64, release string) {
	metrics = map[string]float64{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if v, err := strconv.ParseFloat(value, 64); err == nil {
			metrics[name] = v
		}
		if m := infoMetric.FindStringSubmatch(line); m != nil {
			release = m[2] + " (" + m[1] + ")"
		}
	}
	return metrics, release
}

// tryDefaultCredentials tries Nacos's well-known default password and token key on a server that
// does not report whether it accepts them.
func (m *member) tryDefaultCredentials(ctx context.Context, server string) {
	anonymous := nacosclient.New(server, nacosclient.Options{Timeout: requestTimeout})
	defer anonymous.Close()
	m.DefaultPassword = strconv.FormatBool(anonymous.HasDefaultPassword(ctx))
	if m.AuthEnabled != "true" {
		return
	}
	accepts := func(key auth.Secret) bool {
		token := key.Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Minute)})
		forger := nacosclient.New(server, nacosclient.Options{Timeout: requestTimeout, Token: func() string { return token }})
		defer forger.Close()
		return (&admin.Client{Client: forger}).CanListServices(ctx) == nil
	}
	m.DefaultKey = strconv.FormatBool(accepts(auth.DecodeSecret(auth.DefaultNacosSecret)) || accepts(auth.Secret(auth.DefaultNacosSecret)))
}
