package services

import "nactor/internal/naming"

// A persistent instance is one record there, whoever registers its address, and outlives the bridge. So the record itself says whether a
// bridge has made it, in its metadata: an application that registers there makes it anew, without the mark, and it is the application's from
// then on.

// records is what a bridge knows of them, besides what is listed.
type records struct {
	// Mark is the value of [naming.MetaBridge] in what this bridge has made there.
	Mark  string
	heard bool // there was a list since there is a connection
	// kept has what the bridge has said of records there, which lists do not show yet; nil: that it is gone.
	kept   map[host]*naming.Instance
	shared map[host]bool // applications have registered it on both sides
}

// forget notes that there is no connection.
func (r *records) forget() { r.heard, r.kept, r.shared = false, nil, nil }

// Marked returns an instance as the bridge registers it there.
func (s *Service) Marked(in *naming.Instance) *naming.Instance {
	out := *in
	out.Metadata = in.Metadata.Merge(naming.MetadataOf(map[string]string{naming.MetaBridge: s.Mark}))
	return &out
}

// Made reports whether this bridge has made a record with some metadata.
func Made(m naming.Metadata, mark string) bool {
	by, ok := m.Get(naming.MetaBridge)
	return ok && by == mark
}

// unmark returns an instance without the mark of this bridge, and whether it had that.
func (s *Service) unmark(in *naming.Instance) (*naming.Instance, bool) {
	if !Made(in.Metadata, s.Mark) {
		return in, false
	}
	out := *in
	out.Metadata = in.Metadata.Without(naming.Metadata{{Key: naming.MetaBridge}})
	return &out, true
}

// Record is what has to be done about a persistent instance there.
type Record struct {
	*naming.Instance
	Gone bool // no application registers it here any more
	// Shared: an application has registered it there, too, and has moved maybe. When it leaves there, the bridge has to register it at once.
	Shared bool
}

// Records returns what has to be done about records there. Each is returned once, until [Service.Failed].
func (s *Service) Records(view *naming.View) (out []Record) {
	if !s.heard {
		return nil
	}
	here := map[host]*naming.Instance{}
	for _, in := range Applications(view) {
		if in.Ephemeral {
			continue
		}
		h := hostOf(in)
		here[h] = in
		if r := s.there[h]; r != nil && !r.held && (!r.made || sameRecord(r.Instance, in)) {
			if !r.made && !s.shared[h] {
				s.share(h)
				out = append(out, Record{Instance: in, Shared: true})
			}
			continue
		}
		if said := s.kept[h]; said == nil || !sameRecord(said, in) {
			s.keep(h, in)
			out = append(out, Record{Instance: in})
		}
	}
	for h, r := range s.there {
		if said, is := s.kept[h]; r.made && !r.held && here[h] == nil && (!is || said != nil) {
			s.keep(h, nil)
			in := *r.Instance
			in.Ephemeral = false // not every server tells
			out = append(out, Record{Instance: &in, Gone: true})
		}
	}
	for h := range s.kept {
		if here[h] == nil && s.there[h] == nil {
			delete(s.kept, h)
		}
	}
	for h := range s.shared {
		if r := s.there[h]; here[h] == nil || r == nil || r.made {
			delete(s.shared, h)
		}
	}
	return out
}

func (s *Service) share(h host) {
	if s.shared == nil {
		s.shared = map[host]bool{}
	}
	s.shared[h] = true
}

func (s *Service) keep(h host, in *naming.Instance) {
	if s.kept == nil {
		s.kept = map[host]*naming.Instance{}
	}
	s.kept[h] = in
}

// Failed notes that something could not be done about records.
func (s *Service) Failed() { s.kept = nil }

// shown forgets what was said of records that lists show now as they have become, or not any more.
func (s *Service) shown(before map[host]*record) {
	for h := range s.kept {
		was, is := before[h], s.there[h]
		if (was == nil) != (is == nil) || was != nil && (is.held || was.made != is.made || !sameRecord(was.Instance, is.Instance)) {
			delete(s.kept, h)
		}
	}
}

// sameRecord leaves out the health, which each side checks itself.
func sameRecord(a, b *naming.Instance) bool {
	return a.Cluster == b.Cluster && a.Weight == b.Weight && a.Enabled == b.Enabled && a.Metadata.Equal(b.Metadata)
}
