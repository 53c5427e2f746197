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
	seen := map[string]*clientSummary{}
	summaryOf := func(ip string) *clientSummary {
		if seen[ip] == nil {
			seen[ip] = &clientSummary{IP: ip}
		}
		return seen[ip]
	}
	for _, p := range r.s.publishedInstances(r.canRead) {
		if ipaddr.HostMatches(p.IP, ipFilter) {
			summaryOf(ipaddr.Canonical(p.IP)).Registered++
		}
	}
	for _, in := range r.s.offlineInstances() {
		if r.canRead(in.key) && ipaddr.HostMatches(in.ip, ipFilter) {
			summaryOf(in.ip).Offline++
		}
	}
	for _, s := range r.subscriptions() {
		ip := s.Addr.Addr().WithZone("").String()
		if ipaddr.HostMatches(ip, ipFilter) {
			c := summaryOf(ip)
			c.Subscribed, c.Agent, c.App = c.Subscribed+1, cmp.Or(s.Agent, c.Agent), cmp.Or(s.App, c.App)
		}
	}
	list := make([]*clientSummary, 0, len(seen))
	for _, c := range seen {
		if !offlineOnly || c.Offline > 0 {
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b *clientSummary) int { return ipaddr.Compare(a.IP, b.IP) })
	return r.result(struct {
		Count   int              `json:"count"`
		Clients []*clientSummary `json:"clients"`
	}{len(list), append([]*clientSummary{}, pageOf(list, no, size)...)})
}

// subscriptions returns the cluster-wide subscriptions to services that the caller may read, one
// per IP address and service.
func (r *request) subscriptions() []naming.Subscription {
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	var out []naming.Subscription
	for _, ns := range r.s.namespaces() {
		out = append(out, r.s.cfg.Audience.SubscribersLike(ctx, naming.Key{Namespace: ns}, true)...)
	}
	out = slices.DeleteFunc(out, func(s naming.Subscription) bool { return !r.canRead(s.Key) })
	order := func(a, b naming.Subscription) int {
		return cmp.Or(a.Addr.Addr().Compare(b.Addr.Addr()), a.Key.Compare(b.Key))
	}
	slices.SortFunc(out, order)
	return slices.CompactFunc(out, func(a, b naming.Subscription) bool { return order(a, b) == 0 })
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
	}{[]instance{}, []serviceRef{}, []config{}, nil}
	for _, p := range r.s.publishedInstances(r.canRead) {
		if ipaddr.Equal(p.IP, ip) {
			v := r.s.cfg.Reader.View(p.Key)
			drained := !p.Enabled && v != nil && (v.DataModel == naming.V1 || v.OverrideAt(p.Addr()).Offline())
			in := instance{serviceRefOf(p.Key), p.Port, p.Healthy, p.Enabled, p.Registered != nil, drained, 0}
			if drained {
				in.KeptUntil = v.KeptUntil(p.Addr(), time.Now())
			}
			out.Registered = append(out.Registered, in)
		}
	}
	for _, in := range r.s.offlineInstances() {
		if in.absent && in.ip == ip && r.canRead(in.key) {
			out.Absent = append(out.Absent, instance{
				serviceRef: serviceRefOf(in.key), Port: in.port, Overridden: true, Drained: true, KeptUntil: in.keptUntil,
			})
		}
	}
	for _, s := range r.subscriptions() {
		if ipaddr.Equal(s.Addr.Addr().String(), ip) {
			out.Subscribed = append(out.Subscribed, serviceRefOf(s.Key))
		}
	}
	for k, md5 := range r.s.cfg.Listeners.At(context.Background(), ip) {
		if r.allowsConfig(auth.Read, k) {
			out.Listens = append(out.Listens, config{k.Namespace, k.Group, k.DataID, r.s.cfg.Configs.Entry(k).Serves(ip, md5)})
		}
	}
	slices.SortFunc(out.Listens, func(a, b config) int {
		return cmp.Or(cmp.Compare(a.Tenant, b.Tenant), cmp.Compare(a.Group, b.Group), cmp.Compare(a.DataID, b.DataID))
	})
	return r.result(out)
}
