package naming

import "iter"

// All returns the listed instances together with the hidden ones, sorted.
func (v *View) All() []*Instance {
	if v.all != nil {
		return v.all
	}
	return v.Instances
}

// SharesHost reports whether several instances have the same ip:port. Only then can one be hidden.
// v may be nil.
func (v *View) SharesHost() bool { return v != nil && v.all != nil }

// SetInstances sets the instances of a view that is being built, after its DataModel. Not all
// instances at one ip:port are listed:
//
//   - A publication hides the earlier publications at its address, and any other ephemeral instance
//     at its ip:port. An application may have reconnected before its old connection is known to be
//     closed.
//   - 2.0 lists only one of several [Twins].
func (v *View) SetInstances(all []*Instance) {
	v.Instances, v.all = all, nil
	start := 0
	for host := range hosts(all) {
		if len(host) > 1 {
			if v.all == nil {
				v.Instances, v.all = append(make([]*Instance, 0, len(all)), all[:start]...), all
			}
			v.Instances = appendListed(v.Instances, host, v.DataModel)
		} else if v.all != nil {
			v.Instances = append(v.Instances, host...)
		}
		start += len(host)
	}
}

// hosts yields the instances of a sorted list, grouped by ip:port.
func hosts(all []*Instance) iter.Seq[[]*Instance] {
	return func(yield func([]*Instance) bool) {
		for start, end := 0, 0; start < len(all); start = end {
			for end = start + 1; end < len(all) && all[end].Port == all[start].Port && all[end].IP == all[start].IP; {
				end++
			}
			if !yield(all[start:end]) {
				return
			}
		}
	}
}

// appendListed appends those of the instances at one ip:port that a data model does not hide.
func appendListed(listed, host []*Instance, model DataModel) []*Instance {
	latest := map[string]*Instance{} // of the publications, by cluster
	for _, in := range host {
		if l := latest[in.Cluster]; in.Published() && (l == nil || in.Version.Compare(l.Version) > 0) {
			latest[in.Cluster] = in
		}
	}
	ephemeral, persistent := ListedTwin(host, true), ListedTwin(host, false)
	for _, in := range host {
		switch {
		case in.Published():
			if in.Client.Same(latest[in.Cluster].Client) {
				listed = append(listed, in)
			}
		case in.Ephemeral && len(latest) > 0:
		case model == V1, in == ephemeral, in == persistent:
			listed = append(listed, in)
		}
	}
	return listed
}
