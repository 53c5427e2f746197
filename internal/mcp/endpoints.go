package mcp

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

const (
	reference, direct = "REF", "DIRECT"
	// fixedMark is in the metadata of a service that was created for a version's fixed addresses.
	fixedMark = "__nacos.ai.mcp.service__"
)

// endpointSpec is a reference to a service, or a fixed address.
type endpointSpec struct {
	Type string         `json:"type"`
	Data map[string]any `json:"data"`
}

func (e *endpointSpec) get(name string) string {
	if e.Data[name] == nil {
		return ""
	}
	return strings.TrimSpace(fmt.Sprint(e.Data[name]))
}

// service returns the key of a referenced service.
func (s Session) service(ref *serviceRef) (naming.Key, error) {
	if ref == nil || ref.Name == "" {
		return naming.Key{}, Error{Status: 404, Code: 50003}.with("The Mcp Server Ref endpoint service not found.")
	}
	return naming.NewKey(cmp.Or(ref.Namespace, s.namespace), ref.Group, ref.Name)
}

// service returns the service of a front of the kind REF, or nil.
func (f front) service() (ref *serviceRef) {
	if f.Kind != reference || json.Unmarshal([]byte(encode(f.Data)), &ref) != nil {
		return nil
	}
	return ref
}

// owner returns the name of the server that a service belongs to, or "" outside the endpoint group.
func (s Session) owner(k naming.Key) string {
	if k.Namespace != s.namespace || k.Group != endpointGroup {
		return ""
	}
	name, _, _ := strings.Cut(k.Name, "::")
	return name
}

// checkService returns an error unless the caller may use a service through the server of this name.
func (s Session) checkService(action auth.Action, name string, k naming.Key) error {
	owner := s.owner(k)
	if owner == name || owner != "" && s.allows(action, s.Resource(owner)) ||
		s.allows(action, auth.Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name}) {
		return nil
	}
	return fmt.Errorf("%w The endpoints of this MCP server need the permission %s:%s:naming/%s=%c", auth.ErrNotAllowed, k.Namespace, k.Group, k.Name, action)
}

// resolve sets the service of a version, and returns the fixed address to register there, if any.
func (s Session) resolve(v *spec, e *endpointSpec) (*naming.Instance, error) {
	if v.isLocal() {
		return nil, nil
	}
	if e == nil {
		return nil, missing.with("request parameter `endpointSpecification` is required if mcp server type not `local`.")
	}
	ref := &serviceRef{s.namespace, e.get("groupName"), e.get("serviceName"), e.get("transportProtocol")}
	v.Remote = new(*cmp.Or(v.Remote, &remote{}))
	v.Remote.Service = ref
	if slices.ContainsFunc(v.Remote.Fronts, func(f front) bool { return f.Kind == reference && f.service() == nil }) {
		return nil, errdefs.Invalid("endpointData in frontEndpointConfigList must name a service if endpointType is `REF`")
	}
	if strings.EqualFold(e.Type, reference) {
		if ref.Group == "" || ref.Name == "" {
			return nil, missing.with("`groupName` and `serviceName` should be in the endpoint's data if its type is `REF`")
		}
		_, err := s.service(ref)
		return nil, err
	}
	port, err := strconv.Atoi(e.get("port"))
	in := &naming.Instance{IP: e.get("address"), Port: port, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true}
	if err != nil || in.IP == "" {
		return nil, errdefs.Invalid("`address` and a numeric `port` should be in the endpoint's data if its type is `DIRECT`")
	}
	ref.Group, ref.Name = endpointGroup, v.Name+"::"+v.VersionDetail.Version
	key, err := s.service(ref)
	return in, cmp.Or(err, in.Addr().Check(), s.checkService(auth.Write, v.Name, key))
}

func (s Session) instances(key naming.Key) []*naming.Instance {
	return cmp.Or(s.registry.Services.View(key), &naming.View{}).All()
}

// addFixed registers a persistent instance whose health is not checked.
func (s Session) addFixed(key naming.Key, in *naming.Instance) error {
	if view := s.registry.Services.View(key); view == nil || !view.Meta.Unchecked(in.Cluster) {
		cluster := naming.ClusterMeta{Name: in.Cluster, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "NONE"}}
		meta := naming.ServiceMeta{Metadata: naming.MetadataOf(map[string]string{fixedMark: "true"}), Clusters: []naming.ClusterMeta{cluster}}
		err := s.caller.Do(key, naming.CreateService{Meta: meta})
		if errdefs.KindOf(err) == errdefs.KindRejected { // it exists
			err = s.caller.Do(key, naming.UpdateCluster{Cluster: cluster})
		}
		if err != nil {
			return err
		}
	}
	return s.caller.Do(key, naming.Register{Instance: new(*in)})
}

