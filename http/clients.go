package http

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// A client here is an address: whoever registers instances, is subscribed to services or listens to
// configurations from there, over any number of connections and at any node.

type seenClient struct {
	IP         string `json:"ip"`
	Registered int    `json:"registered"` // instances
	Subscribed int    `json:"subscribed"` // services
	Agent      string `json:"agent"`      // as it says when it subscribes
	App        string `json:"app"`
}

// showClients lists the clients that have to do with services that the caller may read, by address.
func (r *request) showClients() error {
	part := r.springOr("ip", "")
	no, size := r.page(1, 50)
	if r.err != nil {
		return r.err
	}
	seen := map[string]*seenClient{}
	at := func(ip string) *seenClient {
		if seen[ip] == nil {
			seen[ip] = &seenClient{IP: ip}
		}
		return seen[ip]
	}
	for _, p := range r.s.published(r.reads) {
		if strings.Contains(p.IP, part) {
			at(p.IP).Registered++
		}
	}
	for _, s := range r.subscriptions() {
		if ip := s.Addr.Addr().String(); strings.Contains(ip, part) {
			c := at(ip)
			c.Subscribed, c.Agent, c.App = c.Subscribed+1, cmp.Or(s.Agent, c.Agent), cmp.Or(s.App, c.App)
		}
	}
	list := make([]*seenClient, 0, len(seen))
	for _, c := range seen {
		list = append(list, c)
	}
	slices.SortFunc(list, func(a, b *seenClient) int { return cmp.Compare(a.IP, b.IP) })
	return r.result(struct {
		Count   int           `json:"count"`
		Clients []*seenClient `json:"clients"`
	}{len(list), append([]*seenClient{}, pageOf(list, no, size)...)})
}

// subscriptions returns who is subscribed at any node to services that the caller may read, each service once for each
// address.
func (r *request) subscriptions() []naming.Subscription {
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	var out []naming.Subscription
	for _, ns := range r.s.namespaces() {
		out = append(out, r.s.cfg.Audience.SubscribersLike(ctx, naming.Key{Namespace: ns}, true)...)
	}
	out = slices.DeleteFunc(out, func(s naming.Subscription) bool { return !r.reads(s.Key) })
	order := func(a, b naming.Subscription) int {
		return cmp.Or(a.Addr.Addr().Compare(b.Addr.Addr()), a.Key.Compare(b.Key))
	}
	slices.SortFunc(out, order)
	return slices.CompactFunc(out, func(a, b naming.Subscription) bool { return order(a, b) == 0 })
}

// showClient tells what the client at an address registers, subscribes to and listens to.
func (r *request) showClient() error {
	ip := r.requiredName("ip")
	if r.err != nil {
		return r.err
	}
	type (
		instance struct {
			shownService
			Port    int  `json:"port"`
			Healthy bool `json:"healthy"`
		}
		config struct {
			Tenant string `json:"tenant"`
			Group  string `json:"group"`
			DataID string `json:"dataId"`
			Latest bool   `json:"latest"` // it has the text that it would be given now
		}
	)
	out := struct {
		Registered []instance     `json:"registered"`
		Subscribed []shownService `json:"subscribed"`
		Listens    []config       `json:"listens"`
	}{[]instance{}, []shownService{}, []config{}}
	for _, p := range r.s.published(r.reads) {
		if p.IP == ip {
			out.Registered = append(out.Registered, instance{shownServiceOf(p.Key), p.Port, p.Healthy})
		}
	}
	for _, s := range r.subscriptions() {
		if s.Addr.Addr().String() == ip {
			out.Subscribed = append(out.Subscribed, shownServiceOf(s.Key))
		}
	}
	for k, md5 := range r.s.cfg.Listeners.At(context.Background(), ip) {
		if r.mayConfig(auth.Read, k) {
			out.Listens = append(out.Listens, config{k.Namespace, k.Group, k.DataID, r.s.cfg.Configs.Entry(k).MD5(configs.Caller{IP: ip}) == md5})
		}
	}
	slices.SortFunc(out.Listens, func(a, b config) int {
		return cmp.Or(cmp.Compare(a.Tenant, b.Tenant), cmp.Compare(a.Group, b.Group), cmp.Compare(a.DataID, b.DataID))
	})
	return r.result(out)
}
