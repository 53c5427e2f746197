package dns

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// upstream starts a mock server on loopback. It returns what respond has made of an empty reply, unless that is false.
func upstream(t *testing.T, respond func(resp *dns.Msg, overTCP bool) bool) string {
	p, err := Listen("127.0.0.1", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*dns.Server{{PacketConn: p.UDP}, {Listener: p.TCP}} {
		s.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, m *dns.Msg) {
			if resp := new(dns.Msg).SetReply(m); respond(resp, s.Listener != nil) {
				w.WriteMsg(resp)
			}
		})
		started := make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		go s.ActivateAndServe()
		<-started
		t.Cleanup(func() { s.Shutdown() })
	}
	return p.TCP.Addr().String()
}

func forwardingRig(timeout time.Duration, servers ...string) *rig {
	r := newRig(func(c *Config) { c.Forward, c.ForwardServers, c.ForwardTimeout = true, servers, timeout })
	r.registerMany("orders", 1)
	return r
}

func TestForwarding(t *testing.T) {
	var asked atomic.Int32
	failing := upstream(t, func(resp *dns.Msg, _ bool) bool {
		asked.Add(1)
		resp.Rcode = dns.RcodeRefused
		return true
	})
	working := upstream(t, func(resp *dns.Msg, overTCP bool) bool {
		switch name := resp.Question[0].Name; {
		case name == "unknown.test.":
			resp.Rcode = dns.RcodeNameError
		case name == "confused.test.":
			resp.Question[0].Name = "other.test."
		case name == "large.test." && !overTCP:
			resp.Truncated = true
		default:
			resp.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IP{127, 0, 0, 9}}}
		}
		return true
	})
	r := forwardingRig(time.Minute, failing, working)
	public := netip.MustParseAddr("203.0.113.1")
	if got := brief(r.exchange(t, question("www.test.", dns.TypeA), public, false)); got != "REFUSED" {
		t.Errorf("a public address got %s", got)
	}
	if got := r.ask(t, "unknown.nacos.", dns.TypeA); got != noName || asked.Load() != 0 {
		t.Errorf("got %s, and %d queries were forwarded", got, asked.Load())
	}
	for name, want := range map[string]string{"www.test.": "127.0.0.9", "unknown.test.": "NXDOMAIN", "confused.test.": "SERVFAIL"} {
		if got := r.ask(t, name, dns.TypeA); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	for _, overTCP := range []bool{false, true} {
		if resp := r.exchange(t, question("large.test.", dns.TypeA), loopback, overTCP); resp.Truncated == overTCP || !resp.RecursionAvailable {
			t.Errorf("over TCP: %t\n%v", overTCP, resp)
		}
	}
	silent := upstream(t, func(*dns.Msg, bool) bool { return false })
	if got := forwardingRig(time.Millisecond, silent).ask(t, "www.test.", dns.TypeA); got != "SERVFAIL" {
		t.Errorf("without a response: %s", got)
	}
}

// A silent upstream server holds a limited number of queries, and neither those for services nor a shutdown.
func TestSilentUpstream(t *testing.T) {
	arrived := make(chan struct{}, maxForwards+1)
	address := forwardingRig(time.Hour, upstream(t, func(*dns.Msg, bool) bool {
		arrived <- struct{}{}
		return false
	})).serve(t)
	conn, err := dns.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for range maxForwards {
		conn.WriteMsg(question("www.test.", dns.TypeA))
		<-arrived
	}
	for name, want := range map[string]string{"www.test.": "SERVFAIL", "orders.nacos.": "127.0.0.1"} {
		if got := brief(send(t, "udp", address, question(name, dns.TypeA))); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestForwardingLoopEnds(t *testing.T) {
	r := forwardingRig(time.Minute)
	p, err := Listen("127.0.0.1", 0)
	if err != nil {
		t.Fatal(err)
	}
	self := p.TCP.Addr().String()
	r.forwarder.servers = []string{self, self}
	var wg sync.WaitGroup
	wg.Go(func() { r.Serve(t.Context(), p) })
	t.Cleanup(wg.Wait)
	if got := brief(send(t, "udp", self, question("www.test.", dns.TypeA))); got != "SERVFAIL" || r.Stats().Forwarded != maxForwards+1 {
		t.Errorf("got %s after %d queries", got, r.Stats().Forwarded)
	}
}
