// Package services has the rules by which a bridge makes a service the same in two registries: the one "here", which is
// ours, and the one "there". It is pure: what both sides list goes in, what has to be registered on each comes out.
//
// Two sentences are all of it:
//
//	There, the bridge registers whatever applications have registered here, also what is listed there already.
//	Here, it registers whatever is listed there, as a stand-in, which is listed only while no application is.
//
// So an application that moves, in whichever direction and order, always has somebody who registers it, and what nobody
// registers any more has left both sides a moment later. Copies have no mark: the records here say who made
// them, and stand-ins are never carried over. Persistent instances are another matter, see [Service.Records].
//
// A list that says nothing of an instance is not always to be believed: see [Patience].
//
// Imports: naming.
package services

import (
	"slices"
	"time"

	"nactor/internal/naming"
)

// Patience is for how long after a connection was made again a list says nothing by what it lacks: a server that has just started lists
// none of the instances whose clients are still on their way back. One that stood still takes its clients for dead at first: what vanishes or
// becomes unhealthy in that time stays for [Return].
const (
	Patience = 30 * time.Second
	Return   = 7 * time.Second // heartbeats come every five
	// Told is how late the other side at most lists a copy as unhealthy that is so. If it goes on listing the address as healthy, the application
	// lives there.
	Told = 4 * time.Second
)

// host tells instances of a service apart.
type host struct {
	ip   string
	port int
}

func hostOf(in *naming.Instance) host { return host{in.IP, in.Port} }

// Service is what a bridge knows of a service. The zero value knows nothing.
type Service struct {
	there map[host]*record
	// waits has the stand-ins that wait here for an application's end.
	waits map[host]*naming.Instance
	// copies are what the bridge last wanted to have registered there.
	copies map[host]*naming.Instance
	// silent has since when applications are unhealthy here and healthy there.
	silent map[host]naming.Instant

	records

	away  bool           // there is no connection to the other side
	since naming.Instant // of the connection
	until naming.Instant // when its lists are believed; 0: from the beginning, as nothing was listed before
	begun bool
	used  bool // applications have registered here
}

// record is an instance that the other side lists.
type record struct {
	*naming.Instance
	held bool             // it is not listed any more, or the connection was lost over which it was
	ends naming.Instant   // when it is given up; 0: with the patience
	ill  *naming.Instance // what is listed there in its place, and counts when it is given up; nil: nothing
	ours bool             // the bridge has registered it there, maybe nobody else
	made bool             // it is a persistent one with the mark of this bridge
}

// Connected notes that there is a connection to the other side since a time.
func (s *Service) Connected(since naming.Instant) {
	s.away, s.since, s.until = false, since, 0
	if len(s.there) > 0 {
		s.until = since.Add(Patience)
	}
}

// Disconnected notes that there is none.
func (s *Service) Disconnected() {
	s.away = true
	s.forget()
	for _, r := range s.there {
		r.held, r.ours, r.ends, r.ill = true, false, 0, nil
	}
}

// Moved notes that another node may own the service now: it does not know what waits.
func (s *Service) Moved() { s.waits = nil }

// Listed takes in all that the other side lists.
func (s *Service) Listed(now naming.Instant, list []*naming.Instance) {
	before := s.there
	s.heard = true
	s.there = make(map[host]*record, len(list))
	for _, in := range list {
		in, made := s.unmark(in)
		h := hostOf(in)
		if other := s.there[h]; other != nil && !says(other.Instance, s.copies[h]) {
			continue // it is listed twice there, and this is the bridge's
		}
		was, r := before[h], &record{Instance: in, made: made, ours: made}
		if was != nil {
			r.ours = made || was.ours && !was.made
			if was.Healthy && !in.Healthy && !was.ours && now < s.until {
				r = &record{Instance: was.Instance, held: true, ends: now.Add(Return), ill: in}
				if was.ill != nil {
					r.ends = was.ends
				}
			}
		}
		s.there[h] = r
	}
	for h, r := range before {
		switch {
		case s.there[h] != nil:
		case r.held:
			r.ill = nil
			s.there[h] = r
		case !r.ours && now < s.until:
			r.held, r.ends = true, now.Add(Return)
			s.there[h] = r
		}
	}
	s.shown(before)
}

// Plan is what has to be done about a service.
type Plan struct {
	Here  []naming.Command   // to be carried out here, in any order
	There []*naming.Instance // all that the bridge has to have registered there
	Again naming.Instant     // when to look again although nothing happens; 0: never
}

