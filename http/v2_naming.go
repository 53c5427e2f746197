package http

import (
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

func (r *request) showInstanceV2() error {
	key, in, err := r.findInstance()
	if err != nil {
		return err
	}
	r.json(wire.AppendDetail(r.begin(), "serviceName", key, in))
	return nil
}

// removeServiceV2 removes a service. An unknown one has its own error code.
func (r *request) removeServiceV2() error {
	if r.endOutage(r.springKey()) {
		return nil
	}
	if _, err := r.knownService(); err != nil {
		return err
	}
	return r.removeService()
}

// knownService returns the requested service, or an error if it does not exist.
func (r *request) knownService() (*naming.View, error) {
	key := r.springKey()
	if r.err != nil {
		return nil, r.err
	}
	v := r.s.cfg.Reader.View(key)
	if v == nil {
		err := errdefs.Rejected("service not found, namespace: %s, serviceName: %s", key.Namespace, key.Grouped())
		return nil, codedError{codeServiceNotFound, err}
	}
	return v, nil
}

// updateServiceV2 replaces the settings of a service. Absent parameters are reset to their
// defaults.
func (r *request) updateServiceV2() error {
	key, meta := r.springKey(), r.serviceMeta()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.UpdateService{Meta: meta})
}

func (r *request) showServiceV2() error {
	v, err := r.knownService()
	if err != nil {
		return err
	}
	r.json(wire.AppendServiceV2(r.begin(), v))
	return nil
}

func (r *request) listServicesV2() error {
	no, size := r.page(1, 20)
	ns, group := r.name("namespaceId", naming.DefaultNamespace), r.name("groupName", naming.DefaultGroup)
	if r.err != nil {
		return r.err
	}
	keys, total, err := r.servicePage(ns, group, nil, no, size)
	if err != nil {
		return err
	}
	return r.marshal(struct {
		Count    int      `json:"count"`
		Services []string `json:"services"`
	}{total, mapNonEmpty(keys, func(k naming.Key) string { return k.Name })})
}

func (r *request) catalogInstancesV2() error {
	key := r.springKey()
	no, size := r.springInt("pageNo"), r.springInt("pageSize")
	healthy, enabled := r.springBool("healthyOnly", false), r.springBool("enabledOnly", false)
	if r.err != nil {
		return r.err
	}
	var list []*naming.Instance
	if v := r.s.cfg.Reader.View(key); v != nil {
		for _, in := range v.Registered() {
			if (in.Healthy || !healthy) && (in.Enabled || !enabled) {
				list = append(list, in)
			}
		}
	}
	r.stream(func(b []byte, flush wire.Flush) []byte {
		return wire.AppendCatalogInstances(b, flush, "instances", key, pageOf(list, no, min(size, maxPageSize)), len(list), false)
	})
	return nil
}
