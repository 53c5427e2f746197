// Package services holds the rules for syncing a service between the local cluster and the remote.
// It does no I/O: it takes the instance lists of both sides and returns what to register on each.
//
// There are two rules:
//   - On the remote, the bridge registers a copy of every instance that an application has
//     registered locally, even if the remote already lists it.
//   - Locally, it registers a mirrored instance for everything that the remote lists. A mirrored
//     instance is visible only while no application registers the same address.
//
// A migrating application therefore stays registered on both sides, in whichever direction and
// order it moves, and an instance that no application registers any more soon disappears from both.
// Copies need no marker to prevent loops: local registrations record who made them, and mirrored
// instances are never copied back. Persistent instances work differently; see [Service.Records].
//
// An instance's absence from a list cannot always be trusted; see [ReconnectGrace].
//
// Imports: naming.
package services

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"nactor/internal/naming"
)

// ReconnectGrace is how long after a reconnect an instance's absence from a list is ignored,
// because a server that has just restarted does not list the instances whose clients have yet to
// reconnect. Likewise, a server that recovers from a stall initially considers its clients dead, so
// an instance that disappears or turns unhealthy during this period is retained for HeartbeatGrace.
const (
	ReconnectGrace = 30 * time.Second
	HeartbeatGrace = 7 * time.Second // clients send a heartbeat every 5 s
	// HealthLag is the maximum delay before the remote lists an unhealthy copy as unhealthy. If it
	// still lists the address as healthy after that, the application is alive on the remote.
	HealthLag = 4 * time.Second
)

// host identifies an instance within a service.
type host struct {
	ip   string
	port int
}

func hostOf(in *naming.Instance) host { return host{in.IP, in.Port} }

// Service is the bridge's state for one service. The zero value is ready to use.
type Service struct {
	// Offline holds the instances that are offline on the remote. Its lists may omit them. They are
	// mirrored too, so that an operator can bring them online locally.
	Offline []*naming.Instance

	TakeOver   bool // selects the rules of takeover.go
	HandOver   bool // selects those of handover.go
	Batches    bool // mirrors all entries at an address, which needs NewVersion
	NewVersion func() naming.Version
	drained    map[host]drainedInstance

	remote map[host]*remoteInstance
	// standby holds the mirrored instances that are hidden behind an application's local
	// registration, and take over when it ends.
	standby map[host]*naming.Instance
	// copies holds the instances that the last plan registers on the remote.
	copies map[host]*naming.Instance
	// unhealthySince records when each instance was first seen unhealthy locally but healthy on the
	// remote.
	unhealthySince map[host]naming.Instant
	// agreed is filled only in a hand-over. It outlasts the listing, because lists omit offline instances.
	agreed map[host]agreedValues

	records

	disconnected bool
	connectedAt  naming.Instant
	graceEnd     naming.Instant // end of ReconnectGrace; 0 if nothing was listed before
	adopted      bool
	hasLocal     bool // applications have local registrations
}

// remoteInstance is an instance that the remote lists.
type remoteInstance struct {
	*naming.Instance
	retained  bool             // kept although no longer listed, or listed before a disconnect
	expires   naming.Instant   // when retention ends; 0 means at graceEnd
	unhealthy *naming.Instance // the unhealthy entry, if any, that replaces it on expiry
	copied    bool             // registered by the bridge, possibly by nobody else
	marked    bool             // persistent, with this bridge's mark

	batch []*naming.Instance // all entries at its address, with [Service.Batches]

	// Only in a takeover:
	mirrored bool // the last view had its mirrored instance
	moved    bool // its application has come here, so the remote's entry is outdated
	ended    bool // likewise: its mirrored instance has deregistered here, or stopped
}

// Connected records that the remote has been connected since the given time.
func (s *Service) Connected(since naming.Instant) {
	s.disconnected, s.connectedAt, s.graceEnd = false, since, 0
	if len(s.remote) > 0 {
		s.graceEnd = since.Add(ReconnectGrace)
	}
}

// Disconnected records that the connection is lost. All remote instances are retained.
func (s *Service) Disconnected() {
	s.disconnected = true
	s.reset()
	for _, r := range s.remote {
		r.retained, r.copied, r.expires, r.unhealthy = true, false, 0, nil
	}
}

// PlanFailed records that a local command has failed, which may have been one for a standby instance.
func (s *Service) PlanFailed() { s.standby = nil }

// OwnerChanged records that the service may have a new owner, which does not know the standby
// instances, and may lack mirrored ones.
func (s *Service) OwnerChanged() {
	s.standby = nil
	for _, r := range s.remote {
		r.mirrored, r.ended = false, false
	}
}

