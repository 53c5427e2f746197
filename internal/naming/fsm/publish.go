package fsm

import (
	"slices"

	"nactor/internal/naming"
)

// publish replaces a connection's publication in one step.
func (t *step) publish(p *naming.Publication, named *naming.Addr) {
	old := t.publications.Find(p.Client)
	if !p.Supersedes(old) {
		t.emitPublication(old) // a retry needs it in its response
		return
	}
	if added := t.added(old, p); added > 0 {
		t.Err = t.env.Rules.Admit(t.key, len(t.instances)+added-1)
		if t.Err != nil {
			return
		}
	}
	t.replacePublication(old, p)
	if len(t.instances) == len(p.Instances) { // nobody else is registered
		return
	}
	if named != nil {
		t.endOrphans(*named, p.Version)
	}
	for _, pub := range [...]*naming.Publication{old, p} {
		for i := 0; pub != nil && i < len(pub.Instances); i++ {
			if in := pub.Instances[i]; i == 0 || in.CompareHost(pub.Instances[i-1]) != 0 {
				if p.Detached {
					t.endOrphans(in.Addr(), t.latestAt(in))
					continue
				}
				t.endOrphans(in.Addr(), p.Version)
			}
		}
	}
}

// added returns by how many instances a service grows if p replaces old. An instance that hides
// another does not count, so that a client can reconnect to a service that is at its limit.
func (t *step) added(old, p *naming.Publication) int {
	if t.env.Rules.MaxInstances == 0 {
		return 0
	}
	n, hideable := 0, 0
	if old != nil {
		n = -len(old.Instances)
	}
	for i, in := range p.Instances {
		if i == 0 || in.CompareHost(p.Instances[i-1]) != 0 {
			hideable = 0
			for _, o := range naming.AtHost(t.instances, in.IP, in.Port) {
				if o.Ephemeral && !(o.Published() && o.Client.Same(p.Client)) {
					hideable++
				}
			}
		}
		hideable--
		if hideable < 0 {
			n++
		}
	}
	return n
}

// replacePublication replaces old, which may be nil, with p.
func (t *step) replacePublication(old, p *naming.Publication) {
	t.publications = t.publications.Put(p)
	var before, replaced []*naming.Instance
	if old != nil {
		before = old.Instances
	}
	for _, in := range slices.Backward(before) {
		if i, found := slices.BinarySearchFunc(t.instances, in, (*naming.Instance).Compare); found {
			replaced = append(replaced, t.instances[i])
			t.remove(i)
		}
	}
	slices.Reverse(replaced)
	t.Events = append(t.Events, naming.Event{Kind: naming.PublicationChanged, Publication: p, Replaces: true, Replaced: replaced})
	for _, in := range p.Instances {
		t.insert(t.overrideAt(in.Addr()).Apply(in))
		t.adoptOverride(in.Addr())
	}
	t.exists = t.exists || !p.Withdrawn()
	t.Changed = t.Changed || len(before)+len(p.Instances) > 0
	for i, in := range before {
		if (i == 0 || in.CompareHost(before[i-1]) != 0) && len(naming.AtHost(p.Instances, in.IP, in.Port)) == 0 {
			t.emitRemaining(in.Addr())
		}
	}
}

// emitRemaining replicates the registrations at an ip and port again, together with a removal
// there. Otherwise a node that got the removal first would briefly list nothing.
func (t *step) emitRemaining(a naming.Addr) {
	for _, in := range naming.AtHost(t.instances, a.IP, a.Port) {
		if !in.Published() {
			if in.Ephemeral {
				t.emitRenewed(in)
			}
		} else if p := t.publications.Find(in.Client); !t.reemitted[p] { // once, however many addresses they share
			if t.reemitted == nil {
				t.reemitted = map[*naming.Publication]bool{}
			}
			t.reemitted[p] = true
			t.emitPublication(p)
		}
	}
}

// endOrphans withdraws the publications at an ip and port that only wait for their client to
// reconnect, and are older than a request that has just registered or deregistered there. That is
// taken to come from the same application, whose old state must not reappear.
func (t *step) endOrphans(a naming.Addr, request naming.Version) {
	var orphans []*naming.Publication
	for _, in := range naming.AtHost(t.instances, a.IP, a.Port) {
		if in.Version.Compare(request) >= 0 || !t.orphaned(in) {
			continue
		}
		if p := t.publications.Find(in.Client); !slices.Contains(orphans, p) {
			orphans = append(orphans, p)
		}
	}
	for _, p := range orphans {
		t.replacePublication(p, naming.NewPublication(p.Client, request, nil))
	}
}

// orphaned reports whether an instance belongs to a publication whose connection is detached, or
// whose node is lost.
func (t *step) orphaned(in *naming.Instance) bool {
	return in.Published() && (!t.connected(in) || t.publications.Find(in.Client).Detached)
}

// latestAt returns the version of the latest publication at the ip and port of an instance.
func (t *step) latestAt(host *naming.Instance) (latest naming.Version) {
	for _, in := range naming.AtHost(t.instances, host.IP, host.Port) {
		if in.Published() && in.Version.Compare(latest) > 0 {
			latest = in.Version
		}
	}
	return latest
}

// supersededOrphans returns the instances that became orphans only after their client had published
// over its next connection. That happens if it notices the loss of a node before the cluster does.
func (t *step) supersededOrphans() (out []*naming.Instance) {
	if len(t.publications) < 2 {
		return nil
	}
	for i, in := range t.instances {
		shared := i > 0 && in.CompareHost(t.instances[i-1]) == 0 || i+1 < len(t.instances) && in.CompareHost(t.instances[i+1]) == 0
		if shared && t.orphaned(in) && in.Version.Compare(t.latestAt(in)) < 0 {
			out = append(out, in)
		}
	}
	return out
}

func (t *step) emitPublication(p *naming.Publication) {
	t.Events = append(t.Events, naming.Event{Kind: naming.PublicationChanged, Publication: p})
}
