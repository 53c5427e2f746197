package nacos

import (
	"testing"
	"time"

	"nactor/internal/migrate/bridge/nacos/nacostest"
	"nactor/internal/naming"
	"nactor/test/proctest"
)

// A server of 1.x shows the health that an instance has here, although no registration changes that of a record.
func TestHealthOfACopy(t *testing.T) {
	t.Parallel()
	there := nacostest.Start(t, "1.4.2")
	s, err := New(Options{URL: there.Addr})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	b := newBeating(t.Context(), s)
	t.Cleanup(b.Wait)
	for _, healthy := range []bool{true, false, true} {
		b.Publish(naming.Key{Namespace: "public", Group: "g", Name: "s"},
			[]*naming.Instance{{IP: "127.0.1.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: healthy, Enabled: true, Ephemeral: true}})
		want := "127.0.1.1:80"
		if !healthy {
			want += "-"
		}
		proctest.Eventually(t, time.Minute, "the list to be "+want, func() bool {
			return there.Listed(nacostest.Service{Namespace: "public", Group: "g", Name: "s"}) == want
		})
	}
}

// An application has made the record of an address at a server of 1.x, and the same address is registered here.
func TestRecordOfAnApplication(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		healthy  bool    // here
		weight   float64 // here; there it is 1
		age      time.Duration
		replaced bool
	}{
		{"it was killed here and lives there", false, 1, 0, false},
		{"it was killed here after a long time", false, 2, time.Hour, false},
		{"it is moving", true, 2, 0, false},
		{"it registers on both sides", true, 1, time.Hour, false},
		{"it was killed there and has changed here", true, 2, time.Hour, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			there := nacostest.Start(t, "1.4.2")
			s, err := New(Options{URL: there.Addr})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			service := nacostest.Service{Namespace: "public", Group: "g", Name: "s"}
			there.Register("app", service, nacostest.Instance{IP: "127.0.1.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true, Ephemeral: true})
			proctest.Eventually(t, time.Minute, "the application to be listed", func() bool { return there.Listed(service) != "" })

			in := &naming.Instance{IP: "127.0.1.1", Port: 80, Cluster: "DEFAULT", Weight: c.weight, Healthy: c.healthy, Enabled: true, Ephemeral: true}
			replaced, err := s.keep(t.Context(), work{copied: copied{in: in, since: time.Now().Add(-c.age)}, key: naming.Key{Namespace: "public", Group: "g", Name: "s"}})
			if err != nil || replaced != c.replaced {
				t.Errorf("the record was replaced: %v, want %v (%v)", replaced, c.replaced, err)
			}
		})
	}
}
