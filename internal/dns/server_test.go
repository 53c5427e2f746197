package dns

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"
	"pgregory.net/rapid"

	"nactor/internal/admission"
	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

func TestRecords(t *testing.T) {
	r, key := newRig(), keyOf("orders")
	expect := func(name string, kind uint16, want string) {
		t.Helper()
		if got := r.ask(t, name, kind); got != want {
			t.Errorf("%s %s: got %s, want %s", name, dns.TypeToString[kind], got, want)
		}
	}
	unhealthy, offline := instance("127.0.0.2", 80, 1), instance("127.0.0.3", 80, 1)
	unhealthy.Healthy, offline.Enabled = false, false
	r.register(key, unhealthy, offline, instance("127.0.0.4", 80, 0))
	expect("orders.nacos.", dns.TypeA, noData)

	r.register(key, instance("127.0.0.1", 80, 0.5), instance("127.0.0.1", 81, 1.5), instance("::ffff:127.0.0.1", 81, 1.5))
	expect("orders.nacos.", dns.TypeA, "127.0.0.1")
	expect("orders.nacos.", dns.TypeANY, "127.0.0.1")
	expect("orders.nacos.", dns.TypeAAAA, noData)
	expect("orders.nacos.", dns.TypeTXT, noData)
	expect("orders.nacos.", dns.TypeSRV, "0 20000 80 _nacos-ip-127-0-0-1.nacos., 0 60000 81 _nacos-ip-127-0-0-1.nacos.")
	if extra := r.exchange(t, question("orders.nacos.", dns.TypeSRV), loopback, false).Extra; fmt.Sprint(extra) != "[_nacos-ip-127-0-0-1.nacos.\t5\tIN\tA\t127.0.0.1]" {
		t.Errorf("the additional records are %v", extra)
	}

	r.setMeta(key, &naming.ServiceMeta{ProtectThreshold: 0.9})
	expect("orders.nacos.", dns.TypeA, "127.0.0.1, 127.0.0.2")

	const v6 = "_nacos-ip-0000-0000-0000-0000-0000-0000-0000-0001.nacos."
	r.register(keyOf("db"), instance("[::1]", 5432, 1), instance("DB.localhost", 5432, 1), instance("not a..host", 1, 1))
	expect("db.nacos.", dns.TypeSRV, "0 60000 5432 "+v6+", 0 60000 5432 db.localhost.")
	expect("db.nacos.", dns.TypeA, noData)
	expect("db.nacos.", dns.TypeAAAA, "::1")
	expect(v6, dns.TypeAAAA, "::1")
	expect(v6, dns.TypeA, noData)
	expect("nacos.", dns.TypeSOA, "nacos. hostmaster.nacos. 1 3600 600 86400 5")
}

func TestWeightsKeepTheirRatio(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		heavy := rapid.Float64Range(1e-200, naming.MaxWeight).Draw(t, "heavy")
		ratio := rapid.Float64Range(1e-9, 1).Draw(t, "ratio")
		got := newRecords(&naming.View{Instances: []*naming.Instance{instance("::1", 0, heavy), instance("::1", 1, heavy*ratio)}}, "nacos.")
		var weights [2]float64
		for _, target := range got.targets {
			weights[target.port] = float64(target.weight)
		}
		if weights[1] == 0 || weights[0] < 1<<15-1 || math.Abs(weights[1]/weights[0]-ratio) > 1e-4 {
			t.Fatalf("the weights are %v", weights)
		}
	})
}

func TestLargeServices(t *testing.T) {
	r := newRig()
	r.registerMany("large", 1000)
	r.registerMany("huge", 5000)
	r.registerMany("small", 8)
	for port := range 50 {
		r.register(keyOf("ports"), instance("127.0.0.1", port, 1))
	}
	for _, c := range []struct {
		name      string
		kind      uint16
		size      uint16 // 0 without EDNS
		overTCP   bool
		answers   int
		truncated bool
	}{
		{"large", dns.TypeA, 0, false, 30, true},
		{"large", dns.TypeA, 100, false, 29, true},
		{"large", dns.TypeA, 1232, false, 74, true},
		{"large", dns.TypeA, 65535, false, 509, true},
		{"large", dns.TypeA, 512, true, 1000, false},
		{"large", dns.TypeSRV, 0, true, 1000, false},
		{"ports", dns.TypeSRV, 1232, false, 26, true},
		{"huge", dns.TypeA, 0, true, 4094, false},
		{"small", dns.TypeSRV, 0, false, 8, false}, // only the addresses of the targets are incomplete
	} {
		m := question(c.name+".nacos.", c.kind)
		if c.size != 0 {
			m.SetEdns0(c.size, false)
		}
		resp := r.exchange(t, m, loopback, c.overTCP)
		if len(resp.Answer) != c.answers || resp.Truncated != c.truncated || (resp.IsEdns0() != nil) != (c.size != 0) {
			t.Errorf("%+v: %d answers, truncated: %t, EDNS: %v", c, len(resp.Answer), resp.Truncated, resp.IsEdns0())
		}
	}
	first := map[string]bool{}
	for range 1000 { // the chance to miss an instance is 1e-57
		first[r.exchange(t, question("small.nacos.", dns.TypeA), loopback, false).Answer[0].String()] = true
	}
	if len(first) != 8 {
		t.Errorf("only %d of 8 instances come first", len(first))
	}
}

func TestRecordsLeaveNoGarbage(t *testing.T) {
	r := newRig()
	r.response.packed = make([]byte, maxDatagram)
	allocations := func(instances int) float64 {
		r.registerMany("orders", instances)
		packed, _ := question("orders.nacos.", dns.TypeA).Pack()
		return testing.AllocsPerRun(100, func() { r.respond(t.Context(), r.parse(packed, loopback, false), &r.response) })
	}
	if one, ten := allocations(1), allocations(10); ten > one {
		t.Errorf("a query allocates %v times for one instance, and %v times for ten", one, ten)
	}
}

