package nacos

import (
	"cmp"
	"fmt"

	"nactor/internal/naming"
)

// instance is the wire form of Nacos's Instance.
type instance struct {
	ID        string            `json:"instanceId,omitempty"`
	IP        string            `json:"ip"`
	Port      int               `json:"port"`
	Weight    float64           `json:"weight"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Cluster   string            `json:"clusterName"`
	Metadata  map[string]string `json:"metadata"`
}

func (in *instance) toNaming() *naming.Instance {
	return &naming.Instance{IP: in.IP, Port: in.Port, Cluster: cmp.Or(in.Cluster, naming.DefaultCluster), Weight: in.Weight,
		Healthy: in.Healthy, Enabled: in.Enabled, Ephemeral: in.Ephemeral, Metadata: naming.MetadataOf(in.Metadata)}
}

// instanceOf converts an instance to its wire form. Nacos merges two registrations of an address
// only if all their fields are identical, and before 2.3 instances registered over HTTP have an ID
// while those registered over gRPC have none.
func (s *Server) instanceOf(key naming.Key, in *naming.Instance) instance {
	out := instance{IP: in.IP, Port: in.Port, Cluster: in.Cluster, Weight: in.Weight, Healthy: in.Healthy, Enabled: in.Enabled, Ephemeral: in.Ephemeral, Metadata: in.Metadata.Map()}
	if !s.assignsIDs && in.Client == nil {
		out.ID = fmt.Sprintf("%s#%d#%s#%s", in.IP, in.Port, in.Cluster, key.Grouped())
	}
	return out
}

// requestHeader holds the fields common to all naming requests.
type requestHeader struct {
	Namespace string `json:"namespace"`
	Group     string `json:"groupName"`
	Service   string `json:"serviceName"`
	Type      string `json:"type,omitempty"`
	Module    string `json:"module"`
}

func newRequestHeader(key naming.Key, kind string) requestHeader {
	return requestHeader{key.Namespace, key.Group, key.Name, kind, "naming"}
}
