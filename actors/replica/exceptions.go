package replica

import "nactor/internal/naming"

// The three exceptions to last-writer-wins (ADR 8). During a network partition a client may register
// on one side and then send its heartbeats to the other, so that its later registration times out.
// None of them applies to a deregistration. current is the local registration, r the incoming one.

// stillBeating reports whether r has expired while the instance sends heartbeats to this node.
// It protects this: an instance whose heartbeats arrive is never removed.
func (m *merger) stillBeating(listed *naming.Instance, r naming.Registration) bool {
	if r.Health != naming.Expired || r.Deregistered() || listed == nil || listed.Client != nil || listed.Clock == nil {
		return false
	}
	lastBeat := listed.Clock.LastBeat()
	return lastBeat != 0 && m.now.Since(lastBeat) < m.views.DeleteTimeout(listed)
}

// unconfirmedTimeout reports whether r has timed out on a node that has not seen both sides.
// It protects this: a healthy instance turns unhealthy only by the decision of an owner that is in
// sync. r's values are taken, but as healthy. An expiry has none: a replica leaves it to the owner,
// and the owner accepts it, because stillBeating has found no heartbeat.
func unconfirmedTimeout(current, r naming.Registration, from Source) bool {
	return from != FromOwner && current.Health == naming.Healthy && timedOut(r)
}

// aliveElsewhere reports whether a new owner has timed out an instance that another node lists as
// healthy. It protects this: a healed partition does not spread the timeouts of the side that got no
// heartbeats.
func aliveElsewhere(current, r naming.Registration, from Source) bool {
	return from == AtNewOwner && r.Health == naming.Healthy && r.Instance.Client == nil && timedOut(current)
}

// timedOut reports whether an ephemeral instance has lost its health, or expired, since it was
// registered.
func timedOut(r naming.Registration) bool {
	return r.Ephemeral && r.Health >= naming.Unhealthy && r.HealthTime != r.Version.Time
}
