package services

import (
	"time"

	"nactor/internal/naming"
)

// Copies and mirrored instances carry a state one way, away from the application's server. An
// operator's override on the other side hides that state, and nothing carries it back. So the
// offline state of ephemeral instances is merged separately, and written as an override.

// SettleTime is how long both sides must differ before that is no longer a list's lag.
const SettleTime = 2 * time.Second

// Offline merges the offline state of a service's ephemeral instances. The zero value knows no
// past, so an instance that is offline on one side goes offline on the other.
type Offline struct{ seen map[naming.Addr]observation }

// observation is what is known about an address.
type observation struct {
	offline  bool // both sides last agreed that it is offline
	mirrored bool // its application is registered on the remote only

	differs                     bool
	since                       naming.Instant
	localEnabled, remoteEnabled bool
}

// Fix is the write that resolves a [Mismatch].
type Fix int

// The fixes.
const (
	NoFix Fix = iota // only an operator can resolve it
	Pull             // copy the remote's offline state
	Push             // copy the local offline state
)

// Mismatch is an instance that has differed between the sides for [SettleTime].
type Mismatch struct {
	Local, Remote *naming.Instance
	Fix
}

// Compare compares a local service, which may be nil, with all of the remote's instances, including
// offline ones. settling reports that there are differences which are too recent to tell.
func (o *Offline) Compare(now naming.Instant, view *naming.View, all []*naming.Instance) (out []Mismatch, settling bool) {
	var registered []*naming.Instance
	if view != nil {
		registered = view.Registered()
	}
	locals, before := byAddr(registered), o.seen
	o.seen = map[naming.Addr]observation{}
	for addr, remotes := range byAddr(all) {
		seen := before[addr]
		if len(locals[addr]) == 0 { // its mirrored instance may be about to return
			o.seen[addr] = observation{offline: seen.offline, mirrored: seen.mirrored}
			continue
		}
		local, remote := closestPair(locals[addr], remotes)
		if !local.Ephemeral {
			continue
		}
		// A registration does not end an override, so neither does an application's move.
		if seen.mirrored != local.Client.IsMirror() || len(online(remotes)) < len(remotes) {
			seen.offline, seen.mirrored = false, local.Client.IsMirror()
		}
		if local.Enabled == remote.Enabled {
			seen.offline = !local.Enabled
		}
		if !seen.differs || seen.localEnabled != local.Enabled || seen.remoteEnabled != remote.Enabled {
			seen.since, seen.localEnabled, seen.remoteEnabled = now, local.Enabled, remote.Enabled
		}
		seen.differs = !sameSettings(local, remote)
		o.seen[addr] = seen
		if seen.differs && now.Since(seen.since) < SettleTime {
			settling = true
		} else if seen.differs {
			out = append(out, Mismatch{local, remote, seen.fix(local, remote)})
		}
	}
	return out, settling
}

// fix makes the side win that has changed. It writes no override for what a copy or a mirrored
// instance is about to carry, because that would outlast the application's next registration.
func (seen observation) fix(local, remote *naming.Instance) Fix {
	remoteWins, overridden := remote.Enabled == seen.offline, local.Registered != nil
	switch {
	case local.Enabled == remote.Enabled:
		return NoFix
	case remoteWins && (overridden || !local.Client.IsMirror()):
		return Pull
	case !remoteWins && overridden:
		return Push
	}
	return NoFix
}

func byAddr(list []*naming.Instance) map[naming.Addr][]*naming.Instance {
	out := make(map[naming.Addr][]*naming.Instance, len(list))
	for _, in := range list {
		out[in.Addr()] = append(out[in.Addr()], in)
	}
	return out
}

// online returns the enabled ones of an address's registrations, or all if there are none.
func online(list []*naming.Instance) (out []*naming.Instance) {
	for _, in := range list {
		if in.Enabled {
			out = append(out, in)
		}
	}
	if out == nil {
		return list
	}
	return out
}

// closestPair picks one registration of an address from each side, equal ones if there are any.
func closestPair(locals, remotes []*naming.Instance) (local, remote *naming.Instance) {
	locals, remotes = online(locals), online(remotes)
	for _, local := range locals {
		for _, remote := range remotes {
			if sameSettings(local, remote) {
				return local, remote
			}
		}
	}
	return locals[0], remotes[0]
}

// sameSettings reports whether two instances agree in all that an operator can change.
func sameSettings(a, b *naming.Instance) bool {
	return a.Enabled == b.Enabled && a.Weight == b.Weight && a.Metadata.Equal(b.Metadata)
}
