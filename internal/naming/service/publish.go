package service

import "nactor/internal/naming"

// register publishes an instance, in place of what its client published before. The clock starts anew.
func (t *step) register(in *naming.Instance) {
	if t.Err = t.admit(in.Cluster); t.Err != nil {
		return
	}
	var old *naming.Instance
	i := t.find(in.Addr(), in.Ephemeral)
	if i >= 0 {
		if old = t.instances[i]; t.late(old) {
			if old.Client.StandsIn() == in.Client.StandsIn() || t.left[in.Addr()].Compare(t.env.Version) > 0 {
				return
			}
			t.env.Version = naming.Version{} // between an application and a bridge it does not matter who came last
		}
	} else if t.Err = t.env.Rules.Admit(t.key, len(t.instances)); t.Err != nil {
		return
	}
	if t.structure == naming.V1 {
		in.Weight = weight1X(in.Weight)
		if old != nil && !in.Ephemeral {
			in.Healthy = old.Healthy // whoever checks it knows better
		}
	}
	t.stamp(in)
	if in.Ephemeral && t.shares(old, in) {
		return
	}
	delete(t.left, in.Addr())
	shown := in
	if t.structure != naming.V1 {
		shown = t.overlays[in.Addr()].Cover(in)
	}
	t.await(shown, t.env.Now)
	if old != nil && old.Same(shown) {
		if in.Ephemeral {
			t.instances[i] = shown
			t.renew(shown)
		}
		return
	}
	t.born = true
	switch {
	case old != nil && old.Cluster == in.Cluster:
		t.instances[i] = shown
	case old != nil:
		t.take(i)
		fallthrough
	default:
		t.insert(shown)
	}
	t.save(shown)
	t.tell(naming.InstanceRegistered, shown)
	if t.structure == naming.V1 {
		t.overwritten(in.Addr())
	} else {
		t.recall(in.Addr())
	}
}

// Several clients may publish the same address: an application changes its library, and both of its processes
// run for a moment, or it moves here from another registry, to which there is a bridge. The nodes share one
// record of it. That is the connection's while there is one, then that of the client that sends heartbeats, then
// the bridge's. One of each of the others waits at the owner.

// Clients by whose record of an address counts.
const (
	aBridge = iota
	heartbeats
	aConnection
)

func rank(c *naming.Client) int {
	switch {
	case c.StandsIn():
		return aBridge
	case c == nil:
		return heartbeats
	}
	return aConnection
}

// follows reports whether what c has registered is listed again when that of listed ends: it counts less, or both are connections.
func follows(c, listed *naming.Client) bool {
	return rank(c) < rank(listed) || rank(c) == rank(listed) && rank(c) == aConnection && c.ID != listed.ID
}

// shares gives a registration its clock. It reports whether the address is somebody else's, and in has to
// wait. old: what is listed there; nil: nothing.
func (t *step) shares(old, in *naming.Instance) (waits bool) {
	switch {
	case old == nil || rank(in.Client) >= rank(old.Client):
	case in.Client.StandsIn(): // a bridge says it once more when an application has fallen silent here and lives there
		waits = old.Client != nil || old.Healthy || !in.Healthy
	default:
		waits = t.connected(old)
	}
	if old != nil && (old.Client == nil) == (in.Client == nil) {
		in.Clock = old.Clock
	} else {
		in.Clock = &naming.BeatClock{}
	}
	in.Clock.Hear(t.env.Now)
	if waits {
		t.wait(old.Addr(), in)
	} else if old != nil && follows(old.Client, in.Client) {
		t.wait(in.Addr(), old)
	}
	return waits
}

// waiters are the instances that wait at an address, by the rank of their clients.
type waiters [aConnection + 1]*naming.Instance

// wait has an instance wait, in place of one that counts the same.
func (t *step) wait(addr naming.Addr, in *naming.Instance) { t.setWaiter(addr, rank(in.Client), in) }

func (t *step) setWaiter(addr naming.Addr, rank int, in *naming.Instance) {
	w := t.waiting[addr]
	if w[rank] = in; w == (waiters{}) {
		delete(t.waiting, addr)
		return
	}
	if t.waiting == nil {
		t.waiting = map[naming.Addr]waiters{}
	}
	t.waiting[addr] = w
}

// connected reports whether an instance is a connection's, and the process is here that holds it.
func (t *step) connected(in *naming.Instance) bool {
	return in.Client != nil && (t.env.Present == nil || t.env.Present(in.Client.Node))
}

// succeed lists an instance that waits for the end of another in the place of that.
func (t *step) succeed(i int) bool {
	listed := t.instances[i]
	addr := listed.Addr()
	for rank := aConnection; rank >= aBridge; rank-- {
		next := t.waiting[addr][rank]
		if next == nil {
			continue
		}
		t.setWaiter(addr, rank, nil)
		if follows(next.Client, listed.Client) && t.takeOver(i, addr, next) {
			return true
		}
	}
	return false
}

