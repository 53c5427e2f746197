package http

import (
	"slices"
	"strconv"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// registerOrBeat accepts the spellings of heartBeat other than "true".
func (r *request) registerOrBeat() error {
	if r.springBool("heartBeat", false) {
		return r.beatV3()
	}
	return r.registerInstance()
}

// beatV3 keeps an instance alive. It never registers one: the code tells the client to do that.
func (r *request) beatV3() error {
	key, addr := r.key(), r.addr()
	if r.err != nil {
		return r.err
	}
	res, err := r.beatAnySpelling(key, addr)
	if err != nil {
		return err
	}
	if !res.Known {
		return r.respondCode(codeInstanceNotFound, codeMessages[codeInstanceNotFound], nil)
	}
	return r.marshal("ok")
}

// listInstancesV3 lists the enabled instances. Without clusterName it lists those of all clusters,
// as Nacos does after 3.0.3.
func (r *request) listInstancesV3() error {
	key, clusters := r.key(), r.name("clusterName", "")
	if r.err != nil {
		return r.err
	}
	q := wire.Query{Clusters: clusters, Gap: &r.gap}
	r.jsonList(wire.AppendHosts(r.begin(), r.consume(key), q), q)
	return nil
}

// removePersistentV3 deregisters an instance for the console. An ephemeral one would come back.
func (r *request) removePersistentV3() error {
	key, addr, ephemeral := r.key(), r.addr(), r.springBool("ephemeral", false)
	switch {
	case r.err != nil:
		return r.err
	case ephemeral:
		return withCode(codeBadParameter, errdefs.Invalid("the console API deregisters only persistent instances: "+
			"take an ephemeral one offline, or use /v3/admin/ns/instance"))
	}
	return r.doOK(key, naming.Deregister{Addr: addr})
}

func instanceAppender(key naming.Key) func([]byte, *naming.Instance) []byte {
	return func(b []byte, in *naming.Instance) []byte { return wire.AppendInstance(b, key, in, in.Healthy) }
}

func (r *request) showInstanceV3() error {
	key, in, err := r.findInstance()
	if err != nil {
		return err
	}
	r.json(instanceAppender(key)(r.begin(), in))
	return nil
}

// registeredInstances returns the requested instances, including disabled ones.
func (r *request) registeredInstances() (key naming.Key, list []*naming.Instance, err error) {
	key, cluster, healthyOnly := r.key(), r.name("clusterName", ""), r.springBool("healthyOnly", false)
	if r.err != nil {
		return key, nil, r.err
	}
	v := r.s.cfg.Reader.View(key)
	switch {
	case v == nil:
		return key, nil, withCode(codeServerError, r.notInCatalog(key))
	case cluster != "" && !slices.Contains(v.Clusters(), cluster):
		return key, nil, withCode(codeServerError, errdefs.NotFound("cluster %s is not found!", cluster))
	}
	for _, in := range v.Registered() {
		if (cluster == "" || in.Cluster == cluster) && (in.Healthy || !healthyOnly) {
			list = append(list, in)
		}
	}
	return key, list, nil
}

func (r *request) catalogInstancesV3() error {
	key, list, err := r.registeredInstances()
	if err != nil {
		return err
	}
	r.stream(func(b []byte, flush wire.Flush) []byte {
		return wire.AppendArray(b, flush, list, instanceAppender(key))
	})
	return nil
}

func (r *request) instancePageV3() error {
	no, size := r.pageParams()
	key, list, err := r.registeredInstances()
	if err != nil {
		return err
	}
	r.streamItems(len(list), no, size, func(b []byte, flush wire.Flush) []byte {
		return wire.AppendArray(b, flush, pageOf(list, no, size), instanceAppender(key))
	})
	return nil
}

func (r *request) showServiceV3() error {
	v, err := r.knownService()
	if err != nil {
		return err
	}
	r.json(wire.AppendServiceV3(r.begin(), nil, v, false))
	return nil
}

func (r *request) listServicesV3() error {
	no, size := r.pageParams()
	details := r.springBool("withInstances", false)
	page, total, err := r.catalogPage(no, size, details, nil)
	if err != nil {
		return err
	}
	r.streamItems(total, no, size, func(b []byte, flush wire.Flush) []byte {
		return wire.AppendArray(b, flush, page, func(b []byte, v *naming.View) []byte {
			if details {
				return wire.AppendServiceV3(b, flush, v, true)
			}
			return wire.AppendServiceSummary(b, v, false)
		})
	})
	return nil
}

// serviceRefV3 names a service.
type serviceRefV3 struct {
	Namespace string `json:"namespaceId"`
	Group     string `json:"groupName"`
	Name      string `json:"serviceName"`
}

func serviceRefV3Of(k naming.Key) serviceRefV3 { return serviceRefV3{k.Namespace, k.Group, k.Name} }

func (r *request) listSubscribersV3() error {
	no, size := r.pageParams()
	all, err := r.subscribers()
	if err != nil {
		return err
	}
	type item struct {
		serviceRefV3
		IP      string `json:"ip"`
		Port    uint16 `json:"port"`
		Address string `json:"address"`
		Agent   string `json:"agent"`
		App     string `json:"appName"`
	}
	return respondItems(r, pageOf(all, no, size), len(all), no, size, func(s naming.Subscription) item {
		return item{serviceRefV3Of(s.Key), s.Addr.Addr().String(), s.Addr.Port(), s.Addr.String(), s.Agent, s.App}
	})
}

// The client operations describe a client as the publisher or the subscriber of a service.
type (
	publisherV3 struct {
		ID      string `json:"clientId"`
		IP      string `json:"ip"`
		Port    int    `json:"port"`
		Cluster string `json:"clusterName"`
	}
	subscriberV3 struct {
		ID      string `json:"clientId"`
		App     string `json:"appName"`
		Agent   string `json:"agent"`
		Address string `json:"address"`
	}
	clientServiceV3 struct {
		serviceRefV3
		Publisher  *publisherV3  `json:"publisherInfo"`
		Subscriber *subscriberV3 `json:"subscriberInfo"`
	}
)

func publisherV3Of(in *naming.Instance) *publisherV3 {
	return &publisherV3{publisherID(in), in.IP, in.Port, in.Cluster}
}

func subscriberV3Of(s naming.Subscription) *subscriberV3 {
	out := &subscriberV3{subscriberID(s.Subscriber), s.App, s.Agent, s.Addr.String()}
	if s.Connection != "" {
		out.Address = s.Addr.Addr().String()
	}
	return out
}

func (r *request) showClientV3() error {
	c, err := r.client()
	if err != nil {
		return err
	}
	port, _ := strconv.Atoi(c.Port)
	return r.marshal(struct {
		clientResponse
		Port    int     `json:"clientPort"`
		Connect *string `json:"connectType"`
		App     *string `json:"appName"`
		Version *string `json:"version"`
	}{c, port, orNull(c.Connect), c.App, c.Version})
}

func (r *request) listPublishedV3() error {
	_, list, _, err := r.findClient()
	if err != nil {
		return err
	}
	return r.marshal(mapSlice(list, func(p publishedInstance) clientServiceV3 {
		return clientServiceV3{serviceRefV3Of(p.Key), publisherV3Of(p.Instance), nil}
	}))
}

func (r *request) listSubscribedV3() error {
	_, _, subs, err := r.findClient()
	if err != nil {
		return err
	}
	return r.marshal(mapSlice(subs, func(s naming.Subscription) clientServiceV3 {
		return clientServiceV3{serviceRefV3Of(s.Key), nil, subscriberV3Of(s)}
	}))
}

func (r *request) listPublishersV3() error {
	list, err := r.publishers()
	if err != nil {
		return err
	}
	return r.marshal(mapSlice(list, publisherV3Of))
}

func (r *request) listSubscriberClientsV3() error {
	list, err := r.subscriberClients()
	if err != nil {
		return err
	}
	return r.marshal(mapSlice(list, subscriberV3Of))
}
