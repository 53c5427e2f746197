package grpc

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"nactor/internal/admission"
	"nactor/internal/audit"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/outage"
)

// Values of the type field in InstanceRequest and BatchInstanceRequest.
const (
	opRegister      = "registerInstance"
	opDeregister    = "deregisterInstance"
	opBatchRegister = "batchRegisterInstance"
)

func (r *request) key() (naming.Key, error) {
	if strings.TrimSpace(r.ServiceName) == "" {
		return naming.Key{}, errdefs.Invalid("Param 'serviceName' is required.")
	}
	return naming.NewKey(r.Namespace, r.GroupName, r.ServiceName)
}

// toInstance validates the instance and converts it to a [naming.Instance].
func (in *instance) toInstance(ephemeral bool) (*naming.Instance, error) {
	if in == nil {
		return nil, errdefs.Invalid("Param 'instance' is required.")
	}
	orTrue := func(b *bool) bool { return b == nil || *b }
	out := &naming.Instance{
		ID: in.ID, IP: strings.TrimSpace(in.IP), Port: in.Port, Cluster: strings.TrimSpace(in.ClusterName), Weight: 1,
		Enabled: orTrue(in.Enabled), Healthy: orTrue(in.Healthy), Ephemeral: ephemeral, Metadata: naming.MetadataOf(in.Metadata),
	}
	if out.Cluster == "" {
		out.Cluster = naming.DefaultCluster
	}
	if in.Weight != nil {
		out.Weight = *in.Weight
	}
	if out.IP == "" {
		return nil, errdefs.Invalid("Param 'ip' is required.")
	}
	if err := out.Addr().Check(); err != nil {
		return nil, err
	}
	if len(out.ID) > naming.MaxInstanceID {
		return nil, errdefs.Invalid("parameter instanceId is longer than %d bytes", naming.MaxInstanceID)
	}
	if err := naming.CheckWeight(out.Weight); err != nil {
		return nil, err
	}
	return out, naming.CheckMetadata(out.Metadata)
}

// instance registers or deregisters the one instance that a client publishes in a service.
func (c *client) instance(ctx context.Context, r *request) (response, error) {
	key, err := r.key()
	if err != nil {
		return response{}, err
	}
	switch r.Type {
	case opRegister:
		in, err := r.Instance.toInstance(true)
		if err != nil {
			return response{}, err
		}
		list := []*naming.Instance{in}
		c.noteRegistrations(r, key, list)
		return response{Type: r.Type}, c.publish(ctx, key, list)
	case opDeregister:
		var named *naming.Addr
		if in, err := r.Instance.toInstance(true); err == nil { // as in Nacos, the instance is optional
			named = new(c.server.cfg.Reader.View(key).RespellClient(in.Addr(), true))
		}
		_ = c.admitPublication(key, nil)
		return response{Type: r.Type}, c.connection.Withdraw(ctx, key, named)
	}
	return response{}, errdefs.Invalid("Unsupported request type %s", r.Type)
}

// batch replaces the instances that a client publishes in a service.
func (c *client) batch(ctx context.Context, r *request) (response, error) {
	key, err := r.key()
	if err != nil {
		return response{}, err
	}
	if r.Type != opBatchRegister {
		return response{}, errdefs.Invalid("Unsupported request type %s", r.Type)
	}
	if len(r.Instances) > naming.MaxPublication {
		return response{}, errdefs.Invalid("batch of %d instances exceeds the limit of %d", len(r.Instances), naming.MaxPublication)
	}
	list := make([]*naming.Instance, 0, len(r.Instances))
	for i := range r.Instances {
		in, err := r.Instances[i].toInstance(true)
		if err != nil {
			return response{}, err
		}
		list = append(list, in)
	}
	c.noteRegistrations(r, key, list)
	if err = c.publish(ctx, key, list); !errors.Is(err, admission.ErrNoMemory) {
		c.batched.Store(true)
	}
	return response{Type: r.Type}, err
}

