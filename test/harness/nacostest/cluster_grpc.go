package nacostest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"nactor/internal/grpc/grpcpb"
)

// A [Cluster] accepts batch registrations over gRPC. As in Nacos, they end with their connection, and
// equal instances of several clients are listed once.

func (c *Cluster) handleGRPC(id string, m *grpcpb.Payload) *grpcpb.Payload {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.GetMetadata().GetType() == "DistroDataRequest" {
		return c.distro(m)
	}
	var r struct {
		Namespace, GroupName, ServiceName, Type string
		Instances                               []Instance
	}
	if err := json.Unmarshal(m.GetBody().GetValue(), &r); err != nil {
		return errorResponse(500, err.Error())
	}
	switch r.Type {
	case "": // a check of the server or the connection
	case "batchRegisterInstance", "deregisterInstance":
		s := c.ensure(Service{r.Namespace, r.GroupName, r.ServiceName}, true)
		if !s.ephemeral {
			return errorResponse(400, "Current service is persistent service, can't batch register ephemeral instance.")
		}
		s.dropBatch(id)
		for i, in := range r.Instances {
			in.ID = fmt.Sprintf("%s#%d#%s#%s", in.IP, in.Port, in.Cluster, s.key.grouped())
			s.instances[fmt.Sprint(id, "/", i)] = in
		}
	default:
		return errorResponse(400, "Unsupported request type "+r.Type)
	}
	return payload("Response", object{"resultCode": 200})
}

func (s *service) dropBatch(connection string) {
	maps.DeleteFunc(s.instances, func(id string, _ Instance) bool { return strings.HasPrefix(id, connection+"/") })
}

func (c *Cluster) stream(_ any, stream grpc.ServerStream) (err error) {
	for err == nil {
		err = stream.RecvMsg(&grpcpb.Payload{})
	}
	p, _ := peer.FromContext(stream.Context())
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.services {
		s.dropBatch(p.Addr.String())
	}
	return err
}

func (c *Cluster) clientIDs(*http.Request) any { return object{"code": 0, "data": c.clients()} }

func (c *Cluster) clients() []string {
	ids := []string{}
	for _, s := range c.services {
		ids = slices.AppendSeq(ids, maps.Keys(s.instances))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (c *Cluster) publications(r *http.Request) any {
	list := []object{}
	for key, s := range c.services {
		if in, found := s.instances[r.FormValue("clientId")]; found {
			list = append(list, object{"namespace": key.Namespace, "group": key.Group, "serviceName": key.Name,
				"registeredInstance": object{"ip": in.IP, "port": in.Port, "cluster": in.Cluster}})
		}
	}
	return object{"code": 0, "data": list}
}
