package http

import (
	"nactor/internal/adminapi"
	"nactor/internal/naming"
)

func overrideRows() []row {
	return []row{
		{deleteAny, "/v1/ns/instance/override", op(namingArea, clientWrite, (*request).resetInstance).with(nactorOnly)},
	}
}

func (r *request) resetInstance() error {
	key := r.key()
	reset := naming.Reset{Addr: r.addr(), OfflineOnly: r.springBool("offlineOnly", false)}
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, reset)
}

// listWithOverrides responds with a page of the catalog's instances, each with its override.
func (r *request) listWithOverrides(v *naming.View, page []*naming.Instance, total int) error {
	list := make([]adminapi.Instance, len(page))
	for i, in := range page {
		list[i] = adminapi.Instance{
			IP: in.IP, Port: in.Port, Cluster: in.Cluster, Ephemeral: in.Ephemeral,
			Healthy: in.Healthy, Enabled: in.Enabled, Weight: in.Weight, Metadata: in.Metadata.Map(),
		}
		if o := v.Overrides[in.Addr()]; o != nil {
			base := in.Base()
			list[i].Override = overriddenValues(o)
			list[i].Inferred = o.Guesses.Fields()
			list[i].Registered = &adminapi.InstanceValues{Enabled: new(!in.RegisteredOffline()), Weight: &base.Weight, Metadata: base.Metadata.Map()}
		}
	}
	return r.marshal(struct {
		List     []adminapi.Instance `json:"list"`
		Count    int                 `json:"count"`
		In1XMode bool                `json:"in1xMode"`
	}{list, total, v.DataModel == naming.V1})
}

func overriddenValues(o *naming.Override) *adminapi.InstanceValues {
	values := &adminapi.InstanceValues{Metadata: o.Metadata.Map()}
	if !o.InheritsEnabled {
		values.Enabled = &o.Enabled
	}
	if !o.InheritsWeight {
		values.Weight = &o.Weight
	}
	return values
}
