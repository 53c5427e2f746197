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

const reference, direct = "REF", "DIRECT"

// fixedMark is in the metadata of a service that was created for a version's fixed addresses.
const fixedMark = "__nacos.ai.mcp.service__"

// endpointSpec is a reference to a service, or a fixed address.
type endpointSpec struct {
	Type string         `json:"type"`
	Data map[string]any `json:"data"`
}

func (e *endpointSpec) get(name string) string {
	return strings.TrimSpace(strings.TrimPrefix(fmt.Sprint(e.Data[name]), "<nil>")) // a port may be a number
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
	if f.Kind != reference || json.Unmarshal(f.Data, &ref) != nil {
		return nil
	}
	return ref
}

// moveTo points the references of a cloned or imported version at its new namespace. The backend's
// names the one in which it was written. A gateway in a third one was chosen on purpose, and stays.
func (r *remote) moveTo(namespace string) {
	if r.Service == nil || r.Service.Namespace == namespace {
		return
	}
	origin := cmp.Or(r.Service.Namespace, naming.DefaultNamespace)
	r.Service.Namespace = namespace
	for i, f := range r.Fronts {
		if ref := f.service(); ref != nil && ref.Namespace == origin {
			ref.Namespace = namespace
			r.Fronts[i].Data = []byte(encode(ref))
		}
	}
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
	owner, service := s.owner(k), auth.Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name}
	if owner == name || owner != "" && s.allows(action, s.Resource(owner)) || s.allows(action, service) {
		return nil
	}
	return fmt.Errorf("%w The endpoints of this MCP server need a permission on their service, which logs/audit.log names",
		&auth.MissingPermission{Action: action, Resource: service, Hidden: true})
}

