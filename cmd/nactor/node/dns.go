package node

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/internal/dns"
	"nactor/internal/settings"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/socket"
)

// serveDNS starts the DNS server. It starts first, because a start can take long, and may need the
// names that it forwards. It closes its port as soon as the node begins to stop, so that resolvers move
// on to another node.
func (n *Node) serveDNS(context.Context) (err error) {
	c := n.cfg.DNS
	if !c.Enabled {
		return nil
	}
	n.ports.dns, err = dns.Listen(c.BindAddress, c.Port)
	switch {
	case errno.Is(err, syscall.EADDRINUSE), errno.Is(err, syscall.EACCES):
		return n.listenError("DNS", settings.KeyDNSPort, c.Port, err)
	case err != nil:
		return fmt.Errorf("listen for DNS: %w; set %s to an address of this machine", err, settings.KeyDNSAddress)
	}
	n.ports.dns.TCP = &socket.ClientListener{Listener: n.ports.dns.TCP, Logger: n.logs.Main}
	c.AllowedNetworks = slices.Concat(c.AllowedNetworks, n.cfg.Access.Allowed)
	n.dns = dns.New(dns.Config{DNS: c, Logger: n.logs.Main})
	n.background(func(ctx context.Context) { n.dns.Serve(ctx, n.ports.dns) })
	text := fmt.Sprintf("DNS: %s, for the services of namespace %s under .%s", n.ports.dns.TCP.Addr(), n.cfg.DNS.Namespace, n.cfg.DNS.Suffix)
	n.logs.Main.Info(text)
	n.opts.Print(text)
	return nil
}

// attachDNS lets the DNS server answer for the services.
func (n *Node) attachDNS(context.Context) error {
	if n.dns == nil {
		return nil
	}
	n.dns.Attach(dns.Node{
		Registry: n.views, Admission: n.admission, Perimeter: &network.Perimeter{Admitted: n.ownNetworks},
		Ready: func() bool { return n.state.Status().ServesDiscovery() && !n.views.Stale() },
	})
	n.background(every(time.Second, n.dns.Refresh))
	return nil
}

func (n *Node) dnsMetrics(r registry) {
	if n.dns == nil {
		return
	}
	stats := n.dns.Stats
	for rcode := range stats().Responses {
		registry{prometheus.WrapRegistererWith(prometheus.Labels{"rcode": rcode}, r)}.counter("nactor_dns_responses_total",
			"DNS responses, by response code.", func() float64 { return float64(stats().Responses[rcode]) })
	}
	r.counter("nactor_dns_truncated_total", "DNS responses over UDP that had no room for all records.",
		func() float64 { return float64(stats().Truncated) })
	r.counter("nactor_dns_forwarded_total", "DNS queries that were for upstream servers.",
		func() float64 { return float64(stats().Forwarded) })
}
