package dns

import (
	"net"

	"github.com/miekg/dns"
)

// zone answers for the names below the domain suffix.
type zone struct {
	origin       string // in lower case, with the final dot
	defaultGroup string
	ttl          uint32
	index        index
}

// The sizes of records with a compressed name.
const (
	sizeOfA   = 16
	sizeOfSRV = 19 // without the text of its target
)

// answer fills in the response for a name in the zone. It adds all records, or more than fit into size bytes.
func (z *zone) answer(resp *response, name string, size int) {
	resp.Authoritative = true
	q, limit := resp.Question[0], size/sizeOfA+1
	r, exists := z.records(name)
	switch {
	case !exists:
		resp.Rcode = dns.RcodeNameError
	case name == "" && q.Qtype == dns.TypeSOA:
		resp.Answer = []dns.RR{z.soa()}
	case r == nil:
	case q.Qtype == dns.TypeA, q.Qtype == dns.TypeANY && len(r.v4) > 0:
		z.addAddresses(resp, r.v4, limit)
	case q.Qtype == dns.TypeAAAA, q.Qtype == dns.TypeANY: // one type suffices for ANY (RFC 8482)
		z.addAddresses(resp, r.v6, limit)
	case q.Qtype == dns.TypeSRV:
		z.addTargets(resp, r.targets, size)
	}
	if len(resp.Answer) == 0 {
		resp.Ns = []dns.RR{z.soa()}
	}
}

// records returns the records of a name, or nil if it is no service and no address.
func (z *zone) records(name string) (_ *records, exists bool) {
	if addr, ok := parseAddressLabel(name); ok {
		r := &records{}
		r.addAddress(addr)
		return r, true
	}
	s, exists := z.resolve(name)
	if s == nil {
		return nil, exists
	}
	v := z.index.registry.View(s.key)
	if v == nil { // it has just been removed
		return nil, true
	}
	return s.recordsOf(v, z.origin), true
}

// addTargets adds SRV records, and the addresses of their targets if there may be room.
func (z *zone) addTargets(resp *response, all []target, size int) {
	for t := range sample(all, len(all)) {
		header := z.header(resp.Question[0].Name, dns.TypeSRV)
		resp.Answer = append(resp.Answer, place(&resp.srv, dns.SRV{Hdr: header, Weight: t.weight, Port: t.port, Target: t.host}))
		size -= sizeOfSRV + len(t.host)
		if size < 0 {
			resp.Extra = nil
			return
		}
		if t.ip != nil {
			resp.Extra = append(resp.Extra, z.address(resp, t.host, t.ip))
		}
	}
}

func (z *zone) addAddresses(resp *response, all []net.IP, limit int) {
	for ip := range sample(all, limit) {
		resp.Answer = append(resp.Answer, z.address(resp, resp.Question[0].Name, ip))
	}
}

func (z *zone) address(resp *response, name string, ip net.IP) dns.RR {
	if len(ip) == net.IPv4len {
		return place(&resp.a, dns.A{Hdr: z.header(name, dns.TypeA), A: ip})
	}
	return place(&resp.aaaa, dns.AAAA{Hdr: z.header(name, dns.TypeAAAA), AAAA: ip})
}

// soa tells resolvers how long to cache a negative answer. The zone has no secondaries, so the other
// numbers mean nothing.
func (z *zone) soa() dns.RR {
	return &dns.SOA{
		Hdr: z.header(z.origin, dns.TypeSOA), Ns: z.origin, Mbox: "hostmaster." + z.origin,
		Serial: 1, Refresh: 3600, Retry: 600, Expire: 86400, Minttl: z.ttl,
	}
}

func (z *zone) header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: z.ttl}
}
