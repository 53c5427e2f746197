package namingtest

import (
	"slices"
	"time"

	"nactor/internal/naming"
)

var instanceBehaviors = []behavior{
	{name: "a registration is visible once acknowledged", run: func(s *suite) {
		before := s.Counts()
		in := ephemeral("1.1.1.1")
		in.Weight, in.Metadata = 2.5, md("zone", "a")
		s.do(naming.Register{Instance: in})
		got := s.only()
		s.want("address", got.Addr(), in.Addr())
		s.want("weight", got.Weight, 2.5)
		s.want("metadata", got.Metadata, in.Metadata)
		s.want("flags", []bool{got.Enabled, got.Healthy, got.Ephemeral}, []bool{true, true, true})
		s.want("services", slices.Collect(s.Services(s.key.Namespace)), []naming.Key{s.key})
		if !slices.Contains(s.Namespaces(), s.key.Namespace) {
			s.Errorf("namespaces %v lack %s", s.Namespaces(), s.key.Namespace)
		}
		s.want("services added", s.Counts().Services-before.Services, 1)
		s.want("instances added", s.Counts().Instances-before.Instances, 1)
	}},
	{name: "registering again replaces the values", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		in := ephemeral("1.1.1.1")
		in.Weight, in.Enabled, in.Metadata = 3, false, md("k", "v")
		s.do(naming.Register{Instance: in})
		got := s.only()
		s.want("weight, enabled, metadata", []any{got.Weight, got.Enabled, got.Metadata}, []any{3.0, false, in.Metadata})
	}},
	{name: "registering the same values again changes nothing", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		before := s.view()
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.want("revision", s.view().Revision, before.Revision)
	}},
	{name: "a deregistration is idempotent", run: func(s *suite) {
		gone := naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true}
		s.do(gone)
		if s.view() != nil {
			s.Fatal("deregistering an unknown instance created a service")
		}
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Register{Instance: ephemeral("2.2.2.2")})
		s.do(gone)
		s.do(gone)
		s.want("remaining instance", s.only().IP, "2.2.2.2")
	}},
	{name: "a deregistration with the wrong ephemeral flag does nothing", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: false})
		s.count(1)
	}},
	{name: "ephemeral and persistent are two instances", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Register{Instance: persistent("1.1.1.1")})
		s.count(2)
		s.do(naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true})
		s.want("ephemeral", s.only().Ephemeral, false)
	}},
	{name: "instances are sorted by address", run: func(s *suite) {
		for _, ip := range []string{"3.3.3.3", "1.1.1.1", "2.2.2.2"} {
			s.do(naming.Register{Instance: ephemeral(ip)})
		}
		s.wantList(false, "1.1.1.1", "2.2.2.2", "3.3.3.3")
	}},
	{name: "an ip:port in two clusters is two instances", model: V1, run: func(s *suite) {
		s.twoClusters()
		s.count(2)
		s.do(naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true})
		s.want("cluster", s.only().Cluster, "b")
	}},
	{name: "an ip:port is in the cluster it was last registered in", model: V2, run: func(s *suite) {
		s.twoClusters()
		s.want("cluster", s.only().Cluster, "b")
		s.do(naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true})
		s.count(0)
	}},
	{name: "a disabled instance is not listed", run: func(s *suite) {
		in := ephemeral("1.1.1.1")
		in.Enabled = false
		s.do(naming.Register{Instance: in})
		s.do(naming.Register{Instance: ephemeral("2.2.2.2")})
		s.count(2)
		s.wantList(false, "2.2.2.2")
	}},
	{name: "a list can be filtered by cluster", run: func(s *suite) {
		b := ephemeral("2.2.2.2")
		b.Cluster = "b"
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Register{Instance: b})
		for _, tt := range []struct {
			clusters []string
			want     int
		}{{nil, 2}, {[]string{"b"}, 1}, {[]string{"b", "DEFAULT"}, 2}, {[]string{"none"}, 0}} {
			if got := len(s.view().Select(tt.clusters, false).Instances); got != tt.want {
				s.Errorf("clusters %v: %d instances, want %d", tt.clusters, got, tt.want)
			}
		}
	}},
	{name: "services are independent", run: func(s *suite) {
		keys := []naming.Key{s.key, s.key, s.key, s.key}
		keys[1].Name, keys[2].Group, keys[3].Namespace = "t", "g", s.key.Namespace+"-other"
		for i, key := range keys {
			s.key = key
			s.do(naming.Register{Instance: ephemeral([]string{"1.1.1.1", "2.2.2.2", "3.3.3.3", "4.4.4.4"}[i])})
		}
		for i, key := range keys {
			s.key = key
			s.want("instance of "+key.String(), s.only().IP, []string{"1.1.1.1", "2.2.2.2", "3.3.3.3", "4.4.4.4"}[i])
		}
		s.want("services", slices.Collect(s.Services(keys[0].Namespace)), []naming.Key{keys[0], keys[1], keys[2]})
	}},
	{name: "a view never changes", run: func(s *suite) {
		s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
		s.do(naming.Update{Addr: addr("1.1.1.1"), Ephemeral: true, Override: naming.Override{Weight: 2, Enabled: true}})
		v := s.view()
		in, overrides := v.Instances[0], len(v.Overrides)
		s.do(naming.Update{Addr: addr("1.1.1.1"), Ephemeral: true, Override: naming.Override{Weight: 3, Enabled: true}})
		s.do(naming.Register{Instance: ephemeral("0.0.0.0")})
		s.do(naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true})
		if len(v.Instances) != 1 || v.Instances[0] != in || in.Weight != 2 || len(v.Overrides) != overrides {
			s.Fatal("a published view was modified")
		}
	}},
	{name: "a persistent instance never expires", run: func(s *suite) {
		s.do(naming.Register{Instance: persistent("1.1.1.1")})
		s.Advance(time.Hour)
		s.want("healthy", s.only().Healthy, true)
	}},
}

func (s *suite) twoClusters() {
	b := ephemeral("1.1.1.1")
	b.Cluster = "b"
	s.do(naming.Register{Instance: ephemeral("1.1.1.1")})
	s.do(naming.Register{Instance: b})
}
