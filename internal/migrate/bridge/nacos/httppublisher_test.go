package nacos

import (
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// A copy on Nacos 1.x tracks the instance's local health, although registering again cannot change
// a record's health.
func TestCopyHealth(t *testing.T) {
	tier.CI(t) // waits for real heartbeats
	t.Parallel()
	remote := nacostest.Start(t, "1.4.2")
	s, err := New(Options{URL: remote.Addr})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	s.API = s.SyncAPI("1.4.2")
	b := newHTTPPublisher(t.Context(), s)
	t.Cleanup(b.Wait)
	for _, healthy := range []bool{true, false, true} {
		b.Publish(naming.Key{Namespace: "public", Group: "g", Name: "s"},
			[]*naming.Instance{{IP: "127.0.1.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: healthy, Enabled: true, Ephemeral: true}})
		want := "127.0.1.1:80"
		if !healthy {
			want += "-"
		}
		proctest.Eventually(t, time.Minute, "the list to be "+want, func() bool {
			return remote.Listed(nacostest.Service{Namespace: "public", Group: "g", Name: "s"}) == want
		})
	}
}

// An application owns the record of an address on Nacos 1.x, and the same address is registered
// locally.
func TestApplicationOwnedRecord(t *testing.T) {
	tier.CI(t) // records age in real time
	t.Parallel()
	for _, c := range []struct {
		name     string
		healthy  bool    // locally
		weight   float64 // locally; 1 on the remote
		age      time.Duration
		replaced bool
		offline  bool // on the remote
	}{
		{"killed locally, alive on the remote", false, 1, 0, false, false},
		{"killed locally after a long time", false, 2, time.Hour, false, false},
		{"migrating", true, 2, 0, false, false},
		{"registered on both sides", true, 1, time.Hour, false, false},
		{"killed on the remote, changed locally", true, 2, time.Hour, true, false},
		{"taken offline in the remote's console", true, 1, time.Hour, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			remote := nacostest.Start(t, "1.4.2")
			s, err := New(Options{URL: remote.Addr})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			s.API = s.SyncAPI("1.4.2")
			service := nacostest.Service{Namespace: "public", Group: "g", Name: "s"}
			record := nacostest.Instance{IP: "127.0.1.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: true, Ephemeral: true}
			record.Enabled = !c.offline
			remote.Register("app", service, record)
			proctest.Eventually(t, time.Minute, "the application to be in the catalog", func() bool {
				at := &naming.Instance{IP: record.IP, Port: 80, Cluster: "DEFAULT"}
				found, _, _ := s.lookupRecord(t.Context(), naming.Key(service), at)
				return found != nil
			})

			in := &naming.Instance{IP: "127.0.1.1", Port: 80, Cluster: "DEFAULT", Weight: c.weight, Healthy: c.healthy, Enabled: true, Ephemeral: true}
			replaced, err := s.syncCopy(t.Context(), copyTask{instanceCopy: instanceCopy{in: in, since: time.Now().Add(-c.age)}, key: naming.Key{Namespace: "public", Group: "g", Name: "s"}})
			if err != nil || replaced != c.replaced {
				t.Errorf("the record was replaced: %v, want %v (%v)", replaced, c.replaced, err)
			}
		})
	}
}