// persistent registers or deregisters a persistent instance, which outlives the connection.
func (c *client) persistent(ctx context.Context, r *request) (response, error) {
	key, err := r.key()
	if err != nil {
		return response{}, err
	}
	in, err := r.Instance.toInstance(false)
	if err != nil {
		return response{}, err
	}
	var cmd naming.Command
	switch r.Type {
	case opRegister:
		cmd = naming.Register{Instance: in}
	case opDeregister:
		cmd = naming.Respell(c.server.cfg.Reader, key, naming.Deregister{Addr: in.Addr()})
	default:
		return response{}, errdefs.Invalid("Unsupported request type %s", r.Type)
	}
	_, err = c.do(ctx, r, key, cmd)
	return response{Type: r.Type}, err
}

// do admits, audits and executes a command.
func (c *client) do(ctx context.Context, r *request, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if err := c.admitGrowth(key, cmd); err != nil {
		return naming.Result{}, err
	}
	if !audit.Routine(c.server.cfg.Reader, key, cmd) {
		r.note(audit.Command(key, cmd))
	}
	return c.server.cfg.Registry.Do(ctx, key, cmd)
}

// query returns a service without subscribing to it.
func (c *client) query(_ context.Context, r *request) (response, error) {
	key, err := r.key()
	if err == nil {
		err = naming.CheckName("cluster", r.Cluster)
	}
	if err != nil {
		return response{}, err
	}
	info := c.serviceInfo(key, wire.Query{Clusters: r.Cluster, HealthyOnly: r.HealthyOnly})
	if info.view == nil || info.view.Unavailable {
		c.server.cfg.Outages.Asked(key, outage.Consumer{IP: cmp.Or(c.declared(), c.transport.remote.Addr()).Unmap().String(), App: c.app}, c.transport.id)
	}
	return response{fields: info}, nil
}

// serviceInfo returns the current state of a service. Clients accept it only if its lastRefTime is newer than
// that of their cached copy.
func (c *client) serviceInfo(key naming.Key, q wire.Query) serviceFields {
	q.CacheMillis = c.server.cfg.Switches().DefaultPushCacheMillis
	q.Now = c.nextRefTime(key, time.Now())
	return serviceFields{key, c.server.cfg.Reader.View(key), q}
}

// group returns the namespace and group of a list request, with defaults applied.
func (r *request) group() (ns, group string) {
	return cmp.Or(strings.TrimSpace(r.Namespace), naming.DefaultNamespace), cmp.Or(strings.TrimSpace(r.GroupName), naming.DefaultGroup)
}

// list returns a page of the service names in a group.
func (c *client) list(_ context.Context, r *request) (response, error) {
	keys, total := c.server.readableServices(r)
	page := make([]string, len(keys))
	for i, k := range keys {
		page[i] = k.Name
	}
	return response{fields: serviceListFields{total, page}}, nil
}

// readableServices returns the requested page of the services that the sender may read, and their
// total count.
func (s *Server) readableServices(r *request) ([]naming.Key, int) {
	all := r.listed()
	if s.canRead(r.account(), all) {
		return s.cfg.Reader.ServicePage(all.Namespace, all.Group, false, r.PageNo, r.PageSize)
	}
	return naming.PageOf(func(yield func(naming.Key) bool) {
		for k := range s.cfg.Reader.Services(all.Namespace) {
			if k.Group == all.Group && s.canRead(r.account(), resource(k)) && !yield(k) {
				return
			}
		}
	}, r.PageNo, r.PageSize)
}

// subscribe adds or removes a subscription and returns the service.
func (c *client) subscribe(_ context.Context, r *request) (response, error) {
	key, err := r.key()
	if err == nil {
		err = naming.CheckName("clusters", r.Clusters)
	}
	if err == nil && r.Subscribe {
		err = c.addSubscription(key, r.Clusters, r.account())
	}
	if err != nil {
		return response{}, err
	}
	if !r.Subscribe {
		c.removeSubscription(key)
	}
	return response{Message: "success", fields: c.serviceInfo(key, wire.Query{Clusters: r.Clusters})}, nil
}