// takeOver lists next in the place of another instance, if its client still sends heartbeats, or its process is here.
func (t *step) takeOver(i int, addr naming.Addr, next *naming.Instance) bool {
	in := *next.Base()
	in.Clock, in.Cluster, in.Healthy = next.Clock, addr.Cluster, next.Client == nil || next.Healthy
	shown := &in
	if t.structure != naming.V1 {
		shown = t.overlays[addr].Cover(shown)
	}
	if next.Client != nil && !t.connected(next) ||
		next.Client == nil && t.env.Now.Since(in.Clock.Last()) >= min(naming.BeatTimeout(shown.Metadata), naming.DeleteTimeout(shown.Metadata)) {
		return false
	}
	if next.Client != nil { // its process is here
		in.Clock = &naming.BeatClock{}
		in.Clock.Hear(t.env.Now)
	}
	t.stamp(&in)
	shown.Version, shown.Judged = in.Version, in.Judged
	t.instances[i] = shown
	t.await(shown, in.Clock.Last())
	t.tell(naming.InstanceRegistered, shown)
	return true
}

// deregister withdraws what a client published; nothing there is fine.
func (t *step) deregister(c naming.Deregister) {
	i := t.find(c.Addr, c.Ephemeral)
	if i < 0 {
		return
	}
	in := t.instances[i]
	if !in.Ephemeral { // those that wait at its address wait for its ephemeral twin
		if in.Client.Is(c.Client) && !t.late(in) {
			t.take(i)
			t.tell(naming.InstanceDeregistered, in)
		}
		return
	}
	for rank, next := range t.waiting[in.Addr()] {
		if next != nil && !t.late(next) && (next.Client == nil) == (c.Client == "") && next.Client.Is(c.Client) {
			t.setWaiter(in.Addr(), rank, nil)
		}
	}
	if t.late(in) || c.Client == "" && t.connected(in) {
		return
	}
	switch {
	case !in.Client.Is(c.Client):
	case !t.succeed(i):
		t.take(i)
		t.tell(naming.InstanceDeregistered, in)
	case t.instances[i].Client.StandsIn():
		if t.left == nil {
			t.left = map[naming.Addr]naming.Version{}
		}
		t.left[in.Addr()] = t.env.Version
	}
}

// take takes an instance out; its overlay is remembered.
func (t *step) take(i int) {
	in := t.instances[i]
	t.instances = append(t.instances[:i], t.instances[i+1:]...)
	delete(t.left, in.Addr())
	t.gone(in.Addr())
	if !in.Ephemeral {
		t.write(naming.Record{Kind: naming.RecordInstance, Addr: in.Addr(), Delete: true})
	}
}

// beat credits a heartbeat. An unknown instance is registered when the client sent it along; else the
// answer is "not known", upon which clients register again.
func (t *step) beat(c naming.Beat) {
	i := t.find(c.Addr, true)
	if i >= 0 && t.instances[i].Client.StandsIn() {
		i = -1 // its client has to register here
	}
	if i < 0 && (t.structure == naming.V1 || c.Instance != nil && !c.Instance.Ephemeral) {
		i = t.find(c.Addr, false) // it is known, but lives without heartbeats
	}
	if i < 0 {
		if c.Instance == nil {
			return
		}
		t.register(c.Instance)
		if i = t.find(c.Instance.Addr(), c.Instance.Ephemeral); t.Err != nil || i < 0 {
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
		next := t.waiting[in.Addr()][heartbeats]
		if next == nil && c.Instance != nil && c.Instance.Ephemeral {
			next = c.Instance
			next.Clock = &naming.BeatClock{}
			t.wait(in.Addr(), next)
		}
		if next != nil {
			next.Clock.Hear(at)
		}
		return
	}
	in.Clock.Hear(at)
	if !in.Healthy && c.Ago < naming.BeatTimeout(in.Metadata) {
		t.flip(i)
		t.await(t.instances[i], in.Clock.Last())
	}
}

// setHealth changes a persistent instance's health; an unknown one is passed over.
func (t *step) setHealth(c naming.SetHealth) {
	unchecked := t.meta.Unchecked(c.Cluster)
	if !c.Probe && !unchecked {
		if t.structure == naming.V1 {
			t.Err = naming.Invalid("health check is still working, service: %s", t.key.Grouped())
		} else {
			t.Err = naming.Rejected("health check is still working, service: %s, cluster: %s", t.key.Grouped(), c.Cluster)
		}
		return
	}
	i := t.find(c.Addr, false)
	if i < 0 || t.instances[i].Cluster != c.Cluster {
		return
	}
	switch in := t.instances[i]; {
	case in.Healthy != c.Healthy:
		t.flip(i)
	case c.Probe || in.Judged == 0: // unchanged, unless the health came from a probe and was never stored
		return
	}
	if unchecked { // else it is found out anew by whoever checks next
		t.save(t.instances[i])
	}
}

// weight1X is what 1.x makes of a weight: one too small to be drawn is raised.
func weight1X(w float64) float64 {
	const least = 0.01
	if w > 0 && w < least {
		return least
	}
	return w
}
