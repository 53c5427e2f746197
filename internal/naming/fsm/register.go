package fsm

import (
	"slices"

	"nactor/internal/naming"
)

// register adds an instance or replaces its earlier registration, and restarts its timeout.
func (t *step) register(in *naming.Instance) {
	t.Err = t.checkNames(in.Cluster)
	if t.Err != nil {
		return
	}
	hidden := in.Ephemeral && slices.ContainsFunc(naming.AtHost(t.instances, in.IP, in.Port), (*naming.Instance).Published)
	if hidden && in.Client == nil {
		t.endOrphans(in.Addr(), t.env.StepVersion())
	}
	var old *naming.Instance
	i := t.find(in.Addr(), in.Ephemeral)
	if i >= 0 {
		old = t.instances[i]
		if t.stale(old) {
			sameOrigin := old.Client.IsMirror() == in.Client.IsMirror()
			deregisteredSince := t.deregistered[in.Addr()].Compare(t.env.Version) > 0
			if sameOrigin || deregisteredSince {
				return
			}
			t.env.Version = naming.Version{} // order does not matter between a client and a bridge
		}
	} else if !hidden {
		t.Err = t.env.Rules.Admit(t.key, len(t.instances))
		if t.Err != nil {
			return
		}
	}
	if t.model == naming.V1 {
		in.Weight = Weight1X(in.Weight)
		if old != nil && !in.Ephemeral {
			in.Healthy = old.Healthy // keep the result of the health check
		}
	}
	t.setVersion(in)
	if in.Ephemeral && t.arbitrate(old, in) {
		return
	}
	twins := t.model != naming.V1 && old != nil && naming.HasTwin(t.instances, old.Addr(), old.Ephemeral)
	if twins && old.Cluster != in.Cluster {
		t.removeTwins(in)
		old = nil
	} else if twins && !in.Ephemeral {
		t.preferTwin(in)
	}
	delete(t.deregistered, in.Addr())
	visible := in
	if t.model != naming.V1 {
		visible = t.overrideAt(in.Addr()).Apply(in)
	}
	t.scheduleCheck(visible, t.env.Now)
	if old != nil && old.Same(visible) && !(twins && in.Ephemeral) { // a twin's new version gets it listed
		if in.Ephemeral {
			t.instances[i] = visible
			t.emitRenewed(visible)
		}
		return
	}
	t.exists = true
	switch {
	case old != nil && old.Cluster == in.Cluster:
		t.instances[i] = visible
	case old != nil:
		t.remove(i)
		fallthrough
	default:
		t.insert(visible)
	}
	t.persistInstance(visible)
	t.emitChange(naming.InstanceRegistered, old, visible)
	if t.model == naming.V1 {
		t.flattenOverride(in.Addr())
	} else {
		t.adoptOverride(in.Addr())
	}
}

// An application that migrates from a bridged registry is registered twice at one address: by itself,
// and by the bridge, which mirrors it. Only one registration is listed and replicated, and the
// application's wins. The owner keeps the mirrored registration as a standby. Connections publish
// (publish.go), and their instances hide whatever is registered here.

// arbitrate decides between a new registration and old, the one listed at its address (nil if
// none), and gives the new one its clock. It reports whether the new one became a standby.
func (t *step) arbitrate(old, in *naming.Instance) (standby bool) {
	if old != nil && (old.Client == nil) == (in.Client == nil) {
		in.Clock = old.Clock
	} else {
		in.Clock = &naming.BeatClock{}
	}
	in.Clock.RecordBeat(t.env.Now)
	switch {
	case old == nil || old.Client.IsMirror() == in.Client.IsMirror():
	case old.Client.IsMirror():
		t.addStandby(in.Addr(), old)
	case old.Healthy || !in.Healthy: // otherwise the instance is unhealthy locally but alive remotely
		t.addStandby(old.Addr(), in)
		return true
	}
	return false
}

func (t *step) addStandby(addr naming.Addr, mirrored *naming.Instance) {
	if t.standbys == nil {
		t.standbys = map[naming.Addr]*naming.Instance{}
	}
	t.standbys[addr] = mirrored
}

// connected reports whether an instance was registered over a connection whose process is alive.
func (t *step) connected(in *naming.Instance) bool {
	return in.Client != nil && (t.env.ProcessAlive == nil || t.env.ProcessAlive(in.Client.Node))
}

// promoteStandby replaces instance i with its standby. It returns false if there is none, or if the
// process of its bridge is lost.
func (t *step) promoteStandby(i int) bool {
	listed := t.instances[i]
	addr := listed.Addr()
	next := t.standbys[addr]
	delete(t.standbys, addr)
	if next == nil || listed.Client.IsMirror() || !t.connected(next) {
		return false
	}
	in := *next.Base()
	in.Clock, in.Cluster, in.Healthy = &naming.BeatClock{}, addr.Cluster, next.Healthy
	in.Clock.RecordBeat(t.env.Now)
	t.setVersion(&in)
	visible := &in
	if t.model != naming.V1 {
		visible = t.overrideAt(addr).Apply(visible)
	}
	visible.Version, visible.HealthTime, visible.Late = in.Version, in.HealthTime, false
	t.emitChange(naming.InstanceRegistered, listed, visible)
	t.instances[i] = visible
	t.scheduleCheck(visible, in.Clock.TimeoutStart())
	return true
}