func TestRejections(t *testing.T) {
	r := newRig(func(c *Config) { c.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("203.0.113.0/28")} })
	r.registerMany("orders", 1)
	for i, c := range []struct {
		change     func(*dns.Msg)
		from, want string
	}{
		{change: func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate }, want: "NOTIMP"},
		{change: func(m *dns.Msg) { m.Question = nil }, want: "FORMERR"},
		{change: func(m *dns.Msg) { m.Question = append(m.Question, m.Question...) }, want: "FORMERR"},
		{change: func(m *dns.Msg) { m.SetEdns0(512, false).IsEdns0().SetVersion(1) }, want: dns.RcodeToString[dns.RcodeBadVers]},
		{change: func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS }, want: "REFUSED"},
		{change: func(m *dns.Msg) { m.Question[0].Qtype = dns.TypeAXFR }, want: "REFUSED"},
		{from: "203.0.113.200", want: "REFUSED"},
		{from: "::ffff:203.0.113.200", want: "REFUSED"},
		{from: "2001:db8::1", want: "REFUSED"},
		{from: "::ffff:203.0.113.2", want: "127.0.0.1"},
		{from: "10.0.0.1", want: "127.0.0.1"},
	} {
		m := question("orders.nacos.", dns.TypeA)
		if c.change != nil {
			c.change(m)
		}
		if got := brief(r.exchange(t, m, netip.MustParseAddr(cmp.Or(c.from, "127.0.0.1")), false)); got != c.want {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
	r.notReady = true
	for _, name := range []string{"orders.nacos.", "unknown.nacos."} {
		if got := r.ask(t, name, dns.TypeA); got != "SERVFAIL" {
			t.Errorf("%s on a node that is not ready: %s", name, got)
		}
	}
	if got := r.Stats().Responses; got["REFUSED"] != 5 || got["SERVFAIL"] != 2 {
		t.Errorf("the counters are %v", got)
	}
}

func TestFloodGetsItsShare(t *testing.T) {
	for yield, want := range map[time.Duration]float64{0: 0.5, 50 * time.Millisecond: 0.125} {
		synctest.Test(t, func(t *testing.T) {
			controller := admission.New(admission.Options{Yield: func() { time.Sleep(yield) }})
			cpu := share{admission: func() *admission.Controller { return controller }}
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			running.Go(func() { _ = controller.Run(ctx) })
			time.Sleep(time.Second)
			const queries, cost = 20_000, 100 * time.Microsecond
			start := time.Now()
			for i := range queries {
				cpu.run(ctx, func() []byte {
					time.Sleep(cost)
					return make([]byte, 512)
				})
				if i == 99 && time.Since(start) != 100*cost {
					t.Errorf("a short burst took %v", time.Since(start))
				}
			}
			if got := float64(queries*cost) / float64(time.Since(start)); math.Abs(got/want-1) > 0.05 {
				t.Errorf("with a scheduler delay of %v, it used %.2f cores", yield, got)
			}
			time.Sleep(burst)
			start = time.Now()
			cpu.run(ctx, func() []byte {
				time.Sleep(time.Second)
				return nil
			})
			if rested := time.Since(start) - time.Second; rested > 0 {
				t.Errorf("it rested for %v after a pause of the process", rested)
			}
		})
	}
}

func TestServe(t *testing.T) {
	r := newRig()
	r.registerMany("orders", 100)
	address := r.serve(t)
	for protocol, want := range map[string]int{"udp": 30, "tcp": 100} {
		conn, err := dns.Dial(protocol, address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if protocol == "udp" {
			conn.Write([]byte("short"))
			conn.WriteMsg(new(dns.Msg).SetReply(question("orders.nacos.", dns.TypeA)))
		}
		for range 2 {
			conn.WriteMsg(question("orders.nacos.", dns.TypeA))
		}
		conn.SetDeadline(time.Now().Add(time.Minute))
		for range 2 {
			if resp, err := conn.ReadMsg(); err != nil || len(resp.Answer) != want {
				t.Errorf("%s: %v\n%v", protocol, err, resp)
			}
		}
	}
	if got := r.Stats(); got.Responses["NOERROR"] != 4 || got.Truncated != 2 {
		t.Errorf("the counters are %v", got)
	}
}

// Whatever arrives, the response is a valid message that fits, and is no query.
func FuzzRespond(f *testing.F) {
	r := newRig()
	r.registerMany("orders", 200)
	r.register(keyOf("a.b@@c d"), instance("::1", 80, 0.1), instance("localhost", 80, 2))
	for _, name := range []string{"orders.nacos.", `_x._tcp.c\ d.a.b.nacos.`, "_nacos-ip-127-0-0-1.nacos.", "_orders._tcp.nacos.", "."} {
		for _, m := range []*dns.Msg{question(name, dns.TypeA), question(name, dns.TypeSRV).SetEdns0(1232, true)} {
			packed, _ := m.Pack()
			f.Add(packed, false)
			f.Add(packed[:len(packed)-3], true)
		}
	}
	f.Fuzz(func(t *testing.T, message []byte, overTCP bool) {
		q := r.parse(message, loopback, overTCP)
		if q == nil {
			return
		}
		packed, resp := r.respond(t.Context(), q, &r.response), new(dns.Msg)
		err := resp.Unpack(packed)
		if err != nil || len(packed) > q.maxResponse() || resp.Id != q.Id || !resp.Response || resp.Rcode == dns.RcodeServerFailure {
			t.Fatalf("a response of %d bytes: %v\n%v", len(packed), err, resp)
		}
	})
}
