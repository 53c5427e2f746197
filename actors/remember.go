package actors

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protodelim"

	"nactor/actors/actorpb"
	"nactor/naming"
	"nactor/replica"
)

// A server that stands alone has no other node that could tell it after a restart what was registered
// before. Its clients register again within seconds, but until then queries would find nothing. So it
// writes its ephemeral instances down, and lists them again for one time-out.

// Remember writes down all ephemeral instances.
func (s *Services) Remember(to io.Writer) error { return s.remember(to, true) }

// RememberChanges writes what can follow what was written last: the ephemeral instances of the services that have changed
// since, also those that have ended. After an error only [Services.Remember] writes what is missing.
func (s *Services) RememberChanges(to io.Writer) error { return s.remember(to, false) }

func (s *Services) remember(to io.Writer, whole bool) error {
	now := s.cfg.Clock.Now()
	for p := range naming.Partitions {
		for key, all := range s.cfg.Views.TakeChanged(p, whole) {
			all = slices.DeleteFunc(all, func(r naming.Registration) bool { return !r.Ephemeral || whole && r.Health == naming.Expired })
			if len(all) == 0 {
				continue
			}
			m := &actorpb.Service{Key: actorpb.FromKey(key), Registrations: actorpb.FromRegistrations(all, now)}
			if _, err := protodelim.MarshalTo(to, m); err != nil {
				return fmt.Errorf("write down the instances of service %s: %w", key, err)
			}
		}
	}
	return nil
}

// Recall lists again what [Services.Remember] has written, and returns how many services that are. Nobody
// judges their silence before [Services.Resume].
func (s *Services) Recall(from protodelim.Reader) (int, error) {
	whole := protodelim.UnmarshalOptions{MaxSize: -1} // a service may be larger than the limit for strangers' messages
	for n := 0; ; n++ {
		m := &actorpb.Service{}
		if err := whole.UnmarshalFrom(from, m); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, fmt.Errorf("read the instances of service %d: %w", n+1, err)
		}
		key := m.Key.Naming()
		all := actorpb.ToRegistrations(m.Registrations, s.cfg.Clock.Now())
		for _, r := range all {
			s.time.Observe(r.Version.Time)
			if r.Instance == nil { // it has ended
				continue
			}
			if c := r.Instance.Client; c != nil { // its connection has ended with the process that had it
				r.Instance.Client = &naming.Client{ID: c.ID}
			}
		}
		s.cfg.Views.Merge(key, all, replica.FromOwner, s.time.Date)
	}
}
