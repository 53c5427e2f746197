package http

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// In this file a client is a publisher or subscriber as the v2 data model identifies it: by its
// connection, or by the address of the instance or subscriber.

var (
	opListClientIDs    = op(namingArea, authenticated, (*request).listClientIDs)
	opShowNamingClient = op(namingArea, authenticated, (*request).showClientV2)
	opListPublished    = op(namingArea, authenticated, (*request).listPublished)
	opListSubscribed   = op(namingArea, authenticated, (*request).listSubscribed)
	opListPublishers   = op(namingArea, clientRead, (*request).listPublishers)
)

// publisherID returns the ID of the client that publishes an instance.
func publisherID(in *naming.Instance) string {
	if in.Client != nil {
		return in.Client.ID
	}
	return in.IP + ":" + itoa(in.Port) + "#" + strconv.FormatBool(in.Ephemeral)
}

// subscriberID returns the client ID of a subscriber.
func subscriberID(s naming.Subscriber) string {
	return cmp.Or(s.Connection, s.Addr.String()+"#true")
}

// isConnection reports whether a client ID is a connection ID: "<unix ms>_<ip>_<port>".
func isConnection(id string) bool { return !strings.Contains(id, "#") }

// splitClientID splits "<ip>:<port>#<ephemeral>" or "<unix ms>_<ip>_<port>" around its IP address.
func splitClientID(id string) (prefix, ip, suffix string) {
	start, end := 0, strings.LastIndexByte(id, ':')
	if isConnection(id) {
		start, end = strings.IndexByte(id, '_')+1, strings.LastIndexByte(id, '_')
	}
	if end < start {
		return id, "", ""
	}
	return id[:start], id[start:end], id[end:]
}

// sameClientID reports whether two client IDs differ at most in the spelling of their addresses.
func sameClientID(a, b string) bool {
	prefixA, ipA, suffixA := splitClientID(a)
	prefixB, ipB, suffixB := splitClientID(b)
	return prefixA == prefixB && suffixA == suffixB && ipaddr.Equal(ipA, ipB)
}

// publishedInstance is an instance with its service key.
type publishedInstance struct {
	naming.Key
	*naming.Instance
}

// views yields the views of those services that exist.
func (s *Server) views(keys iter.Seq[naming.Key]) iter.Seq[*naming.View] {
	return func(yield func(*naming.View) bool) {
		for key := range keys {
			if v := s.cfg.Reader.View(key); v != nil && !yield(v) {
				return
			}
		}
	}
}

// viewsOf yields the services that the caller may read, and in which some addresses or connection IDs
// may have an instance or an override.
func (r *request) viewsOf(clients ...string) iter.Seq[*naming.View] {
	return r.s.views(r.readable(slices.Values(r.s.cfg.ServicesOf(clients...))))
}

