package http

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
)

// A party is who publishes instances or is subscribed, as the structure of 2.0 tells clients apart: by
// their connections, or by the address of an instance or of a subscriber.

// partyOf returns the id of who publishes an instance.
func partyOf(in *naming.Instance) string {
	if in.Client != nil {
		return in.Client.ID
	}
	return in.IP + ":" + itoa(in.Port) + "#" + strconv.FormatBool(in.Ephemeral)
}

// subscriberOf returns the id of who is subscribed.
func subscriberOf(s naming.Subscriber) string {
	return cmp.Or(s.Connection, s.Addr.String()+"#true")
}

// isConnection reports whether a party is one by its connection: "<unix ms>_<ip>_<port>".
func isConnection(id string) bool { return !strings.Contains(id, "#") }

// published is an instance with its service.
type published struct {
	naming.Key
	*naming.Instance
}

// published returns all instances of the services that reads admits, with who publishes them.
func (s *Server) published(reads func(naming.Key) bool) iter.Seq2[string, published] {
	return func(yield func(string, published) bool) {
		for key := range s.cfg.Reader.Services("") {
			v := s.cfg.Reader.View(key)
			if v == nil || !reads(key) {
				continue
			}
			for _, in := range v.Instances {
				if !yield(partyOf(in), published{key, in}) {
					return
				}
			}
		}
	}
}

// subscribed returns who is subscribed at this node to the services that reads admits.
func (s *Server) subscribed(reads func(naming.Key) bool) iter.Seq2[string, naming.Subscription] {
	return func(yield func(string, naming.Subscription) bool) {
		for _, ns := range s.namespaces() {
			for _, sub := range s.cfg.Audience.SubscribersLike(context.Background(), naming.Key{Namespace: ns}, false) {
				if reads(sub.Key) && !yield(subscriberOf(sub.Subscriber), sub) {
					return
				}
			}
		}
	}
}

