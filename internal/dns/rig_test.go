package dns

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"pgregory.net/rapid"

	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/settings"
)

var loopback = netip.MustParseAddr("127.0.0.1")

// rig is a server with a real replica.
type rig struct {
	*Server
	views    *replica.Views
	notReady bool
	response response // reused, as for UDP
}

func newRig(changes ...func(*Config)) *rig {
	views := replica.New(func() naming.Instant { return 1 }, nil)
	c := Config{
		DNS:    settings.DNS{Suffix: "Nacos", Namespace: naming.DefaultNamespace, DefaultGroup: naming.DefaultGroup, TTL: 5 * time.Second},
		Logger: slog.New(slog.DiscardHandler),
	}
	for _, change := range changes {
		change(&c)
	}
	r := &rig{Server: New(c), views: views}
	r.Attach(Node{Registry: views, Ready: func() bool { return !r.notReady }})
	return r
}

// keyOf parses [group@@]name.
func keyOf(service string) naming.Key {
	key, _ := naming.NewKey("", "", service)
	return key
}

func instance(ip string, port int, weight float64) *naming.Instance {
	return &naming.Instance{IP: ip, Port: port, Cluster: naming.DefaultCluster, Weight: weight, Enabled: true, Healthy: true}
}

func (r *rig) register(key naming.Key, all ...*naming.Instance) {
	var records []naming.Record
	for _, in := range all {
		records = append(records, naming.Record{Kind: naming.RecordInstance, Key: key, Addr: in.Addr(), Instance: in})
	}
	r.views.Apply(records)
}

func (r *rig) setMeta(key naming.Key, meta *naming.ServiceMeta) {
	r.views.Apply([]naming.Record{{Kind: naming.RecordService, Key: key, Service: meta, Delete: meta == nil}})
}

// registerMany gives a service n IPv4 instances.
func (r *rig) registerMany(service string, n int) {
	var all []*naming.Instance
	for addr := loopback; len(all) < n; addr = addr.Next() {
		all = append(all, instance(addr.String(), 80, 1))
	}
	r.register(keyOf(service), all...)
}

func question(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name, kind) }

// exchange passes a query to the server without a socket.
func (r *rig) exchange(t rapid.TB, m *dns.Msg, from netip.Addr, overTCP bool) *dns.Msg {
	t.Helper()
	packed, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	q, resp := r.parse(packed, from, overTCP), new(dns.Msg)
	packed = r.respond(context.Background(), q, &r.response)
	if err := resp.Unpack(packed); err != nil || len(packed) > q.maxResponse() || resp.Id != m.Id {
		t.Fatalf("a response of %d bytes: %v\n%v", len(packed), err, resp)
	}
	return resp
}

func (r *rig) ask(t rapid.TB, name string, kind uint16) string {
	t.Helper()
	return brief(r.exchange(t, question(name, kind), loopback, false))
}

// brief returns the sorted answers of a response, or else its code and whether it has an SOA record.
func brief(resp *dns.Msg) string {
	var all []string
	for _, rr := range resp.Answer {
		all = append(all, strings.TrimPrefix(rr.String(), rr.Header().String()))
	}
	slices.Sort(all)
	switch {
	case len(all) > 0:
		return strings.Join(all, ", ")
	case len(resp.Ns) == 1 && resp.Ns[0].Header().Rrtype == dns.TypeSOA && resp.Authoritative:
		return dns.RcodeToString[resp.Rcode] + " SOA"
	}
	return dns.RcodeToString[resp.Rcode]
}

const (
	noData = "NOERROR SOA"
	noName = "NXDOMAIN SOA"
)

// serve serves a port on loopback until the test ends, and returns its address.
func (r *rig) serve(t *testing.T) string {
	p, err := Listen("127.0.0.1", 0)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() { r.Serve(t.Context(), p) })
	t.Cleanup(wg.Wait)
	return p.TCP.Addr().String()
}

func send(t *testing.T, protocol, address string, m *dns.Msg) *dns.Msg {
	t.Helper()
	resp, _, err := (&dns.Client{Net: protocol, Timeout: time.Minute}).Exchange(m, address)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}