// removeFixed deregisters the persistent instances of a service, except keep, which may be nil.
func (s Session) removeFixed(key naming.Key, keep *naming.Instance) error {
	for _, in := range s.instances(key) {
		if !in.Ephemeral && (keep == nil || in.CompareHost(keep) != 0) {
			if err := s.caller.Do(key, naming.Deregister{Addr: in.Addr()}); err != nil {
				return err
			}
		}
	}
	return nil
}

// ownService returns the service of a version, if that is named after the server.
func (s Session) ownService(e *entry, version string) (key naming.Key, ok bool) {
	v, _ := s.version(e, version) // a malformed version can be deleted too
	key, err := s.service(cmp.Or(v.Remote, &remote{}).Service)
	return key, err == nil && s.owner(key) == v.Name
}

// removeService removes the fixed addresses of a service, and the service unless it has other instances.
func (s Session) removeService(key naming.Key) error {
	view := s.registry.Services.View(key)
	if view == nil || view.Meta == nil || view.Meta.Metadata.Map()[fixedMark] == "" {
		return nil
	}
	if err := s.removeFixed(key, nil); err != nil || len(s.instances(key)) > 0 {
		return err
	}
	return s.caller.Do(key, naming.RemoveService{})
}

// addEndpoints lists the healthy instances of a version's services.
func (s Session) addEndpoints(d *Detail) (denied error) {
	instances := func(ref *serviceRef, like Endpoint) []Endpoint {
		list := []Endpoint{}
		key, err := s.service(ref)
		if err != nil {
			return list
		}
		if err := s.checkService(auth.Read, d.Name, key); err != nil {
			// A provider reads its own version to learn where to register, and needs no endpoints.
			if s.checkService(auth.Write, d.Name, key) != nil {
				denied = err
			}
			return nil
		}
		if view := s.registry.Services.View(key); view != nil {
			for _, in := range view.Select(nil, true).Instances {
				like.Address, like.Port = in.IP, in.Port
				list = append(list, like)
			}
		}
		return list
	}
	r := cmp.Or(d.Remote, &remote{})
	d.Backends, d.Frontends = instances(r.Service, Endpoint{Protocol: cmp.Or(r.Service, &serviceRef{}).Protocol, Path: r.Path}), []Endpoint{}
	for _, f := range r.Fronts {
		like := Endpoint{Protocol: f.Protocol, Path: f.Path, Headers: f.Headers, Port: 443}
		switch address, _ := f.Data.(string); f.Kind {
		case reference:
			d.Frontends = append(d.Frontends, instances(f.service(), like)...)
		case direct:
			if like.Address = address; f.Protocol == "http" {
				like.Port = 80
			}
			if host, port, err := net.SplitHostPort(address); err == nil {
				like.Address = host
				like.Port, _ = strconv.Atoi(port)
			}
			d.Frontends = append(d.Frontends, like)
		default:
			for _, b := range d.Backends {
				b.Path, b.Headers = cmp.Or(f.Path, b.Path), f.Headers
				d.Frontends = append(d.Frontends, b)
			}
		}
	}
	return denied
}

// Service returns the service in which the caller may register an endpoint of a version.
func (s Session) Service(name, version string) (naming.Key, error) {
	e, err := s.require(auth.Write, Selector{Name: name})
	if err != nil {
		return naming.Key{}, err
	}
	return s.registersIn(e, version)
}

func (s Session) registersIn(e *entry, version string) (naming.Key, error) {
	v, err := s.version(e, version)
	if err != nil {
		return naming.Key{}, err
	}
	r := cmp.Or(v.Remote, &remote{})
	ref := r.Service
	if v.Protocol == "http" { // the backend is a plain HTTP API, so an MCP endpoint is its gateway
		ref = nil
		for _, f := range r.Fronts {
			ref = cmp.Or(ref, f.service())
		}
	}
	key, err := s.service(ref)
	return key, cmp.Or(err, s.checkService(auth.Write, v.Name, key))
}

// ServicesWith returns the services of a server that have an address, and from which the caller may
// deregister it. SDKs do not say for which version they have registered it.
func (s Session) ServicesWith(name string, a naming.Addr) (keys []naming.Key, err error) {
	e, err := s.require(auth.Write, Selector{Name: name})
	if err != nil {
		return nil, err
	}
	for _, v := range e.Versions {
		if key, err := s.registersIn(e, v.Version); err == nil && len(naming.AtHost(s.instances(key), a.IP, a.Port)) > 0 {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
