package nacostest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nactor/internal/grpc/grpcpb"
)

// distro serves the reads of the replication between nodes, which show registrations without overrides.
// As in Nacos 2.5.5 and 3.3, a snapshot omits the clients that use gRPC.
func (c *Cluster) distro(m *grpcpb.Payload) *grpcpb.Payload {
	var r struct {
		DataOperation string
		DistroData    struct{ DistroKey struct{ ResourceKey string } }
	}
	if err := json.Unmarshal(m.GetBody().GetValue(), &r); err != nil || c.NoDistro {
		return errorResponse(500, "handle distro request with exception")
	}
	var result any
	if r.DataOperation == "SNAPSHOT" {
		sendsHeartbeats := func(id string) bool { return strings.HasSuffix(id, "#true") }
		result = object{"clientSyncDataList": c.clientData(sendsHeartbeats)}
	} else if found := c.clientData(func(id string) bool { return id == r.DistroData.DistroKey.ResourceKey }); found != nil {
		result = found[0]
	}
	if result == nil {
		return payload("DistroDataResponse", object{"resultCode": 200})
	}
	content, _ := json.Marshal(result) // of plain data
	return payload("DistroDataResponse", object{"resultCode": 200, "distroData": object{"content": content}})
}

// clientData is what a node replicates of a client.
type clientData struct {
	ID         string   `json:"clientId"`
	Namespaces []string `json:"namespaces"`
	Groups     []string `json:"groupNames"`
	Names      []string `json:"serviceNames"`
	Instances  []object `json:"instancePublishInfos"`
}

func (c *Cluster) clientData(selected func(id string) bool) []*clientData {
	all := map[string]*clientData{}
	for key, s := range c.services {
		for id, in := range s.instances {
			if !selected(id) {
				continue
			}
			values := object{"publishInstanceWeight": in.Weight, "publishInstanceEnable": in.Enabled}
			for name, value := range in.Metadata {
				values[name] = value
			}
			if all[id] == nil {
				all[id] = &clientData{ID: id}
			}
			d := all[id]
			d.Namespaces, d.Groups, d.Names = append(d.Namespaces, key.Namespace), append(d.Groups, key.Group), append(d.Names, key.Name)
			d.Instances = append(d.Instances, object{"ip": in.IP, "port": in.Port, "cluster": in.Cluster, "extendDatum": values})
		}
	}
	return slices.Collect(maps.Values(all))
}
