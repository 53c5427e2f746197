package grpc

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// ClientInfo describes a connected client, for operators.
type ClientInfo struct {
	ID         string         // connection ID
	Addr       netip.AddrPort // remote address
	ClientIP   string         // as declared by the client, or else that of Addr
	Version    string         // such as Nacos-Java-Client:v2.0.4
	App        string
	Tenant     string
	Labels     map[string]string // as sent by the client; do not modify
	Since      time.Time
	LastActive time.Time // when it last sent a message
}

// Clients returns the connected clients, sorted by ID.
func (s *Server) Clients() []ClientInfo {
	var out []ClientInfo
	for _, c := range s.allClients() {
		out = append(out, c.info())
	}
	slices.SortFunc(out, func(a, b ClientInfo) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Client returns the connected client with an ID.
func (s *Server) Client(id string) (_ ClientInfo, found bool) {
	s.mu.Lock()
	c := s.clients[id]
	s.mu.Unlock()
	if c == nil {
		return ClientInfo{}, false
	}
	return c.info(), true
}

func (c *client) info() ClientInfo {
	t := c.transport
	return ClientInfo{
		ID: t.id, Addr: t.remote, ClientIP: c.clientIP(), Version: c.version, App: c.app, Tenant: c.tenant, Labels: c.labels,
		Since: c.connectedAt, LastActive: time.Unix(0, t.lastActive.Load()),
	}
}

// Count returns the number of connected clients, and how many of them have the label source=sdk.
func (s *Server) Count() (all, sdk int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.clients {
		if strings.EqualFold(c.labels["source"], "sdk") {
			sdk++
		}
	}
	return len(s.clients), sdk
}

// Reset asks one client to reconnect to another server. An unknown ID is ignored, as in Nacos.
func (s *Server) Reset(id string, to Redirect) {
	s.mu.Lock()
	c := s.clients[id]
	s.mu.Unlock()
	if c != nil {
		ip, port := to.split()
		c.reset(ip, port)
	}
}

// Probe sends each client a ClientDetectionRequest. Unlike the monitor, it ejects none.
func (s *Server) Probe() {
	for _, c := range s.allClients() {
		c.sendControl(s.serverRequest(typeDetection, nil))
	}
}

// Shrink asks all but keep clients to reconnect to another server, and returns how many it asked.
// The oldest connections are kept. Unless all are to go, those that were asked before count as gone,
// so that successive calls can name different servers.
func (s *Server) Shrink(keep int, to Redirect) int {
	all := slices.DeleteFunc(s.allClients(), func(c *client) bool { return keep > 0 && c.resetAt.Load() != 0 })
	slices.SortFunc(all, func(a, b *client) int { return a.connectedAt.Compare(b.connectedAt) })
	ip, port := to.split()
	moved := all[min(max(keep, 0), len(all)):]
	for _, c := range moved {
		c.reset(ip, port)
	}
	return len(moved)
}

// How the versions of the official SDKs begin.
const (
	javaSDK   = "Nacos-Java-"
	goSDK     = "Nacos-Go-"
	pythonSDK = "Nacos-Python-"
	rustSDK   = "Nacos-Rust-"

	benchClient = "Nactor-Bench:" // stands for the Java SDK in load tests
)

// identity is a client's self-description, truncated to the limits below.
type identity struct {
	version, app, tenant string
	labels               map[string]string
	// ip is the address that the client reports, if any. It differs from the connection's behind a
	// proxy or NAT. It selects gray releases and appears in lists and in the history, and is never used
	// for limits or authorization.
	ip string
}

// clientIP returns the address that the client declares, which may be a host name, or else the peer's.
func (c *client) clientIP() string { return cmp.Or(c.ip, c.transport.remoteIP) }

// declared returns the IP address that the client declares, or the zero value.
func (id identity) declared() netip.Addr {
	if ip, ok := ipaddr.Parse(id.ip); ok && !ip.IsUnspecified() {
		return ip.WithZone("")
	}
	return netip.Addr{}
}

// Limits on a client's identity, which stays in memory while the client is connected.
const (
	maxFieldLen = 256 // bytes
	maxLabels   = 64
)

// newIdentity extracts the identity from a setup request and its metadata.
func newIdentity(setup setupRequest, meta *grpcpb.Metadata) identity {
	out := identity{version: boundedCopy(setup.ClientVersion), tenant: boundedCopy(setup.Tenant), labels: map[string]string{}}
	if ip := strings.TrimSpace(meta.GetClientIp()); naming.CheckName("clientIp", ip) == nil {
		out.ip = boundedCopy(ip)
	}
	for _, a := range []string{meta.GetHeaders()["app"], setup.Labels["AppName"], "unknown"} {
		if out.app = boundedCopy(a); out.app != "" {
			break
		}
	}
	for _, k := range []string{"source", "module", "AppName", tagLabel, appTagLabel} { // always kept
		if v, ok := setup.Labels[k]; ok {
			out.labels[k] = boundedCopy(v)
		}
	}
	for k, v := range setup.Labels {
		if len(out.labels) >= maxLabels {
			break
		}
		if k = boundedCopy(k); out.labels[k] == "" {
			out.labels[k] = boundedCopy(v)
		}
	}
	return out
}

// boundedCopy returns a copy of s, cut to maxFieldLen bytes of valid UTF-8.
func boundedCopy(s string) string {
	return strings.Clone(strings.ToValidUTF8(s[:min(len(s), maxFieldLen)], ""))
}
