package http

import (
	"time"

	"nactor/internal/adminapi"
	"nactor/internal/errdefs"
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

const keepParam = "keepSeconds"

// keptUntil returns the deadline that keepParam asks for. It is absolute, so that a retry does not move it.
func (r *request) keptUntil(patch naming.Patch) int64 {
	keep := time.Duration(r.intOr(keepParam, 0)) * time.Second
	switch obstacle := r.s.cannotKeep(); {
	case keep <= 0 || keep > naming.MaxKeep:
		r.setErr(errdefs.Invalid("%s must be between 1 and %d", keepParam, naming.MaxKeep/time.Second))
	case patch.Enabled == nil || *patch.Enabled:
		r.setErr(errdefs.Invalid("%s needs enabled=false", keepParam))
	case obstacle != "":
		r.setErr(errdefs.Invalid("%s", obstacle))
	}
	return time.Now().Add(keep).UnixMilli()
}

// cannotKeep returns why a drain cannot have a deadline now, or "".
func (s *Server) cannotKeep() string {
	if s.cfg.In1XMode() {
		return "a drain cannot be kept in 1.x mode"
	}
	return ""
}

// keptDrains returns the drains of a service that are kept while their instances are gone.
func (r *request) keptDrains(v *naming.View) (list []adminapi.HostInstance) {
	for _, a := range absentOverrides(v) {
		if x := r.hostInstance(v, a); x.KeptUntil != 0 {
			x.Absent = true
			list = append(list, x)
		}
	}
	return list
}

// listWithOverrides responds with a page of the catalog's instances, each with its override.
func (r *request) listWithOverrides(v *naming.View, page []*naming.Instance, total int) error {
	list := make([]adminapi.Instance, len(page))
	for i, in := range page {
		const fixed, perPair, copies = 1 << 10, 64, 3 // in the map, the encoder and the response
		if err := r.reserveItem(fixed + perPair*in.Metadata.Len() + copies*in.Metadata.Size()); err != nil {
			return err
		}
		list[i] = adminapi.Instance{
			IP: in.IP, Port: in.Port, Cluster: in.Cluster, Ephemeral: in.Ephemeral,
			Healthy: in.Healthy, Enabled: in.Enabled, Weight: in.Weight, Metadata: in.Metadata.Map(),
		}
		if o := v.OverrideAt(in.Addr()); o != nil {
			base := in.Base()
			list[i].Override = overriddenValues(o)
			list[i].Inferred = o.Guesses.Fields()
			list[i].KeptUntil = v.KeptUntil(in.Addr(), time.Now())
			list[i].NewPort = isNewPort(v, in.Addr())
			list[i].Registered = &adminapi.InstanceValues{Enabled: new(!in.RegisteredOffline()), Weight: &base.Weight, Metadata: base.Metadata.Map()}
		}
	}
	return r.marshal(struct {
		List     []adminapi.Instance     `json:"list"`
		Count    int                     `json:"count"`
		In1XMode bool                    `json:"in1xMode"`
		Kept     []adminapi.HostInstance `json:"kept,omitempty"`
	}{list, total, v.DataModel == naming.V1, r.keptDrains(v)})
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
