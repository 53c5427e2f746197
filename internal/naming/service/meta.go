package service

import (
	"slices"
	"strings"

	"nactor/internal/naming"
)

func (t *step) createService(c naming.CreateService) {
	old := t.structure == naming.V1
	switch {
	case t.born && old:
		t.Err = naming.Invalid("specified service already exists, serviceName : %s", t.key.Grouped())
	case t.born:
		t.Err = naming.Rejected("specified service %s already exists!", t.key.Grouped())
	case old:
		t.Err = t.admitName()
	}
	if t.Err == nil {
		t.born = true
		t.setMeta(c.Meta)
	}
}

// updateService replaces what an operator said about the service, and keeps its clusters.
func (t *step) updateService(c naming.UpdateService) {
	if !t.born {
		t.Err = naming.Rejected("service %s not found!", t.key.Grouped())
		return
	}
	meta := c.Meta
	meta.Clusters = nil
	if t.meta != nil {
		meta.Clusters = t.meta.Clusters
	}
	t.setMeta(meta)
}

// updateCluster creates or replaces what an operator said about a cluster.
func (t *step) updateCluster(c naming.UpdateCluster) {
	if !t.born {
		t.Err = naming.Rejected("service not found:%s", t.key.Grouped())
		return
	}
	if t.Err = t.admit(c.Cluster.Name); t.Err != nil {
		return
	}
	var meta naming.ServiceMeta
	if t.meta != nil {
		meta = *t.meta
	}
	meta.Clusters = slices.Clone(meta.Clusters)
	i, found := slices.BinarySearchFunc(meta.Clusters, c.Cluster.Name, func(m naming.ClusterMeta, name string) int {
		return strings.Compare(m.Name, name)
	})
	if found {
		meta.Clusters[i] = c.Cluster
	} else {
		meta.Clusters = slices.Insert(meta.Clusters, i, c.Cluster)
	}
	t.setMeta(meta)
}

func (t *step) setMeta(meta naming.ServiceMeta) {
	if meta.Selector.Type == "" {
		meta.Selector.Type = "none"
	}
	t.meta = &meta
	t.judged = true
	t.write(naming.Record{Kind: naming.RecordService, Service: &meta})
	t.tell(naming.ServiceMetadataChanged, nil)
}

// removeService deletes a service with all that is remembered of it. In 1.x its instances go too: those that
// live come back with their next heartbeats. In 2.0 it has to be empty, and one that does not exist is fine.
func (t *step) removeService() {
	old := t.structure == naming.V1
	switch {
	case !t.born && old:
		t.Err = naming.Invalid("specified service not exist, serviceName : %s", t.key.Grouped())
	case len(t.instances) > 0 && !old:
		t.Err = naming.Rejected("Service %s is not empty, can't be delete. Please unregister instance first", t.key.Grouped())
	case t.born:
		for len(t.instances) > 0 {
			last := len(t.instances) - 1
			in := t.instances[last]
			t.take(last)
			t.tell(naming.InstanceDeregistered, in)
		}
		t.vanish()
	}
}

// vanish ends a service without instances.
func (t *step) vanish() {
	for addr := range t.overlays {
		t.drop(addr)
	}
	if t.meta != nil || len(t.Records) > 0 { // who reads the store sees that the service goes with them
		t.write(naming.Record{Kind: naming.RecordService, Delete: true})
	}
	t.meta, t.born, t.ticks, t.waiting, t.left = nil, false, false, nil, nil
	t.tell(naming.ServiceRemoved, nil)
}

// admit checks what 1.x checks of a service and a cluster when it makes one. What exists already is not
// looked at again, wherever it came from.
func (t *step) admit(cluster string) error {
	if t.structure != naming.V1 {
		return nil
	}
	if !t.born {
		if err := t.admitName(); err != nil {
			return err
		}
	}
	known := func(in *naming.Instance) bool { return in.Cluster == cluster }
	if !allAllowed(cluster, "-") && !slices.ContainsFunc(t.instances, known) {
		return naming.Invalid("cluster name can only have these characters: 0-9a-zA-Z-, current: %s", cluster)
	}
	return nil
}

func (t *step) admitName() error {
	if name := t.key.Grouped(); !allAllowed(name, "@.:_-") {
		return naming.Invalid("dom name can only have these characters: 0-9a-zA-Z-._:, current: %s", name)
	}
	return nil
}

// allAllowed reports whether s is made of ASCII letters, digits and extra, and not empty.
func allAllowed(s, extra string) bool {
	for i := range len(s) {
		switch c := s[i]; {
		case c >= '0' && c <= '9', c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', strings.IndexByte(extra, c) >= 0:
		default:
			return false
		}
	}
	return s != ""
}
