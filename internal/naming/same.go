package naming

import "slices"

// Same reports whether two instances look the same to readers and to the store. Their versions may
// differ.
func (i *Instance) Same(o *Instance) bool {
	return i == o || i.Healthy == o.Healthy && i.sameFields(o) &&
		(i.Registered == nil) == (o.Registered == nil) && i.Base().sameFields(o.Base())
}

func (i *Instance) sameFields(o *Instance) bool {
	if i == o {
		return true
	}
	sameIdentity := i.Addr() == o.Addr() && i.ID == o.ID && i.Ephemeral == o.Ephemeral && i.Client.Same(o.Client)
	sameMarks := i.Precedence == o.Precedence && i.EditedOffline == o.EditedOffline
	return sameIdentity && sameMarks && i.SameAttributes(o)
}

// SameAttributes reports whether two instances agree in all that an operator can override.
func (i *Instance) SameAttributes(o *Instance) bool {
	return i.Weight == o.Weight && i.Enabled == o.Enabled && i.Metadata.Equal(o.Metadata)
}

// Same reports whether two sets of service metadata are equal. Either may be nil.
func (m *ServiceMeta) Same(o *ServiceMeta) bool {
	if m == nil || o == nil {
		return m == o
	}
	return m.ProtectThreshold == o.ProtectThreshold && m.Selector == o.Selector && m.Metadata.Equal(o.Metadata) &&
		slices.EqualFunc(m.Clusters, o.Clusters, func(x, y ClusterMeta) bool {
			return x.Name == y.Name && x.CheckPort == y.CheckPort && x.UseInstancePort == y.UseInstancePort &&
				x.Checker == y.Checker && x.Metadata.Equal(y.Metadata)
		})
}