// Listed applies a full list of the remote's instances. Except in a hand-over, it returns those that have
// just left the list, and so may have gone offline.
func (s *Service) Listed(now naming.Instant, list []*naming.Instance) (unlisted []*naming.Instance) {
	before := s.remote
	s.listed = true
	s.remote = make(map[host]*remoteInstance, len(list))
	for _, in := range list {
		in, marked := s.unmark(in)
		h := hostOf(in)
		if other := s.remote[h]; other != nil && !sameInstance(other.Instance, s.copies[h]) {
			continue // listed twice: keep the entry that is not the bridge's copy
		}
		prev, r := before[h], &remoteInstance{Instance: in, marked: marked, copied: marked}
		if prev != nil {
			r.copied = marked || (prev.copied && !prev.marked)
			registeredAgain := prev.expires != 0
			r.mirrored, r.moved, r.ended = prev.mirrored, prev.moved, prev.ended && !registeredAgain
			if prev.Healthy && !in.Healthy && !prev.copied && now < s.graceEnd {
				r = &remoteInstance{Instance: prev.Instance, retained: true, expires: min(now.Add(HeartbeatGrace), s.graceEnd), unhealthy: in}
				if prev.unhealthy != nil {
					r.expires = prev.expires
				}
			}
		}
		s.remote[h] = r
	}
	if s.Batches {
		for h, batch := range batches(list) {
			s.remote[h].batch = batch
		}
	}
	for h, r := range before {
		if !s.HandOver && s.remote[h] == nil && !r.retained && !r.copied {
			unlisted = append(unlisted, r.Instance)
		}
		switch {
		case s.remote[h] != nil:
		case r.retained:
			r.unhealthy = nil
			s.remote[h] = r
		case !r.copied && now < s.graceEnd:
			r.retained, r.expires = true, min(now.Add(HeartbeatGrace), s.graceEnd)
			s.remote[h] = r
		case !r.copied && s.TakeOver:
			r.retained, r.expires = true, now.Add(MoveGrace)
			s.remote[h] = r
		}
	}
	s.dropConfirmed(before)
	return unlisted
}

// Omit forgets some of the remote's instances until the next list, so that they are not mirrored.
func (s *Service) Omit(omit func(*naming.Instance) bool) {
	maps.DeleteFunc(s.remote, func(_ host, r *remoteInstance) bool { return omit(r.Instance) })
	s.Offline = slices.DeleteFunc(slices.Clone(s.Offline), omit)
	maps.DeleteFunc(s.drained, func(_ host, d drainedInstance) bool { return omit(d.Instance) })
}

// Plan is what a service needs in order to be in sync.
type Plan struct {
	Local  []naming.Command   // to execute locally, in any order
	Remote []*naming.Instance // all copies that must be registered on the remote
	Ended  []*naming.Instance // to deregister on the remote, in a takeover
	Next   naming.Instant     // when to call Step again without an event; 0 for never
}

// Step compares both sides and returns a plan. view is the local service, or nil if there is none.
// mirror is the client under which the bridge registers mirrored instances.
func (s *Service) Step(now naming.Instant, view *naming.View, mirror *naming.Client) (p Plan) {
	if view == nil {
		view = &naming.View{}
	}
	whole := view
	view = withoutBatches(view)
	s.adopt(view)
	p.Remote, s.hasLocal = Copies(view), len(Applications(view)) > 0
	s.copies = make(map[host]*naming.Instance, len(p.Remote))
	for _, in := range p.Remote {
		s.copies[hostOf(in)] = in
	}
	for _, in := range s.Offline {
		r := s.remote[hostOf(in)]
		unlisted := r != nil && r.retained && !s.disconnected
		if s.TakeOver && unlisted { // it has not left, but gone offline
			delete(s.remote, hostOf(in))
		}
		if s.HandOver && r == nil {
			s.observe(in, view)
		}
	}
	for h, r := range s.remote {
		r.copied = r.copied || s.copies[h] != nil
		if s.TakeOver && r.noteMove(view, s.copies[h]) {
			p.Ended = append(p.Ended, r.Instance)
		}
		switch {
		case !r.retained:
		case s.disconnected && (s.copies[h] != nil || view.FindClient(h.ip, h.port, false) != nil):
			// It is registered locally too, so it must end with the local deregistration.
			delete(s.remote, h)
		case s.disconnected:
		default:
			expires := cmp.Or(r.expires, s.graceEnd)
			if expires <= now && r.unhealthy != nil {
				*r = remoteInstance{Instance: r.unhealthy}
			} else if expires <= now {
				delete(s.remote, h)
			} else if p.Next == 0 || expires < p.Next {
				p.Next = expires
			}
		}
	}
	ensureMirrored := func(want *naming.Instance) {
		if in := view.FindClient(want.IP, want.Port, true); in == nil || !in.Client.Same(mirror) || !sameInstance(want, in.Base()) {
			p.Local = append(p.Local, register(want, mirror))
		}
	}
	listed := func(h host) bool { return s.remote[h] != nil && !s.remote[h].outdated() }
	for h, r := range s.remote {
		if r.outdated() {
			continue
		}
		if s.HandOver {
			if patch, found := s.hiddenEdit(r, view); found {
				p.Local = append(p.Local, patch) // first, because a registration would push the outdated override
				continue
			}
		}
		if s.copies[h] != nil {
			if s.aliveOnRemote(now, h, r, &p.Next) || !sameInstance(r.Instance, s.standby[h]) {
				s.setStandby(h, r.Instance)
				p.Local = append(p.Local, register(r.Instance, mirror))
			}
			continue
		}
		delete(s.standby, h)
		delete(s.unhealthySince, h)
		ensureMirrored(r.Instance)
	}
	offline := map[host]bool{}
	for _, in := range s.offlineInstances(now, &p.Next) {
		h := hostOf(in)
		if s.remote[h] == nil && s.copies[h] == nil && !offline[h] && view.FindClient(h.ip, h.port, false) == nil {
			offline[h] = true
			ensureMirrored(in)
		}
	}
	for h, in := range s.standby {
		if !listed(h) {
			delete(s.standby, h)
			p.Local = append(p.Local, naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: mirror.ID})
		}
	}
	for _, in := range view.Instances {
		if in.Client.IsMirror() && !listed(hostOf(in)) && !offline[hostOf(in)] {
			p.Local = append(p.Local, naming.Unmirror(in))
		}
	}
	p.Local = slices.Concat(p.Local, s.mirrorBatches(whole, mirror), s.endCopiedDrains(view))
	return p
}

