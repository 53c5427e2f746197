package dns

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"nactor/internal/admission"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/network"
)

const (
	// maxQuery is the size of the largest query, which EDNS advertises.
	maxQuery = 1232
	// maxDatagram limits a UDP response, whatever the client accepts. It is the most that HAProxy
	// accepts, which does not retry over TCP.
	maxDatagram = 8192
)

// Config configures a [Server].
type Config struct {
	settings.DNS
	Logger *slog.Logger
}

// Node has the parts that a node builds while its [Server] is already running.
type Node struct {
	Registry  Registry
	Ready     func() bool // whether Registry is current
	Admission *admission.Controller
	Perimeter *network.Perimeter // of the node's own networks; may be nil
}

// Server answers DNS queries.
type Server struct {
	cfg       Config
	node      atomic.Pointer[Node]
	zone      zone
	forwarder *forwarder // nil unless forwarding is on
	logLimit  logging.Limiter

	responses            [dns.RcodeRefused + 1]atomic.Uint64
	truncated, forwarded atomic.Uint64
}

// New returns a server. Until [Server.Attach], it only forwards, and returns SERVFAIL for its zone.
func New(c Config) *Server {
	s := &Server{cfg: c, zone: zone{
		origin: lower(dns.Fqdn(c.Suffix)), ttl: uint32(c.TTL / time.Second),
		defaultGroup: c.DefaultGroup,
		index:        index{namespace: c.Namespace, defaultGroup: lower(c.DefaultGroup)},
	}}
	s.node.Store(&Node{Ready: func() bool { return false }})
	if c.Forward {
		s.forwarder = newForwarder(c.ForwardServers, c.ForwardTimeout, c.Logger)
	}
	return s
}

// Attach indexes a node's services, and begins to answer for them. Call it once. A registry can have
// only one server.
func (s *Server) Attach(n Node) {
	s.zone.index.registry = n.Registry
	s.Refresh()
	s.node.Store(&n)
}

// Refresh indexes the services that have come or gone since [Server.Attach]. Queries do that too, so
// regular calls only spare them a backlog.
func (s *Server) Refresh() { s.zone.index.update() }

func (s *Server) admission() *admission.Controller { return s.node.Load().Admission }

// Stats are a server's counters.
type Stats struct {
	Responses            map[string]uint64 // by response code, such as NXDOMAIN
	Truncated, Forwarded uint64
}

// Stats returns the counters.
func (s *Server) Stats() Stats {
	stats := Stats{Responses: map[string]uint64{}, Truncated: s.truncated.Load(), Forwarded: s.forwarded.Load()}
	for rcode := range s.responses {
		stats.Responses[dns.RcodeToString[rcode]] = s.responses[rcode].Load()
	}
	return stats
}

// query is a request that gets a response.
type query struct {
	dns.Msg
	from    netip.Addr
	overTCP bool
	rcode   int    // not 0 if it is rejected
	name    string // relative to the zone
	forward bool   // the name is outside the zone
}

// parse returns nil for a message that must get no response.
func (s *Server) parse(message []byte, from netip.Addr, overTCP bool) *query {
	const headerSize = 12
	q := &query{from: from.Unmap().WithZone(""), overTCP: overTCP}
	err := q.Unpack(message)
	if len(message) < headerSize || q.Response { // two servers would answer each other forever
		return nil
	}
	switch opt := q.IsEdns0(); {
	case q.Opcode != dns.OpcodeQuery:
		q.rcode = dns.RcodeNotImplemented
	case err != nil || len(q.Question) != 1:
		q.rcode = dns.RcodeFormatError
	case opt != nil && opt.Version() != 0:
		q.rcode = dns.RcodeBadVers
	case !s.serves(q.from) || !isOrdinary(q.Question[0]):
		q.rcode = dns.RcodeRefused
	default:
		name, inZone := s.zone.relative(q.Question[0].Name)
		if inZone || s.forwarder != nil {
			q.name, q.forward = name, !inZone
		} else {
			q.rcode = dns.RcodeRefused
		}
	}
	return q
}

// isOrdinary reports whether a question is for the internet class, and is no zone transfer.
func isOrdinary(q dns.Question) bool {
	return q.Qclass == dns.ClassINET && q.Qtype != dns.TypeAXFR && q.Qtype != dns.TypeIXFR
}

// serves reports whether an address gets answers. DNS has no login, so a port that is open to the
// internet by mistake would show the registry, and amplify attacks on forged addresses.
func (s *Server) serves(from netip.Addr) bool {
	own := s.node.Load().Perimeter
	if !ipaddr.IsPublic(from) || ipaddr.Within(s.cfg.AllowedNetworks, from) || (own != nil && own.Contains(from)) {
		return true
	}
	if s.logLimit.Allow(time.Now(), time.Minute) {
		s.cfg.Logger.Warn("refused a DNS query from a public address: to serve it, add it to nactor.dns.allowed-networks", "from", from)
	}
	return false
}

// maxResponse returns the size that the response may have.
func (q *query) maxResponse() int {
	if q.overTCP {
		return dns.MaxMsgSize
	}
	if opt := q.IsEdns0(); opt != nil {
		return min(max(int(opt.UDPSize()), dns.MinMsgSize), maxDatagram)
	}
	return dns.MinMsgSize
}

// respond returns the response to a query. It builds it in resp, whose next use overwrites it. It
// blocks only if the query is forwarded.
func (s *Server) respond(ctx context.Context, q *query, resp *response) []byte {
	resp.reset(&q.Msg)
	resp.RecursionAvailable = s.forwarder != nil && q.rcode == 0
	switch {
	case q.rcode != 0:
		resp.Rcode = q.rcode
	case q.forward:
		s.forwarded.Add(1)
		s.forwarder.answer(ctx, q, &resp.Msg)
	case !s.node.Load().Ready(): // NXDOMAIN would be cached, and resolvers would not try another node
		resp.Rcode = dns.RcodeServerFailure
	default:
		s.zone.answer(resp, q.name, q.maxResponse())
	}
	if opt := q.IsEdns0(); opt != nil {
		resp.SetEdns0(maxQuery, opt.Do())
	}
	fit(&resp.Msg, q)
	packed, err := resp.PackBuffer(resp.packed)
	if err != nil { // an upstream server has sent a record that can be read, but not written
		resp.reset(&q.Msg)
		resp.Rcode = dns.RcodeServerFailure
		packed, _ = resp.PackBuffer(resp.packed)
	}
	s.count(&resp.Msg)
	return packed
}

// fit drops the records that are too many for a response. It asks for a retry over TCP only if
// that would yield more answers: the addresses of SRV targets can be queried.
func fit(resp *dns.Msg, q *query) {
	answers, truncatedUpstream := len(resp.Answer), resp.Truncated
	resp.Truncate(q.maxResponse())
	incomplete := truncatedUpstream || len(resp.Answer) < answers
	resp.Truncated, resp.Compress = incomplete && !q.overTCP, true
}

func (s *Server) count(resp *dns.Msg) {
	rcode := resp.Rcode
	if rcode == dns.RcodeBadVers {
		rcode = dns.RcodeFormatError
	}
	s.responses[rcode].Add(1)
	if resp.Truncated {
		s.truncated.Add(1)
	}
}
