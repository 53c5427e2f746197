//go:build ci || full

package system

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/prometheus/procfs"

	"nactor/bench"
	"nactor/test/harness/proctest"
)

const (
	bareDNSEnv = "NACTOR_TEST_BARE_DNS" // makes the test binary the bare server, at this address
	dnsPort    = "21953"
	// The queries go to this many services of ten instances. The other services have one instance.
	queriedServices = 1000
)

// BenchmarkDNSCost reports the CPU time that a server process needs for a UDP query, relative to a
// bare miekg/dns handler with a prepared answer of the same size. The servers take turns, and each figure
// is the median of the rounds. Use -benchtime 15x or more.
func BenchmarkDNSCost(b *testing.B) {
	if address := os.Getenv(bareDNSEnv); address != "" {
		b.Fatal(serveBareDNS(address))
	}
	proctest.RequireLinux(b, "the CPU time of a process")
	bare := dnsProcess{address: net.JoinHostPort(proctest.Host(), dnsPort)}
	cmd := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkDNSCost$")
	cmd.Env = append(os.Environ(), bareDNSEnv+"="+bare.address)
	if err := proctest.StartChild(cmd); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { cmd.Wait() })
	bare.pid = cmd.Process.Pid
	small, large := startWithServices(b, 1000), startWithServices(b, 100_000)
	for _, p := range []dnsProcess{bare, small, large} {
		p.cost(b) // the first query builds the index
	}
	figures := map[string][]float64{}
	for b.Loop() {
		ofBare, ofSmall, ofLarge := bare.cost(b), small.cost(b), large.cost(b)
		for unit, value := range map[string]float64{
			"bare-µs": ofBare * 1e6, "1k/bare": ofSmall / ofBare, "100k/bare": ofLarge / ofBare, "100k/1k": ofLarge / ofSmall,
		} {
			figures[unit] = append(figures[unit], value)
		}
	}
	for unit, rounds := range figures {
		slices.Sort(rounds)
		b.ReportMetric(rounds[len(rounds)/2], unit)
		b.Logf("%s: from %.2f to %.2f", unit, rounds[0], rounds[len(rounds)-1])
	}
	b.ReportMetric(0, "ns/op")
}

func serveBareDNS(address string) error {
	answers := map[string][]dns.RR{}
	for i := range queriedServices * 10 {
		name := fmt.Sprintf("s%d.shop.nacos.", i/10)
		header := dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 5}
		answers[name] = append(answers[name], &dns.A{Hdr: header, A: net.IP{127, 0, 0, byte(i)}})
	}
	return dns.ListenAndServe(address, "udp", dns.HandlerFunc(func(w dns.ResponseWriter, m *dns.Msg) {
		resp := new(dns.Msg).SetReply(m)
		resp.Authoritative, resp.Compress, resp.Answer = true, true, answers[m.Question[0].Name]
		w.WriteMsg(resp)
	}))
}

type dnsProcess struct {
	address string
	pid     int
}

func startWithServices(b *testing.B, services int) dnsProcess {
	host := proctest.Host()
	s := proctest.Start(b, b.TempDir(), "--set", "nacos.naming.dns.enabled=true",
		"--set", "nacos.naming.dns.bind-address="+host, "--set", "nacos.naming.dns.port="+dnsPort)
	load(b, s.Addr, bench.Load{Count: services + 9*queriedServices, Request: func(i int) []byte {
		service := i
		if i >= services {
			service = i % queriedServices
		}
		query := instance(fmt.Sprint("SHOP@@s", service), i, "metadata", "preserved.heart.beat.timeout=3600000,preserved.ip.delete.timeout=3600000")
		return []byte("POST /nacos/v1/ns/instance?" + query.Encode() + " HTTP/1.1\r\nHost: bench\r\nContent-Length: 0\r\n\r\n")
	}})
	return dnsProcess{net.JoinHostPort(host, dnsPort), s.Pid()}
}

// cost returns the seconds of CPU time for one query, with eight in flight.
func (p dnsProcess) cost(b *testing.B) float64 {
	const clients, each = 8, 4000
	used := func() float64 {
		proc, _ := procfs.NewProc(p.pid) // if that fails, so does Stat
		stat, err := proc.Stat()
		if err != nil {
			b.Fatal(err)
		}
		return stat.CPUTime()
	}
	before := used()
	var wg sync.WaitGroup
	for range clients {
		conn, err := dns.Dial("udp", p.address)
		if err != nil {
			b.Fatal(err)
		}
		wg.Go(func() {
			defer conn.Close()
			client := dns.Client{Timeout: proctest.Timeout}
			for i := range each {
				m := new(dns.Msg).SetQuestion(fmt.Sprintf("s%d.shop.nacos.", i%queriedServices), dns.TypeA)
				if resp, _, err := client.ExchangeWithConn(m, conn); err != nil || len(resp.Answer) != 10 {
					b.Error(resp, err)
					return
				}
			}
		})
	}
	wg.Wait()
	return (used() - before) / (clients * each)
}