// aliveOnRemote reports whether an application has stopped its local heartbeats but is healthy on
// the remote, which means that it has migrated without deregistering. Registering the mirrored
// instance again then makes it replace the stale local registration.
func (s *Service) aliveOnRemote(now naming.Instant, h host, r *remoteInstance, next *naming.Instant) bool {
	if s.copies[h].Healthy || !r.Healthy || r.retained {
		delete(s.unhealthySince, h)
		return false
	}
	since, ok := s.unhealthySince[h]
	if !ok {
		if s.unhealthySince == nil {
			s.unhealthySince = map[host]naming.Instant{}
		}
		since = now
		s.unhealthySince[h] = now
	}
	due := since.Add(HealthLag)
	if due <= now {
		delete(s.unhealthySince, h)
		return true
	}
	if *next == 0 || due < *next {
		*next = due
	}
	return false
}

// adopt takes over the mirrored instances of the previous leader.
func (s *Service) adopt(view *naming.View) {
	if s.adopted {
		return
	}
	s.adopted = true
	for _, in := range view.Instances {
		if !in.Client.IsMirror() {
			continue
		}
		s.graceEnd = s.connectedAt.Add(ReconnectGrace)
		if h := hostOf(in); s.remote[h] == nil {
			if s.remote == nil {
				s.remote = map[host]*remoteInstance{}
			}
			s.remote[h] = &remoteInstance{Instance: in.Base(), retained: true}
		}
	}
}

func (s *Service) setStandby(h host, in *naming.Instance) {
	if s.standby == nil {
		s.standby = map[host]*naming.Instance{}
	}
	s.standby[h] = in
}

// Idle reports whether no state is left for the service.
func (s *Service) Idle() bool {
	return !s.hasLocal && len(s.remote)+len(s.drained)+len(s.standby)+len(s.requested) == 0
}

// Applications returns the instances that applications have registered locally. The bridge must
// register them on the remote.
func Applications(view *naming.View) (out []*naming.Instance) {
	if view == nil {
		return nil
	}
	for _, in := range view.Instances {
		if !in.Client.IsMirror() {
			out = append(out, in)
		}
	}
	return out
}

// Copies returns the ephemeral instances among [Applications].
func Copies(view *naming.View) []*naming.Instance {
	return slices.DeleteFunc(Applications(view), func(in *naming.Instance) bool { return !in.Ephemeral })
}

func register(in *naming.Instance, mirror *naming.Client) naming.Command {
	clone := *in           // the registry retains the pointer
	clone.Ephemeral = true // it lasts only while the remote lists it
	clone.Client, clone.Clock, clone.Registered, clone.Version, clone.HealthTime = mirror, nil, nil, naming.Version{}, 0
	return naming.Register{Instance: &clone}
}

// sameInstance reports whether two instances look the same to clients.
func sameInstance(a, b *naming.Instance) bool {
	return b != nil && a.Cluster == b.Cluster && a.Healthy == b.Healthy && a.SameAttributes(b)
}