// namespaces returns those that somebody may be subscribed in.
func (s *Server) namespaces() []string {
	list := append([]string{naming.DefaultNamespace}, s.cfg.Reader.Namespaces()...)
	for _, ns := range s.cfg.Settings.Namespaces() {
		list = append(list, ns.ID)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// allParties returns the ids of all parties that have to do with the services that reads admits.
func (s *Server) allParties(reads func(naming.Key) bool) map[string]bool {
	ids := map[string]bool{}
	for id := range s.published(reads) {
		ids[id] = true
	}
	for id := range s.subscribed(reads) {
		ids[id] = true
	}
	return ids
}

// partyCounts are how many parties there are, by their kind.
type partyCounts struct{ connections, ephemeral, persistent int }

func (s *Server) countParties() (n partyCounts) {
	for id := range s.allParties(func(naming.Key) bool { return true }) {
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

// operatorMetricsV2 counts clients where 1.x has other counts. Any node takes the requests of any client, so
// each is responsible for all.
func (r *request) operatorMetricsV2() error {
	only := r.springBool("onlyStatus", true)
	if r.err != nil {
		return r.err
	}
	status := r.s.status().State
	if only {
		return r.marshal(struct {
			Status string `json:"status"`
		}{status})
	}
	n, c, l := r.s.cfg.Reader.Counts(), r.s.parties.get(countsKept, r.s.countParties), readLoad()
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

// listParties lists who publishes something that the caller may read, or is subscribed to it at this node.
func (r *request) listParties() error {
	return r.marshal(append([]string{}, slices.Sorted(maps.Keys(r.s.allParties(r.reads)))...))
}

// party returns what the party that a request names publishes, and what it is subscribed to at this node. One that
// does neither is an error.
func (r *request) party() (id string, list []published, subs []naming.Subscription, err error) {
	id = r.spring("clientId")
	if r.err != nil {
		return id, nil, nil, r.err
	}
	for of, p := range r.s.published(r.reads) {
		if of == id {
			list = append(list, p)
		}
	}
	for of, sub := range r.s.subscribed(r.reads) {
		if of == id {
			subs = append(subs, sub)
		}
	}
	if len(list)+len(subs) == 0 {
		err = naming.NotFound("clientId [ %s ] not exist", echo([]byte(id)))
	}
	return id, list, subs, err
}

func (r *request) showParty() error {
	id, list, subs, err := r.party()
	if err != nil {
		return err
	}
	type shown struct {
		ID        string `json:"clientId"`
		Ephemeral bool   `json:"ephemeral"`
		Updated   uint64 `json:"lastUpdatedTime"`
		Type      string `json:"clientType"`
		IP        string `json:"clientIp"`
		Port      string `json:"clientPort"`
	}
	out := shown{ID: id, Ephemeral: !strings.HasSuffix(id, "#false"), Type: "ipPort"}
	for _, p := range list {
		out.Updated = max(out.Updated, p.Version.Time/1e6) // ns
	}
	if !isConnection(id) {
		at, _, _ := strings.Cut(id, "#")
		out.IP, out.Port, _ = net.SplitHostPort(at)
		return r.marshal(out)
	}
	out.Type = "connection"
	if parts := strings.SplitN(id, "_", 3); len(parts) == 3 {
		out.IP, out.Port = parts[1], parts[2]
	}
	connection := struct {
		shown
		Connect string `json:"connectType"`
		App     string `json:"appName"`
		Version string `json:"version"`
	}{out, "GRPC", "", ""}
	for _, sub := range subs {
		connection.App, connection.Version = sub.App, sub.Agent
	}
	for _, c := range r.s.cfg.Loader.Clients() {
		if c.ID == id {
			connection.App, connection.Version = c.App, c.Version
		}
	}
	return r.marshal(connection)
}

// shownService names a service in what a party publishes or is subscribed to.
type shownService struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Name      string `json:"serviceName"`
}

func shownServiceOf(k naming.Key) shownService { return shownService{k.Namespace, k.Group, k.Name} }

// shownPlace is where an instance is.
type shownPlace struct {
	IP      string `json:"ip"`
	Port    int    `json:"port"`
	Cluster string `json:"cluster"`
}

func (r *request) listPublished() error {
	_, list, _, err := r.party()
	if err != nil {
		return err
	}
	type item struct {
		shownService
		Instance shownPlace `json:"registeredInstance"`
	}
	out := []item{}
	for _, p := range list {
		out = append(out, item{shownServiceOf(p.Key), shownPlace{p.IP, p.Port, p.Cluster}})
	}
	return r.marshal(out)
}

func (r *request) listSubscribed() error {
	_, _, subs, err := r.party()
	if err != nil {
		return err
	}
	type info struct {
		App   string `json:"app"`
		Agent string `json:"agent"`
		Addr  string `json:"addr"`
	}
	type item struct {
		shownService
		Subscriber info `json:"subscriberInfo"`
	}
	out := []item{}
	for _, s := range subs {
		out = append(out, item{shownServiceOf(s.Key), info{s.App, s.Agent, s.Addr.String()}})
	}
	return r.marshal(out)
}

// where reads which address is meant; what is not said is any.
func (r *request) where() func(ip string, port int) bool {
	wantIP, wantPort := r.name("ip", ""), r.intOr("port", 0)
	return func(ip string, port int) bool {
		return (wantIP == "" || wantIP == ip) && (wantPort == 0 || wantPort == port)
	}
}

func (r *request) listPublishers() error {
	key, meant := r.key(), r.where()
	if r.err != nil {
		return r.err
	}
	type item struct {
		shownPlace
		ID string `json:"clientId"`
	}
	out := []item{}
	if v := r.s.cfg.Reader.View(key); v != nil {
		for _, in := range v.Instances {
			if meant(in.IP, in.Port) {
				out = append(out, item{shownPlace{in.IP, in.Port, in.Cluster}, partyOf(in)})
			}
		}
	}
	return r.marshal(out)
}

// listSubscribersV2 lists who is subscribed to a service, at any node.
func (r *request) listSubscribersV2() error {
	key, meant := r.key(), r.where()
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	type item struct {
		ID   string `json:"clientId"`
		IP   string `json:"ip"`
		Port int    `json:"port"`
	}
	out := []item{}
	for _, s := range r.s.cfg.Audience.SubscribersLike(ctx, key, true) {
		if ip, port := s.Addr.Addr().String(), int(s.Addr.Port()); s.Key == key && meant(ip, port) {
			out = append(out, item{subscriberOf(s.Subscriber), ip, port})
		}
	}
	slices.SortFunc(out, func(a, b item) int { return cmp.Compare(a.ID, b.ID) })
	return r.marshal(slices.Compact(out)) // a client may ask several nodes
}
