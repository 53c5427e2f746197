package namingtest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

var serviceBehaviors = []behavior{
	{name: "a created service is visible and never expires", run: func(s *suite) {
		s.do(naming.CreateService{Meta: naming.ServiceMeta{ProtectThreshold: 0.3, Metadata: md("owner", "me")}})
		v := s.view()
		if v == nil || v.Meta == nil {
			s.Fatal("the service is not visible")
		}
		s.want("metadata", []any{v.Meta.ProtectThreshold, v.Meta.Metadata}, []any{0.3, md("owner", "me")})
		s.want("services", slices.Collect(s.Services(s.key.Namespace)), []naming.Key{s.key})
		if s.Advance != nil {
			s.Advance(time.Hour)
			if s.view() == nil {
				s.Fatal("the service expired after an hour")
			}
		}
	}},
	{name: "a service is created once", run: func(s *suite) {
		s.do(naming.CreateService{})
		if s.Model == V1 {
			s.wantError(naming.CreateService{}, errdefs.KindInvalid, "specified service already exists, serviceName : DEFAULT_GROUP@@s")
		} else {
			s.wantError(naming.CreateService{}, errdefs.KindRejected, "specified service DEFAULT_GROUP@@s already exists!")
		}
	}},
	{name: "an unknown service cannot be updated", run: func(s *suite) {
		s.wantError(naming.UpdateService{}, errdefs.KindRejected, "service DEFAULT_GROUP@@s not found!")
		s.wantError(naming.UpdateCluster{Cluster: naming.ClusterMeta{Name: "DEFAULT"}}, errdefs.KindRejected,
			"service not found:DEFAULT_GROUP@@s")
		if s.view() != nil {
			s.Fatal("a rejected command created a service")
		}
	}},
	{name: "an update keeps the clusters", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		for _, name := range []string{"b", "a"} {
			s.do(naming.UpdateCluster{Cluster: naming.ClusterMeta{Name: name, CheckPort: 81}})
		}
		s.do(naming.UpdateCluster{Cluster: naming.ClusterMeta{Name: "a", CheckPort: 82}})
		s.do(naming.UpdateService{Meta: naming.ServiceMeta{ProtectThreshold: 1}})
		m := s.view().Meta
		s.want("clusters", fmt.Sprint(m.Clusters[0].Name, m.Clusters[0].CheckPort, m.Clusters[1].Name, len(m.Clusters)),
			fmt.Sprint("a", 82, "b", 2))
		s.want("threshold", m.ProtectThreshold, 1)
	}},
	{name: "an empty service is removed on request", run: func(s *suite) {
		s.do(naming.CreateService{})
		s.do(naming.RemoveService{})
		if v := s.view(); v != nil {
			s.Fatalf("the service is still visible: %+v", v)
		}
		s.want("services", len(slices.Collect(s.Services(s.key.Namespace))), 0)
		s.do(naming.CreateService{})
	}},
	{name: "a service with instances is not removed", model: V2, run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.wantError(naming.RemoveService{}, errdefs.KindRejected,
			"Service DEFAULT_GROUP@@s is not empty, can't be delete. Please unregister instance first")
	}},
	{name: "a service is removed with its instances", model: V1, run: func(s *suite) {
		s.do(naming.CreateService{Meta: naming.ServiceMeta{ProtectThreshold: 1}})
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Register{Instance: persistent("1.1.1.2")})
		s.do(naming.RemoveService{})
		s.want("the service exists", s.view() != nil, false)
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.count(1)
		s.want("has metadata", s.view().Meta != nil, false)
	}},
	{name: "removing an unknown service is rejected", model: V1, run: func(s *suite) {
		s.wantError(naming.RemoveService{}, errdefs.KindInvalid, "specified service not exist, serviceName : DEFAULT_GROUP@@s")
	}},
	{name: "removing an unknown service succeeds", model: V2, run: func(s *suite) {
		s.do(naming.RemoveService{})
	}},
	{name: "names that 1.x rejects", model: V1, run: func(s *suite) {
		in := ephemeral("1.1.1.1")
		in.Cluster = "a_b"
		s.wantError(naming.Register{Instance: in}, errdefs.KindInvalid,
			"cluster name can only have these characters: 0-9a-zA-Z-, current: a_b")
		s.key.Name = "ä"
		s.wantError(naming.Register{Instance: ephemeral("1.1.1.1")}, errdefs.KindInvalid,
			"dom name can only have these characters: 0-9a-zA-Z-._:, current: DEFAULT_GROUP@@ä")
	}},
	{name: "an empty service expires after a minute", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true})
		s.Advance(59 * time.Second)
		if s.view() == nil {
			s.Fatal("gone after 59 s")
		}
		s.Advance(2 * time.Second)
		if s.view() != nil {
			s.Fatal("not expired after 61 s")
		}
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.count(1)
	}},
	{name: "revisions are monotonic", run: func(s *suite) {
		last := uint64(0)
		for i := range 5 {
			in := ephemeral("1.1.1.1")
			in.Weight = float64(i + 1)
			s.do(naming.Register{Instance: in})
			next := s.view().Revision
			if next <= last {
				s.Fatalf("revision %v after %v", next, last)
			}
			last = next
		}
	}},
}

var concurrencyBehaviors = []behavior{
	{name: "concurrent registrations are all visible", run: func(s *suite) {
		const n = 200
		s.concurrently(n, func(i int) naming.Command {
			return naming.Register{Instance: ephemeral(fmt.Sprintf("10.0.%d.%d", i/100, i%100))}
		})
		s.count(n)
		s.concurrently(n, func(i int) naming.Command {
			return naming.Deregister{Addr: addr(fmt.Sprintf("10.0.%d.%d", i/100, i%100)), Ephemeral: true}
		})
		s.count(0)
	}},
	{name: "many services at the same time", run: func(s *suite) {
		var wg sync.WaitGroup
		keys := make([]naming.Key, 50)
		for i := range keys {
			keys[i] = s.key
			keys[i].Name = fmt.Sprintf("s%02d", i)
			for j := range 4 {
				wg.Go(func() {
					register := naming.Register{Instance: persistent(fmt.Sprint("10.0.0.", j))}
					if _, err := s.Do(context.Background(), keys[i], register); err != nil {
						s.Error(err)
					}
				})
			}
		}
		wg.Wait()
		s.want("services", slices.Collect(s.Services(s.key.Namespace)), keys)
		for _, key := range keys {
			s.key = key
			s.count(4)
		}
	}},
	{name: "read-your-writes with concurrent writers", run: func(s *suite) {
		var wg sync.WaitGroup
		for w := range 8 {
			wg.Go(func() {
				ip := fmt.Sprint("10.0.0.", w)
				for i := range 50 {
					in := ephemeral(ip)
					in.Weight = float64(i)
					_, err := s.Do(context.Background(), s.key, naming.Register{Instance: in})
					v := s.view()
					if err != nil || v == nil {
						s.Errorf("%v, view %v", err, v)
						return
					}
					if got := v.Find(addr(ip)); got == nil || got.Weight != float64(i) {
						s.Errorf("after weight %d: %+v", i, got)
						return
					}
				}
			})
		}
		wg.Wait()
	}},
}

// concurrently executes n commands in parallel.
func (s *suite) concurrently(n int, cmd func(int) naming.Command) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			if _, err := s.Do(context.Background(), s.key, cmd(i)); err != nil {
				s.Error(err)
			}
		})
	}
	wg.Wait()
}