// namespaces returns the namespaces that were created, or have services.
func (s *Server) namespaces() []string {
	list := append([]string{naming.DefaultNamespace}, s.cfg.Reader.Namespaces()...)
	for _, ns := range s.cfg.Settings.Namespaces() {
		list = append(list, ns.ID)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// clientIDs returns the IDs of the clients that publish or subscribe to the services that canRead
// accepts.
func (s *Server) clientIDs(canRead func(naming.Key) bool) map[string]bool {
	ids := map[string]bool{}
	for v := range s.views(filterSeq(s.cfg.Reader.Services(""), canRead)) {
		for _, in := range v.Instances {
			ids[publisherID(in)] = true
		}
	}
	subs, _ := s.cfg.Audience.Subscriptions(context.Background(), naming.SubscriptionFilter{}, false)
	for _, sub := range subs {
		if canRead(sub.Key) {
			ids[subscriberID(sub.Subscriber)] = true
		}
	}
	return ids
}

// clientCounts counts clients by kind.
type clientCounts struct{ connections, ephemeral, persistent int }

func (s *Server) countClients() (n clientCounts) {
	for id := range s.clientIDs(func(naming.Key) bool { return true }) {
		switch {
		case isConnection(id):
			n.connections++
		case strings.HasSuffix(id, "#true"):
			n.ephemeral++
		default:
			n.persistent++
		}
	}
	return n
}

// operatorMetricsV2 reports client counts in place of the 1.x counts. Any node serves any client,
// so each node counts itself responsible for all clients.
func (r *request) operatorMetricsV2() error {
	onlyStatus := r.springBool("onlyStatus", true)
	if r.err != nil {
		return r.err
	}
	status := string(r.s.status().State)
	if onlyStatus {
		return r.marshal(struct {
			Status string `json:"status"`
		}{status})
	}
	n, c, l := r.s.cfg.Reader.Counts(), r.s.clientCounts.get(countsTTL, r.s.countClients), readLoad()
	all := c.connections + c.ephemeral + c.persistent
	return r.marshal(struct {
		Status      string  `json:"status"`
		Services    int     `json:"serviceCount"`
		Instances   int     `json:"instanceCount"`
		Subscribers int     `json:"subscribeCount"`
		Clients     int     `json:"clientCount"`
		Connections int     `json:"connectionBasedClientCount"`
		Ephemeral   int     `json:"ephemeralIpPortClientCount"`
		Persistent  int     `json:"persistentIpPortClientCount"`
		Responsible int     `json:"responsibleClientCount"`
		CPU         float64 `json:"cpu"`
		Load        float64 `json:"load"`
		Mem         float64 `json:"mem"`
	}{status, n.Services, n.Instances, n.Subscribers, all, c.connections, c.ephemeral, c.persistent, all, l.cpu, l.load, l.mem})
}

// listClientIDs lists the clients that publish a service that the caller may read, or subscribe to
// one on this node.
func (r *request) listClientIDs() error {
	if err := r.reserveAllClients(); err != nil {
		return err
	}
	return r.marshal(append([]string{}, slices.Sorted(maps.Keys(r.s.clientIDs(r.canRead)))...))
}

// findClient returns the requested client's ID as it is listed, its instances and its subscriptions
// on this node. It returns an error if there are neither.
func (r *request) findClient() (id string, list []publishedInstance, subs []naming.Subscription, err error) {
	id = r.springString("clientId")
	if r.err != nil {
		return id, nil, nil, r.err
	}
	clients := []string{naming.CanonicalClient(id)}
	if _, ip, _ := splitClientID(id); !isConnection(id) {
		clients = append(clients, ipaddr.Canonical(ip))
	}
	for v := range r.viewsOf(clients...) {
		for _, in := range v.Instances {
			if sameClientID(publisherID(in), id) {
				list = append(list, publishedInstance{v.Key, in})
			}
		}
	}
	subs, _ = r.s.cfg.Audience.Subscriptions(context.Background(), naming.SubscriptionFilter{Clients: clients}, false)
	subs = slices.DeleteFunc(subs, func(s naming.Subscription) bool {
		return !r.canRead(s.Key) || !sameClientID(subscriberID(s.Subscriber), id)
	})
	slices.SortFunc(subs, func(a, b naming.Subscription) int { return a.Key.Compare(b.Key) })
	switch {
	case len(list) > 0:
		return publisherID(list[0].Instance), list, subs, nil
	case len(subs) > 0:
		return subscriberID(subs[0].Subscriber), list, subs, nil
	}
	return id, nil, nil, errdefs.NotFound("clientId [ %s ] not exist", echo([]byte(id)))
}

// clientResponse is a client. The last three fields are set for a connection.
type clientResponse struct {
	ID        string  `json:"clientId"`
	Ephemeral bool    `json:"ephemeral"`
	Updated   uint64  `json:"lastUpdatedTime"`
	Type      string  `json:"clientType"`
	IP        string  `json:"clientIp"`
	Port      string  `json:"clientPort"`
	Connect   string  `json:"connectType,omitempty"`
	App       *string `json:"appName,omitempty"`
	Version   *string `json:"version,omitempty"`
}

func (r *request) showClientV2() error {
	c, err := r.client()
	if err != nil {
		return err
	}
	return r.marshal(c)
}

// client describes the requested client.
func (r *request) client() (clientResponse, error) {
	id, list, subs, err := r.findClient()
	if err != nil {
		return clientResponse{}, err
	}
	out := clientResponse{ID: id, Ephemeral: !strings.HasSuffix(id, "#false"), Type: "ipPort"}
	for _, p := range list {
		out.Updated = max(out.Updated, p.Version.Time/1e6) // ns
	}
	_, ip, suffix := splitClientID(id)
	out.IP = ip
	out.Port, _, _ = strings.Cut(strings.TrimLeft(suffix, ":_"), "#")
	if !isConnection(id) {
		return out, nil
	}
	out.Type, out.Connect, out.App, out.Version = "connection", "GRPC", new(""), new("")
	for _, sub := range subs {
		out.App, out.Version = &sub.App, &sub.Agent
	}
	if c, ok := r.s.cfg.Loader.Client(id); ok {
		out.IP, out.App, out.Version = c.ClientIP, &c.App, &c.Version
	}
	return out, nil
}

// serviceRef names a service that a client publishes or subscribes to.
type serviceRef struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Name      string `json:"serviceName"`
}

func serviceRefOf(k naming.Key) serviceRef { return serviceRef{k.Namespace, k.Group, k.Name} }

// instanceRef is the address of an instance.
type instanceRef struct {
	IP      string `json:"ip"`
	Port    int    `json:"port"`
	Cluster string `json:"cluster"`
}

func (r *request) listPublished() error {
	_, list, _, err := r.findClient()
	if err != nil {
		return err
	}
	type item struct {
		serviceRef
		Instance instanceRef `json:"registeredInstance"`
	}
	out := []item{}
	for _, p := range list {
		out = append(out, item{serviceRefOf(p.Key), instanceRef{p.IP, p.Port, p.Cluster}})
	}
	return r.marshal(out)
}

func (r *request) listSubscribed() error {
	_, _, subs, err := r.findClient()
	if err != nil {
		return err
	}
	type info struct {
		App   string `json:"app"`
		Agent string `json:"agent"`
		Addr  string `json:"addr"`
	}
	type item struct {
		serviceRef
		Subscriber info `json:"subscriberInfo"`
	}
	out := []item{}
	for _, s := range subs {
		out = append(out, item{serviceRefOf(s.Key), info{s.App, s.Agent, s.Addr.String()}})
	}
	return r.marshal(out)
}

// addrFilter returns a filter for the ip and port parameters. An absent one matches anything.
func (r *request) addrFilter() func(ip string, port int) bool {
	wantIP, wantPort := r.name("ip", ""), r.intOr("port", 0)
	return func(ip string, port int) bool {
		return (wantIP == "" || ipaddr.Equal(wantIP, ip)) && (wantPort == 0 || wantPort == port)
	}
}

func (r *request) listPublishers() error {
	list, err := r.publishers()
	if err != nil {
		return err
	}
	type item struct {
		instanceRef
		ID string `json:"clientId"`
	}
	return r.marshal(mapSlice(list, func(in *naming.Instance) item {
		return item{instanceRef{in.IP, in.Port, in.Cluster}, publisherID(in)}
	}))
}

// publishers returns the instances of the requested service that match the address filter.
func (r *request) publishers() (list []*naming.Instance, err error) {
	key, matches := r.key(), r.addrFilter()
	if r.err != nil {
		return nil, r.err
	}
	if v := r.s.cfg.Reader.View(key); v != nil {
		for _, in := range v.Instances {
			if matches(in.IP, in.Port) {
				list = append(list, in)
			}
		}
	}
	return list, nil
}

func (r *request) listSubscribersV2() error {
	list, err := r.subscriberClients()
	if err != nil {
		return err
	}
	type item struct {
		ID   string `json:"clientId"`
		IP   string `json:"ip"`
		Port uint16 `json:"port"`
	}
	return r.marshal(mapSlice(list, func(s naming.Subscription) item {
		return item{subscriberID(s.Subscriber), s.Addr.Addr().String(), s.Addr.Port()}
	}))
}

// subscriberClients returns the subscribers of the requested service on all nodes that match the
// address filter, one for each client.
func (r *request) subscriberClients() ([]naming.Subscription, error) {
	key, matches := r.key(), r.addrFilter()
	if r.err != nil {
		return nil, r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	list, err := untruncated(r.s.cfg.Audience.Subscriptions(ctx, naming.SubscriptionFilter{Service: key, Exact: true}, true))
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(s naming.Subscription) bool { return !matches(s.Addr.Addr().String(), int(s.Addr.Port())) })
	byID := func(a, b naming.Subscription) int {
		return cmp.Compare(subscriberID(a.Subscriber), subscriberID(b.Subscriber))
	}
	slices.SortFunc(list, byID)
	// A client may subscribe on several nodes.
	return slices.CompactFunc(list, func(a, b naming.Subscription) bool { return byID(a, b) == 0 }), nil
}
