package nacostest

import (
	"encoding/json"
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
	var snapshot []object
	var result any
	for _, id := range c.clients() {
		if strings.HasSuffix(id, "#true") {
			snapshot = append(snapshot, c.clientData(id))
		}
		if id == r.DistroData.DistroKey.ResourceKey {
			result = c.clientData(id)
		}
	}
	if r.DataOperation == "SNAPSHOT" {
		result = object{"clientSyncDataList": snapshot}
	}
	if result == nil {
		return payload("DistroDataResponse", object{"resultCode": 200})
	}
	content, _ := json.Marshal(result) // of plain data
	return payload("DistroDataResponse", object{"resultCode": 200, "distroData": object{"content": content}})
}

func (c *Cluster) clientData(id string) object {
	var namespaces, groups, names []string
	var infos []object
	for key, s := range c.services {
		in, found := s.instances[id]
		if !found {
			continue
		}
		values := object{"publishInstanceWeight": in.Weight, "publishInstanceEnable": in.Enabled}
		for name, value := range in.Metadata {
			values[name] = value
		}
		namespaces, groups, names = append(namespaces, key.Namespace), append(groups, key.Group), append(names, key.Name)
		infos = append(infos, object{"ip": in.IP, "port": in.Port, "cluster": in.Cluster, "extendDatum": values})
	}
	return object{"clientId": id, "namespaces": namespaces, "groupNames": groups, "serviceNames": names, "instancePublishInfos": infos}
}
