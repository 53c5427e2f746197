package http

import (
	"cmp"
	"context"
	"slices"
	"time"

	"nactor/internal/auth"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

func clientRows() []row {
	return []row{
		{get, "/v1/console/clients", op(coreArea, authenticated, (*request).showClients).with(nactorOnly)},
		{get, "/v1/console/client", op(coreArea, authenticated, (*request).showClient).with(nactorOnly)},
	}
}

// clientSummary describes a client for the console. Here a client is an IP address that registers
// instances, subscribes to services or listens to configs, over any number of connections to any
// node.
type clientSummary struct {
	IP         string `json:"ip"`
	Registered int    `json:"registered"` // instances
	Subscribed int    `json:"subscribed"` // services
	Agent      string `json:"agent"`      // as sent when subscribing
	App        string `json:"app"`
	Offline    int    `json:"offline,omitempty"` // instances
}

// showClients lists, by IP address, the clients of the services that the caller may read.
func (r *request) showClients() error {
	ipFilter := r.stringOr("ip", "")
	offlineOnly := r.springBool("offline", false)
	no, size := r.page(1, 50)
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*inspectTimeout) // a silent node takes half
	defer cancel()
	hosts, coverage := r.clientHosts(ctx, offlineOnly)
	if ipFilter != "" {
		hosts = slices.Collect(filterSeq(slices.Values(hosts), func(ip string) bool { return ipaddr.HostMatches(ip, ipFilter) }))
	}
	page := pageOf(hosts, no, size)
	if err := r.reservePage(len(page)); err != nil {
		return err
	}
	list, counted := r.summarizeClients(ctx, page)
	return r.result(struct {
		Count      int              `json:"count"`
		Clients    []*clientSummary `json:"clients"`
		Incomplete bool             `json:"incomplete,omitempty"`
	}{len(hosts), list, max(coverage, counted) != naming.Complete})
}

// clientHosts returns the addresses of the clients that the caller may see, sorted. The caller must not
// modify the result.
func (r *request) clientHosts(ctx context.Context, offlineOnly bool) (hosts []string, coverage naming.Coverage) {
	switch {
	case offlineOnly:
		for v := range r.s.views(r.readable(slices.Values(r.s.cfg.Irregular()))) {
			for _, in := range offlineInstancesOf(v) {
				hosts = append(hosts, in.ip)
			}
		}
		slices.SortFunc(hosts, ipaddr.Compare)
		return slices.Compact(hosts), naming.Complete
	case r.authRequired():
		return r.s.cfg.Audience.Hosts(ctx, r.caller.Readable())
	}
	return r.s.cfg.Audience.Hosts(ctx, []string{auth.Everything})
}

// summarizeClients counts what the clients at some canonical addresses have.
func (r *request) summarizeClients(ctx context.Context, hosts []string) ([]*clientSummary, naming.Coverage) {
	byIP := map[string]*clientSummary{}
	list := mapSlice(hosts, func(ip string) *clientSummary {
		byIP[ip] = &clientSummary{IP: ip}
		return byIP[ip]
	})
	if len(hosts) == 0 {
		return list, naming.Complete
	}
	for v := range r.viewsOf(hosts...) {
		for _, in := range v.Instances {
			if c := byIP[ipaddr.Canonical(in.IP)]; c != nil {
				c.Registered++
			}
		}
		for _, in := range offlineInstancesOf(v) {
			if c := byIP[in.ip]; c != nil {
				c.Offline++
			}
		}
	}
	subs, coverage := r.subscriptionsOf(ctx, hosts...)
	for _, s := range subs {
		if c := byIP[s.Host()]; c != nil {
			c.Subscribed, c.Agent, c.App = c.Subscribed+1, cmp.Or(s.Agent, c.Agent), cmp.Or(s.App, c.App)
		}
	}
	return list, coverage
}

// subscriptionsOf returns what some canonical addresses subscribe to on any node, as far as the caller
// may read it: one subscription per address and service.
func (r *request) subscriptionsOf(ctx context.Context, hosts ...string) ([]naming.Subscription, naming.Coverage) {
	out, coverage := r.s.cfg.Audience.Subscriptions(ctx, naming.SubscriptionFilter{Clients: hosts}, true)
	out = slices.DeleteFunc(out, func(s naming.Subscription) bool { return !r.canRead(s.Key) })
	order := func(a, b naming.Subscription) int {
		return cmp.Or(a.Addr.Addr().Compare(b.Addr.Addr()), a.Key.Compare(b.Key))
	}
	slices.SortFunc(out, order)
	return slices.CompactFunc(out, func(a, b naming.Subscription) bool { return order(a, b) == 0 }), coverage
}

// showClient reports what the client at an IP address registers, subscribes to and listens to.
func (r *request) showClient() error {
	ip := ipaddr.Canonical(r.requiredName("ip"))
	if r.err != nil {
		return r.err
	}
	type (
		instance struct {
			serviceRef
			Port       int   `json:"port"`
			Healthy    bool  `json:"healthy"`
			Enabled    bool  `json:"enabled"`
			Overridden bool  `json:"overridden,omitempty"`
			Drained    bool  `json:"drained,omitempty"`
			KeptUntil  int64 `json:"keptUntil,omitempty"`
			Unchecked  bool  `json:"unchecked,omitempty"`
		}
		config struct {
			Tenant string `json:"tenant"`
			Group  string `json:"group"`
			DataID string `json:"dataId"`
			Latest bool   `json:"latest"` // the client has the current content
		}
	)
	out := struct {
		Registered []instance   `json:"registered"`
		Subscribed []serviceRef `json:"subscribed"`
		Listens    []config     `json:"listens"`
		Absent     []instance   `json:"absent,omitempty"` // drained, and not running
		Incomplete bool         `json:"incomplete,omitempty"`
	}{[]instance{}, []serviceRef{}, []config{}, nil, false}
	for v := range r.viewsOf(ip) {
		for _, p := range v.Instances {
			if !ipaddr.Equal(p.IP, ip) {
				continue
			}
			drained := !p.Enabled && (v.DataModel == naming.V1 || v.OverrideAt(p.Addr()).Offline())
			in := instance{serviceRefOf(v.Key), p.Port, p.Healthy, p.Enabled, p.Registered != nil, drained, 0, r.s.isUnchecked(v, p)}
			if drained {
				in.KeptUntil = v.KeptUntil(p.Addr(), time.Now())
			}
			out.Registered = append(out.Registered, in)
		}
		for _, in := range offlineInstancesOf(v) {
			if in.absent && in.ip == ip {
				out.Absent = append(out.Absent, instance{
					serviceRef: serviceRefOf(in.key), Port: in.port, Overridden: true, Drained: true, KeptUntil: in.keptUntil,
				})
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	subs, coverage := r.subscriptionsOf(ctx, ip)
	for _, s := range subs {
		out.Subscribed = append(out.Subscribed, serviceRefOf(s.Key))
	}
	listened, listenerCoverage := r.s.cfg.Listeners.At(context.Background(), ip)
	out.Incomplete = max(coverage, listenerCoverage) != naming.Complete
	for k, md5 := range listened {
		if r.allowsConfig(auth.Read, k) {
			out.Listens = append(out.Listens, config{k.Namespace, k.Group, k.DataID, r.s.cfg.Configs.Entry(k).Serves(ip, md5)})
		}
	}
	slices.SortFunc(out.Listens, func(a, b config) int {
		return cmp.Or(cmp.Compare(a.Tenant, b.Tenant), cmp.Compare(a.Group, b.Group), cmp.Compare(a.DataID, b.DataID))
	})
	return r.result(out)
}
