package nacos

import (
	"cmp"
	"fmt"

	"nactor/internal/naming"
)

// instance is Nacos's Instance as messages have it.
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

func (in *instance) naming() *naming.Instance {
	return &naming.Instance{IP: in.IP, Port: in.Port, Cluster: cmp.Or(in.Cluster, naming.DefaultCluster), Weight: in.Weight,
		Healthy: in.Healthy, Enabled: in.Enabled, Ephemeral: in.Ephemeral, Metadata: naming.MetadataOf(in.Metadata)}
}

// instanceOf returns what the server is sent. An instance is listed once only if all that is registered of it is the same to the letter: before
// 2.3, clients over HTTP have an id, and those over gRPC have none.
func (s *Server) instanceOf(key naming.Key, in *naming.Instance) instance {
	out := instance{IP: in.IP, Port: in.Port, Cluster: in.Cluster, Weight: in.Weight, Healthy: in.Healthy, Enabled: in.Enabled, Ephemeral: in.Ephemeral, Metadata: in.Metadata.Map()}
	if !s.gives && in.Client == nil {
		out.ID = fmt.Sprintf("%s#%d#%s#%s", in.IP, in.Port, in.Cluster, key.Grouped())
	}
	return out
}

// about is what each request says of its service.
type about struct {
	Namespace string `json:"namespace"`
	Group     string `json:"groupName"`
	Service   string `json:"serviceName"`
	Type      string `json:"type,omitempty"`
	Module    string `json:"module"`
}

func aboutService(key naming.Key, kind string) about {
	return about{key.Namespace, key.Group, key.Name, kind, "naming"}
}