// Step compares both sides. view is the service as it is listed here, nil for nothing; by is the bridge as a client of this side.
func (s *Service) Step(now naming.Instant, view *naming.View, by *naming.Client) (p Plan) {
	if view == nil {
		view = &naming.View{}
	}
	s.adopt(view)
	p.There, s.used = Copies(view), len(Applications(view)) > 0
	s.copies = make(map[host]*naming.Instance, len(p.There))
	for _, in := range p.There {
		s.copies[hostOf(in)] = in
	}
	for h, r := range s.there {
		r.ours = r.ours || s.copies[h] != nil
		switch {
		case !r.held:
		case s.away && (s.copies[h] != nil || view.FindClient(h.ip, h.port, false) != nil): // only what left here would tell that it has ended
			delete(s.there, h)
		case s.away:
		default:
			ends := s.until
			if r.ends != 0 {
				ends = min(ends, r.ends)
			}
			if ends <= now && r.ill != nil {
				*r = record{Instance: r.ill}
			} else if ends <= now {
				delete(s.there, h)
			} else if p.Again == 0 || ends < p.Again {
				p.Again = ends
			}
		}
	}
	for h, r := range s.there {
		if s.copies[h] != nil {
			if s.lives(now, h, r, &p.Again) || !says(r.Instance, s.waits[h]) {
				s.wait(h, r.Instance)
				p.Here = append(p.Here, register(r.Instance, by))
			}
			continue
		}
		delete(s.waits, h)
		delete(s.silent, h)
		if in := view.FindClient(h.ip, h.port, true); in == nil || !in.Client.Same(by) || !says(r.Instance, in.Base()) {
			p.Here = append(p.Here, register(r.Instance, by))
		}
	}
	for h, in := range s.waits {
		if s.there[h] == nil {
			delete(s.waits, h)
			p.Here = append(p.Here, naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: by.ID})
		}
	}
	for _, in := range view.Instances {
		if in.Client.StandsIn() && s.there[hostOf(in)] == nil {
			p.Here = append(p.Here, naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: in.Client.ID})
		}
	}
	return p
}

// lives reports whether an application has fallen silent here and lives there: it has moved, and has not deregistered. The stand-in takes over when
// it is registered once more.
func (s *Service) lives(now naming.Instant, h host, r *record, again *naming.Instant) bool {
	if s.copies[h].Healthy || !r.Healthy || r.held {
		delete(s.silent, h)
		return false
	}
	since, is := s.silent[h]
	if !is {
		if s.silent == nil {
			s.silent = map[host]naming.Instant{}
		}
		since = now
		s.silent[h] = now
	}
	due := since.Add(Told)
	if due <= now {
		delete(s.silent, h)
		return true
	}
	if *again == 0 || due < *again {
		*again = due
	}
	return false
}

// adopt takes over the stand-ins of the node that had the bridge before.
func (s *Service) adopt(view *naming.View) {
	if s.begun {
		return
	}
	s.begun = true
	for _, in := range view.Instances {
		if !in.Client.StandsIn() {
			continue
		}
		s.until = s.since.Add(Patience)
		if h := hostOf(in); s.there[h] == nil {
			if s.there == nil {
				s.there = map[host]*record{}
			}
			s.there[h] = &record{Instance: in.Base(), held: true}
		}
	}
}

func (s *Service) wait(h host, in *naming.Instance) {
	if s.waits == nil {
		s.waits = map[host]*naming.Instance{}
	}
	s.waits[h] = in
}

// Idle reports whether nothing is known of the service any more.
func (s *Service) Idle() bool { return !s.used && len(s.there)+len(s.waits)+len(s.kept) == 0 }

// Applications returns what applications have registered here, which the bridge has to register there.
func Applications(view *naming.View) (out []*naming.Instance) {
	if view == nil {
		return nil
	}
	for _, in := range view.Instances {
		if !in.Client.StandsIn() {
			out = append(out, in)
		}
	}
	return out
}

// Copies returns the ephemeral ones of [Applications].
func Copies(view *naming.View) []*naming.Instance {
	return slices.DeleteFunc(Applications(view), func(in *naming.Instance) bool { return !in.Ephemeral })
}

func register(in *naming.Instance, by *naming.Client) naming.Command {
	own := *in           // the registry keeps what it is given
	own.Ephemeral = true // it is here as long as it is there
	own.Client, own.Clock, own.Registered, own.Version, own.Judged = by, nil, nil, naming.Version{}, 0
	return naming.Register{Instance: &own}
}

// says reports whether clients cannot tell two instances apart.
func says(a, b *naming.Instance) bool {
	return b != nil && a.Cluster == b.Cluster && a.Weight == b.Weight && a.Enabled == b.Enabled && a.Healthy == b.Healthy && a.Metadata.Equal(b.Metadata)
}
