package services

import (
	"time"

	"nactor/internal/naming"
)

// The bridge copies an ephemeral instance in one direction: from the server where its application has
// registered to the other one. An operator may take it offline on either server, and a change to the
// copy would never reach the original. So the offline state is merged separately, in both directions,
// and written as an override.

// SettleTime is how long a difference between the sides must last to count. A shorter one may only
// mean that one side does not list a write yet.
const SettleTime = 2 * time.Second

// Offline merges the offline state of a service's ephemeral instances. It remembers the state on which
// both sides last agreed, and the side that has changed since wins. The zero value assumes that all
// were online, so an instance that is offline on one side goes offline on the other.
type Offline struct {
	// HandOver says that the remote has the overrides of the applications that move there.
	HandOver bool
	seen     map[naming.Addr]observation
}

// observation is what is known about an address.
type observation struct {
	offline  bool // both sides last agreed that it is offline
	mirrored bool // its application is registered on the remote only
	drained  bool // an override has taken it offline, and it has not been online on both sides since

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
// offline ones. settling reports that there are differences younger than [SettleTime].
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
			o.seen[addr] = observation{offline: seen.offline, mirrored: seen.mirrored, drained: seen.drained}
			continue
		}
		local, remote := closestPair(locals[addr], remotes)
		if !local.Ephemeral {
			continue
		}
		// A registration does not end an override, so neither does an application's move to a side that lacks it.
		override := view.Overrides[addr]
		if local.Client.IsMirror() && isCopiedDrain(override) { // it follows the remote, like the mirrored instance
			override = nil
		}
		moved := seen.mirrored != local.Client.IsMirror() && !(o.HandOver && local.Client.IsMirror())
		broughtOnline := override.SetsEnabled() && override.Enabled // which may be yet to be pushed
		if (moved || len(online(remotes)) < len(remotes)) && !broughtOnline {
			seen.offline = false
		}
		seen.mirrored = local.Client.IsMirror()
		if local.Enabled == remote.Enabled {
			seen.offline = !local.Enabled
		}
		bothOnline := local.Enabled && remote.Enabled
		seen.drained = override.Offline() || seen.drained && !bothOnline
		if !seen.differs || seen.localEnabled != local.Enabled || seen.remoteEnabled != remote.Enabled {
			seen.since, seen.localEnabled, seen.remoteEnabled = now, local.Enabled, remote.Enabled
		}
		seen.differs = !local.SameAttributes(remote)
		o.seen[addr] = seen
		if seen.differs && now.Since(seen.since) < SettleTime {
			settling = true
		} else if seen.differs {
			out = append(out, Mismatch{local, remote, seen.fix(local, remote, override.SetsEnabled())})
		}
	}
	return out, settling
}

// Resolved records that the fix of m was written, so that a change before the next comparison counts
// as a new one. A Push that takes an instance offline must be read back first: if it had no effect,
// the remote would seem to have brought the instance online.
func (o *Offline) Resolved(m Mismatch) {
	switch {
	case m.Fix == Pull:
		o.Agreed(m.Local.Addr(), !m.Remote.Enabled)
	case m.Fix == Push && m.Local.Enabled:
		o.Agreed(m.Local.Addr(), false)
	}
}

// Agreed records the state that both sides have now. Their lists get [SettleTime] to show it.
func (o *Offline) Agreed(addr naming.Addr, offline bool) {
	o.seen[addr] = observation{offline: offline, mirrored: o.seen[addr].mirrored, drained: offline}
}

// Mirrorable selects the remote's offline instances for [Service.Offline], after a Compare. It leaves
// out those that a local override from before they went offline would list as online. updates take
// such overrides offline, once their instances are no longer mirrored.
func (o *Offline) Mirrorable(view *naming.View, all []*naming.Instance) (offline []*naming.Instance, updates []naming.Update) {
	if view == nil {
		view = &naming.View{}
	}
	for _, in := range all {
		override := view.Overrides[in.Addr()]
		switch {
		case in.Enabled:
		case !override.SetsEnabled() || !override.Enabled || o.seen[in.Addr()].offline:
			offline = append(offline, in)
		case view.FindClient(in.IP, in.Port, true) == nil && view.FindClient(in.IP, in.Port, false) == nil:
			update := naming.Update{Addr: in.Addr(), Ephemeral: true, Override: *override}
			update.Override.Enabled = false
			updates = append(updates, update)
		}
	}
	return offline, updates
}

// fix returns the write that copies the state of the side that has changed. There is none if the
// ordinary sync of the instance will copy it, because an override would outlast the application's next
// registration.
func (seen observation) fix(local, remote *naming.Instance, overridden bool) Fix {
	remoteWins := remote.Enabled == seen.offline
	undrained := seen.drained && local.Enabled // the remote still has its override
	switch {
	case local.Enabled == remote.Enabled:
		return NoFix
	case remoteWins && (overridden || !local.Client.IsMirror()):
		return Pull
	case !remoteWins && (overridden || undrained):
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
			if local.SameAttributes(remote) {
				return local, remote
			}
		}
	}
	return locals[0], remotes[0]
}