// deregister removes a client's registration, in 2.0 together with its twins. It is idempotent.
func (t *step) deregister(c naming.Deregister) {
	if c.Ephemeral && c.Client == "" && len(t.publications) > 0 {
		t.endOrphans(c.Addr, t.env.StepVersion())
	}
	for _, in := range slices.Clone(naming.AtHost(t.instances, c.IP, c.Port)) {
		if in.Ephemeral == c.Ephemeral && !in.Published() && (t.model != naming.V1 || in.Cluster == c.Cluster) {
			t.deregisterInstance(t.index(in), c)
		}
	}
}

// deregisterInstance removes instance i, unless c is older or comes from another client.
func (t *step) deregisterInstance(i int, c naming.Deregister) {
	in := t.instances[i]
	if !in.Ephemeral { // a standby at this address belongs to the ephemeral counterpart
		if in.Client.Matches(c.Client) && !t.stale(in) {
			t.remove(i)
			t.emit(naming.InstanceDeregistered, in)
		}
		return
	}
	if next := t.standbys[in.Addr()]; next != nil && !t.stale(next) && next.Client.ID == c.Client {
		delete(t.standbys, in.Addr())
	}
	if t.stale(in) || c.Client == "" && t.connected(in) {
		return
	}
	if in.Client.Matches(c.Client) {
		t.deregisterListed(i)
	}
}

// deregisterListed removes ephemeral instance i, or replaces it with a standby.
func (t *step) deregisterListed(i int) {
	in := t.instances[i]
	if !t.promoteStandby(i) {
		t.remove(i)
		t.emit(naming.InstanceDeregistered, in)
		return
	}
	if t.deregistered == nil {
		t.deregistered = map[naming.Addr]naming.Version{}
	}
	t.deregistered[in.Addr()] = t.env.Version
}

// remove deletes instance i. Its override is kept until the TTL ends.
func (t *step) remove(i int) {
	in := t.instances[i]
	t.instances = append(t.instances[:i], t.instances[i+1:]...)
	delete(t.deregistered, in.Addr())
	t.orphanOverride(in.Addr())
	if !in.Ephemeral {
		t.persist(naming.Record{Kind: naming.RecordInstance, Addr: in.Addr(), Delete: true})
	}
}

// beat records a heartbeat. A full heartbeat registers an unknown instance. For a light one the
// result is "unknown", which makes the client register again.
func (t *step) beat(c naming.Beat) {
	i := t.find(c.Addr, true)
	if i >= 0 && t.instances[i].Client.IsMirror() {
		if mirrored := t.instances[i]; !mirrored.Enabled && !t.overrides[mirrored.Addr()].Offline() {
			c.Instance = movedOffline(mirrored.Base())
		}
		i = -1 // the client must register locally
	}
	if i < 0 {
		i = t.findExact(c.Addr, false) // a persistent instance is known, but needs no heartbeats
	}
	if i < 0 && c.Instance != nil {
		i = t.find(c.Addr, false) // nor does one register its ip:port in another cluster
	}
	if i < 0 {
		if c.Instance == nil {
			return
		}
		if c.Instance.Ephemeral {
			c.Instance.Precedence = naming.ByHeartbeat
		}
		t.register(c.Instance)
		i = t.find(c.Instance.Addr(), c.Instance.Ephemeral)
		if t.Err != nil || i < 0 {
			return
		}
	}
	in := t.instances[i]
	t.Result.Known = true
	t.Result.Interval = naming.BeatInterval(in.Metadata)
	if !in.Ephemeral || in.Client != nil {
		return
	}
	at := t.env.Now.Add(-c.Ago)
	t.Overdue = in.Clock.Receive(at, t.env.Rules.BeatTimeout(in.Metadata))
	if !in.Healthy && c.Ago < t.env.Rules.BeatTimeout(in.Metadata) {
		t.toggleHealth(i)
		t.scheduleCheck(t.instances[i], in.Clock.TimeoutStart())
	} else if in.Late && in.Clock.LastBeat() == in.Clock.TimeoutStart() && c.Ago < t.lateAfter(in) {
		t.setLate(i, false)
	}
}

// movedOffline returns the registration of a 1.x client whose heartbeats have moved here while it was
// offline on a bridged server. Its SDK would register it as online, which it had no reason to do there.
func movedOffline(mirrored *naming.Instance) *naming.Instance {
	return &naming.Instance{
		ID: mirrored.ID, IP: mirrored.IP, Port: mirrored.Port, Cluster: mirrored.Cluster, Weight: mirrored.Weight, Metadata: mirrored.Metadata,
		Healthy: true, Ephemeral: true, EditedOffline: true,
	}
}

// Weight1X raises a tiny positive weight as 1.x does, so that the instance can still be selected.
func Weight1X(w float64) float64 {
	const minWeight = 0.01
	if w > 0 && w < minWeight {
		return minWeight
	}
	return w
}
