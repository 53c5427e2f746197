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
		if t.Err = t.env.Rules.Admit(t.key, len(t.instances)); t.Err != nil {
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

// Several clients may register the same address. For example, an application switches client
// libraries and both processes briefly run, or it migrates from another registry that is bridged to
// this one. Only one registration is listed and replicated: a connection's wins over a heartbeat
// client's, which wins over a mirrored one. The owner keeps one registration of each other rank as
// a standby. Connections publish (publish.go), and their instances hide whatever is registered here.
// Their registrations by address come from a snapshot of 0.2.0.

// Client ranks. The highest-ranking registration of an address is listed.
const (
	rankMirror = iota
	rankHeartbeat
	rankConnection
)

func rank(c *naming.Client) int {
	switch {
	case c.IsMirror():
		return rankMirror
	case c == nil:
		return rankHeartbeat
	}
	return rankConnection
}

// isStandbyFor reports whether c's registration takes over when that of listed ends: c has a lower
// rank, or they are different connections.
func isStandbyFor(c, listed *naming.Client) bool {
	return rank(c) < rank(listed) || rank(c) == rank(listed) && rank(c) == rankConnection && c.ID != listed.ID
}

// arbitrate decides between a new registration and old, the one listed at its address (nil if
// none), and gives the new one its clock. It reports whether the new one became a standby.
func (t *step) arbitrate(old, in *naming.Instance) (standby bool) {
	switch {
	case old == nil || rank(in.Client) >= rank(old.Client):
	case in.Client.IsMirror(): // a bridge registers again if the instance is unhealthy locally but alive remotely
		standby = old.Client != nil || old.Healthy || !in.Healthy
	default:
		standby = t.connected(old)
	}
	if old != nil && (old.Client == nil) == (in.Client == nil) {
		in.Clock = old.Clock
	} else {
		in.Clock = &naming.BeatClock{}
	}
	in.Clock.RecordBeat(t.env.Now)
	if standby {
		t.addStandby(old.Addr(), in)
	} else if old != nil && isStandbyFor(old.Client, in.Client) {
		t.addStandby(in.Addr(), old)
	}
	return standby
}

// standbys are the unlisted registrations of an address, indexed by client rank.
type standbys [rankConnection + 1]*naming.Instance

// addStandby makes in a standby, replacing any of the same rank.
func (t *step) addStandby(addr naming.Addr, in *naming.Instance) {
	t.setStandby(addr, rank(in.Client), in)
}

func (t *step) setStandby(addr naming.Addr, rank int, in *naming.Instance) {
	w := t.standbys[addr]
	w[rank] = in
	if w == (standbys{}) {
		delete(t.standbys, addr)
		return
	}
	if t.standbys == nil {
		t.standbys = map[naming.Addr]standbys{}
	}
	t.standbys[addr] = w
}

// connected reports whether an instance was registered over a connection whose process is alive.
func (t *step) connected(in *naming.Instance) bool {
	return in.Client != nil && (t.env.ProcessAlive == nil || t.env.ProcessAlive(in.Client.Node))
}

// promoteStandby replaces instance i with its highest-ranking live standby. It returns false if
// there is none.
func (t *step) promoteStandby(i int) bool {
	listed := t.instances[i]
	addr := listed.Addr()
	for rank := rankConnection; rank >= rankMirror; rank-- {
		next := t.standbys[addr][rank]
		if next == nil {
			continue
		}
		t.setStandby(addr, rank, nil)
		if isStandbyFor(next.Client, listed.Client) && t.promote(i, addr, next) {
			return true
		}
	}
	return false
}

// promote replaces instance i with next, provided that next still sends heartbeats or its
// connection's process is alive.
func (t *step) promote(i int, addr naming.Addr, next *naming.Instance) bool {
	in := *next.Base()
	in.Clock, in.Cluster, in.Healthy = next.Clock, addr.Cluster, next.Client == nil || next.Healthy
	visible := &in
	if t.model != naming.V1 {
		visible = t.overrideAt(addr).Apply(visible)
	}
	alive := t.connected(next)
	if next.Client == nil {
		timeout := min(t.env.Rules.BeatTimeout(visible.Metadata), t.env.Rules.DeleteTimeout(visible.Metadata))
		alive = t.env.Now.Since(in.Clock.TimeoutStart()) < timeout
	}
	if !alive {
		return false
	}
	if next.Client != nil { // its process is alive
		in.Clock = &naming.BeatClock{}
		in.Clock.RecordBeat(t.env.Now)
	}
	t.setVersion(&in)
	visible.Version, visible.HealthTime, visible.Late = in.Version, in.HealthTime, false
	t.emitChange(naming.InstanceRegistered, t.instances[i], visible)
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
	if !in.Ephemeral { // standbys at this address belong to the ephemeral counterpart
		if in.Client.Matches(c.Client) && !t.stale(in) {
			t.remove(i)
			t.emit(naming.InstanceDeregistered, in)
		}
		return
	}
	for rank, next := range t.standbys[in.Addr()] {
		if next != nil && !t.stale(next) && (next.Client == nil) == (c.Client == "") && next.Client.Matches(c.Client) {
			t.setStandby(in.Addr(), rank, nil)
		}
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
	switch in := t.instances[i]; {
	case !t.promoteStandby(i):
		t.remove(i)
		t.emit(naming.InstanceDeregistered, in)
	case t.instances[i].Client.IsMirror():
		if t.deregistered == nil {
			t.deregistered = map[naming.Addr]naming.Version{}
		}
		t.deregistered[in.Addr()] = t.env.Version
	}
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
	if !in.Ephemeral {
		return
	}
	at := t.env.Now.Add(-c.Ago)
	if in.Client != nil {
		next := t.standbys[in.Addr()][rankHeartbeat]
		if next == nil && c.Instance != nil && c.Instance.Ephemeral {
			next = c.Instance
			next.Clock = &naming.BeatClock{}
			t.addStandby(in.Addr(), next)
		}
		if next != nil {
			next.Clock.RecordBeat(at)
		}
		return
	}
	t.Overdue = in.Clock.Receive(at, t.env.Rules.BeatTimeout(in.Metadata))
	if !in.Healthy && c.Ago < t.env.Rules.BeatTimeout(in.Metadata) {
		t.toggleHealth(i)
		t.scheduleCheck(t.instances[i], in.Clock.TimeoutStart())
	} else if in.Late && in.Clock.LastBeat() == in.Clock.TimeoutStart() && c.Ago < t.lateAfter(in) {
		t.setLate(i, false)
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
