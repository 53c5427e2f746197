package services

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/naming"
)

// In a takeover, running applications move from the remote to this cluster, and the remote is then
// switched off. So a mirrored instance must be complete, and last until its application has arrived.

// MoveGrace is how long an instance that the remote no longer lists stays mirrored in a takeover. The
// Java client registers again within 3 s of losing its connection.
const MoveGrace = 3 * time.Second

// DrainGrace replaces [MoveGrace] for an offline instance. Nacos keeps its override as long.
const DrainGrace = time.Minute

// drainedInstance is an instance that was last seen offline on the remote.
type drainedInstance struct {
	*naming.Instance
	expires naming.Instant // 0 while the remote has it
}

// FoundOffline records that instances have left the remote's list because they are offline.
func (s *Service) FoundOffline(instances []*naming.Instance) {
	for _, in := range instances {
		h := hostOf(in)
		if r := s.remote[h]; r != nil && !r.retained {
			continue // it is online again
		}
		delete(s.remote, h)
		if s.drained == nil {
			s.drained = map[host]drainedInstance{}
		}
		s.drained[h] = drainedInstance{Instance: in}
	}
}

// offlineInstances returns the offline instances to mirror, and moves next to when one of them expires.
func (s *Service) offlineInstances(now naming.Instant, next *naming.Instant) (out []*naming.Instance) {
	if !s.TakeOver {
		return s.Offline
	}
	drained := map[host]drainedInstance{}
	for h, d := range s.drained {
		if d.expires == 0 || s.disconnected {
			d.expires = now.Add(DrainGrace)
		}
		if s.remote[h] == nil && s.copies[h] == nil && now < d.expires {
			drained[h] = d
		}
	}
	for _, in := range slices.Backward(s.Offline) {
		drained[hostOf(in)] = drainedInstance{Instance: in}
	}
	s.drained = drained
	for _, d := range drained {
		out = append(out, d.Instance)
		if d.expires != 0 && (*next == 0 || d.expires < *next) {
			*next = d.expires
		}
	}
	return out
}

// noteMove sets r.moved and r.ended, and reports whether it has just ended. registered is the application's
// local registration, or nil.
func (r *remoteInstance) noteMove(view *naming.View, registered *naming.Instance) (ended bool) {
	in := view.FindClient(r.IP, r.Port, true)
	ended = r.mirrored && !r.outdated() && in == nil && view.FindClient(r.IP, r.Port, false) == nil
	// A connection's instance that was here before may be on its way to the remote.
	arrived := registered != nil && (r.mirrored || registered.Client == nil)
	r.mirrored, r.moved, r.ended = in != nil && in.Client.IsMirror(), r.moved || arrived, r.ended || ended
	return ended
}

func (r *remoteInstance) outdated() bool { return r.moved || r.ended }

// withoutBatches returns a view without the publications of [Service.mirrorBatches].
func withoutBatches(view *naming.View) *naming.View {
	if !slices.ContainsFunc(view.All(), isMirroredBatch) {
		return view
	}
	out := &naming.View{DataModel: view.DataModel, Overrides: view.Overrides}
	out.SetInstances(slices.DeleteFunc(slices.Clone(view.All()), isMirroredBatch))
	return out
}

func isMirroredBatch(in *naming.Instance) bool { return in.Published() && in.Client.IsMirror() }

// mirrorBatches mirrors several entries at one address, such as Dubbo's protocols on one port. Only
// a publication can hold those. It hides the ordinary mirrored instance.
func (s *Service) mirrorBatches(view *naming.View, mirror *naming.Client) (commands []naming.Command) {
	awaited := func(r *remoteInstance) bool {
		return r != nil && s.copies[hostOf(r.Instance)] == nil && !r.outdated() && (r.retained || len(r.batch) > 1)
	}
	for h, r := range s.remote {
		if !awaited(r) || r.retained {
			continue
		}
		client := &naming.Client{ID: fmt.Sprintf("%s_%s_%d", mirror.ID, h.ip, h.port), Node: mirror.Node}
		want := naming.NewPublication(client, s.NewVersion(), r.batch)
		if have := view.Publications.Find(client); have == nil || !slices.EqualFunc(have.Instances, want.Instances, sameInstance) {
			commands = append(commands, naming.Publish{Publication: want})
		}
	}
	for _, p := range view.Publications {
		if p.Client.IsMirror() && !awaited(s.remote[hostOf(p.Instances[0])]) {
			commands = append(commands, naming.Publish{Publication: p.Withdrawal()})
		}
	}
	return commands
}

// batches returns the distinct entries of a list at each address.
func batches(list []*naming.Instance) map[host][]*naming.Instance {
	out := map[host][]*naming.Instance{}
	for _, in := range list {
		h := hostOf(in)
		if !slices.ContainsFunc(out[h], func(other *naming.Instance) bool { return sameInstance(in, other) }) {
			out[h] = append(out[h], in)
		}
	}
	return out
}