// resolve sets the service of a version, and returns the fixed address to register there, if any.
func (s Session) resolve(v *spec, e *endpointSpec) (*naming.Instance, error) {
	if v.isLocal() {
		return nil, nil
	} else if e == nil {
		return nil, missing.with("request parameter `endpointSpecification` is required if mcp server type not `local`.")
	}
	ref := &serviceRef{s.namespace, e.get("groupName"), e.get("serviceName"), e.get("transportProtocol")}
	v.Remote = &remote{ref, v.remote().Path, v.remote().Fronts}
	if slices.ContainsFunc(v.Remote.Fronts, func(f front) bool { return f.Kind == reference && f.service() == nil }) {
		return nil, errdefs.Invalid("endpointData in frontEndpointConfigList must name a service if endpointType is `REF`")
	}
	if strings.EqualFold(e.Type, reference) {
		if _, err := s.service(ref); err != nil || ref.Group == "" {
			return nil, missing.with("a valid `groupName` and `serviceName` should be in the endpoint's data if its type is `REF`")
		}
		return nil, nil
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

func (s Session) view(key naming.Key) *naming.View {
	return cmp.Or(s.Services.View(key), &naming.View{})
}

// addFixed registers a persistent instance whose health is not checked.
func (s Session) addFixed(key naming.Key, in *naming.Instance) (err error) {
	if !s.view(key).Meta.Unchecked(in.Cluster) {
		cluster := naming.ClusterMeta{Name: in.Cluster, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "NONE"}}
		meta := naming.ServiceMeta{Metadata: naming.MetadataOf(map[string]string{fixedMark: "true"}), Clusters: []naming.ClusterMeta{cluster}}
		if _, err = s.Do(key, naming.CreateService{Meta: meta}); errdefs.KindOf(err) == errdefs.KindRejected { // it exists
			_, err = s.Do(key, naming.UpdateCluster{Cluster: cluster})
		}
	}
	if err == nil {
		_, err = s.Do(key, naming.Register{Instance: new(*in)})
	}
	return err
}

// removeFixed deregisters the persistent instances of a service, except keep.
func (s Session) removeFixed(key naming.Key, keep *naming.Instance) (err error) {
	for _, in := range s.view(key).All() {
		if err == nil && !in.Ephemeral && in.CompareHost(keep) != 0 {
			_, err = s.Do(key, naming.Deregister{Addr: in.Addr()})
		}
	}
	return err
}

// removeService removes the fixed addresses of a service, and the service unless it has other instances.
func (s Session) removeService(key naming.Key) (err error) {
	// A service that existed before its first fixed address has no mark.
	if meta := s.view(key).Meta; meta != nil && (meta.Metadata.Map()[fixedMark] != "" || meta.Unchecked(naming.DefaultCluster)) {
		if err = s.removeFixed(key, &naming.Instance{}); err == nil && len(s.view(key).All()) == 0 {
			_, err = s.Do(key, naming.RemoveService{})
		}
	}
	return err
}

// maxEndpointBytes limits the endpoints in a response. Fronts, instances and paths multiply, so the
// size of the config does not.
const maxEndpointBytes = 16 << 20

// addEndpoints lists the healthy instances of a version's services.
func (s Session) addEndpoints(d *Detail) (denied error) {
	if d.isLocal() {
		return nil
	}
	room := maxEndpointBytes
	add := func(list []Endpoint, e Endpoint) []Endpoint {
		if room < 0 {
			return list
		}
		room -= len(encode(e))
		return append(list, e)
	}
	instances := func(ref *serviceRef, like Endpoint) (list []Endpoint) {
		key, invalid := s.service(ref)
		if err := s.checkService(auth.Read, d.Name, key); err != nil && invalid == nil {
			if s.checkService(auth.Write, d.Name, key) != nil { // a provider only needs to learn where to register
				denied = err
			}
			return nil
		}
		for _, in := range s.view(key).Select(nil, true).Instances {
			list = add(list, Endpoint{like.Protocol, in.IP, in.Port, like.Path, like.Headers})
		}
		return append([]Endpoint{}, list...) // nil means that they are withheld
	}
	r := d.remote()
	d.Backends, d.Frontends = instances(r.Service, Endpoint{Protocol: cmp.Or(r.Service, &serviceRef{}).Protocol, Path: r.Path}), []Endpoint{}
	for _, f := range r.Fronts {
		if room < 0 {
			break
		}
		like := Endpoint{Protocol: f.Protocol, Path: f.Path, Headers: f.Headers, Port: 443}
		switch f.Kind {
		case reference:
			d.Frontends = append(d.Frontends, instances(f.service(), like)...)
		case direct:
			if json.Unmarshal(f.Data, &like.Address) == nil && f.Protocol == "http" {
				like.Port = 80
			}
			if host, port, err := net.SplitHostPort(like.Address); err == nil {
				like.Address = host
				like.Port, _ = strconv.Atoi(port)
			}
			d.Frontends = add(d.Frontends, like)
		default:
			for _, b := range d.Backends {
				d.Frontends = add(d.Frontends, Endpoint{b.Protocol, b.Address, b.Port, cmp.Or(f.Path, b.Path), f.Headers})
			}
		}
	}
	if room < 0 {
		return malformed.with("the endpoints of this version exceed %d bytes: shorten its exportPath or frontEndpointConfigList", maxEndpointBytes)
	}
	return denied
}

// Service returns the service in which the caller may register an endpoint of a version.
func (s Session) Service(name, version string) (naming.Key, error) {
	_, v, err := s.get(auth.Write, Selector{Name: name, Version: version})
	if err != nil {
		return naming.Key{}, err
	}
	ref := v.remote().Service
	if v.Protocol == "http" { // the backend is a plain HTTP API, so an MCP endpoint is its gateway
		ref = nil
		for _, f := range v.remote().Fronts {
			ref = cmp.Or(ref, f.service())
		}
	}
	key, err := s.service(ref)
	return key, cmp.Or(err, s.checkService(auth.Write, v.Name, key))
}

// ServicesWith returns the services of a server that have an address, and from which the caller may
// deregister it. SDKs do not say for which version they have registered it.
func (s Session) ServicesWith(name string, a naming.Addr) (keys []naming.Key, err error) {
	e, _, err := s.get(auth.Write, Selector{Name: name})
	if e == nil {
		return nil, err
	}
	for _, v := range e.Versions {
		if key, err := s.Service(name, v.Version); err == nil && len(naming.AtHost(s.view(key).All(), a.IP, a.Port)) > 0 {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
