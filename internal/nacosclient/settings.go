package nacosclient

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// serviceSettings are those of a service, as Nacos encodes them in its catalog and in its files.
type serviceSettings struct {
	ProtectThreshold float64
	Selector         json.RawMessage
	Metadata         map[string]string
}

// clusterSettings is like serviceSettings, for a cluster.
type clusterSettings struct {
	Name             string
	HealthChecker    json.RawMessage
	DefaultCheckPort int
	DefCkport        int // the port in 1.x, where DefaultCheckPort is always 80
	UseIPPort4Check  bool
	Metadata         map[string]string
}

// newService returns a service without instances.
func newService(key naming.Key, settings serviceSettings, clusters []clusterSettings) (s *Service, err error) {
	s = &Service{
		Key:  key,
		Meta: naming.ServiceMeta{ProtectThreshold: settings.ProtectThreshold, Metadata: naming.MetadataOf(settings.Metadata)},
	}
	if s.Meta.Selector, err = wire.ParseSelector(nullToEmpty(settings.Selector)); err != nil {
		return nil, fmt.Errorf("read the selector of service %s: %w", key, err)
	}
	for _, d := range clusters {
		cluster := naming.ClusterMeta{
			Name:            d.Name,
			CheckPort:       cmp.Or(d.DefCkport, d.DefaultCheckPort),
			UseInstancePort: d.UseIPPort4Check,
			Metadata:        naming.MetadataOf(d.Metadata),
		}
		if cluster.Checker, err = wire.ParseChecker(string(d.HealthChecker)); err != nil {
			return nil, fmt.Errorf("read the health checker of cluster %s of service %s: %w", d.Name, key, err)
		}
		s.addCluster(cluster)
	}
	return s, nil
}

// ParseStored parses the two files in which Nacos 1.x stores a service. Either is nil if it is missing.
func ParseStored(key naming.Key, settings, instances []byte) (*Service, error) {
	var stored struct {
		Value struct {
			serviceSettings
			ClusterMap   map[string]clusterSettings
			InstanceList []wire.Instance
		}
	}
	for _, file := range [][]byte{settings, instances} {
		if err := json.Unmarshal(file, &stored); file != nil && err != nil {
			return nil, fmt.Errorf("parse a file of service %s: %w", key, err)
		}
	}
	s, err := newService(key, stored.Value.serviceSettings, slices.Collect(maps.Values(stored.Value.ClusterMap)))
	if err != nil {
		return nil, err
	}
	for _, in := range stored.Value.InstanceList {
		s.addInstance(in.Cluster, in)
	}
	s.sort()
	return s, nil
}
