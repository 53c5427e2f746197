package mirror

import (
	"testing"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

func lists(name string, ips ...string) distro.Datums {
	d := distro.Datums{key(name): []distro.Instance{}}
	for _, ip := range ips {
		d[key(name)] = append(d[key(name)], distro.Instance{IP: ip, Port: 80, Healthy: true, Ephemeral: true, Cluster: "DEFAULT"})
	}
	return d
}

func persistent(name string, ips ...string) naming.Saved {
	s := naming.Saved{Key: key(name)}
	for _, ip := range ips {
		s.Instances = append(s.Instances, &naming.Instance{IP: ip, Port: 80, Healthy: true, Cluster: "DEFAULT"})
	}
	return s
}

func count(m *Mirror, name string) int {
	v := m.View(key(name))
	if v == nil {
		return 0
	}
	return len(v.Instances)
}

// A slow response must not overwrite data that arrived after the request was sent.
func TestStaleResponses(t *testing.T) {
	m := &Mirror{}
	check := func(when string, eph, per int) {
		t.Helper()
		if e, p := count(m, "eph"), count(m, "per"); e != eph || p != per {
			t.Errorf("%s: %d ephemeral and %d persistent instances, want %d and %d", when, e, p, eph, per)
		}
	}
	early := m.mark()
	if err := m.Put(lists("eph", "1.1.1.1", "1.1.1.2")); err != nil {
		t.Fatal(err)
	}
	if err := m.applyPersistent(m.mark(), persistent("per", "2.2.2.1"), true); err != nil {
		t.Fatal(err)
	}
	m.loadEphemeral(early, nil)
	m.applyPersistent(early, persistent("per"), false)
	check("stale full load", 2, 1)
	m.applyFetched(early, []naming.Key{key("eph")}, lists("eph", "1.1.1.3"))
	check("stale fetch of one list", 2, 1)
	m.loadEphemeral(m.mark(), nil)
	m.applyPersistent(m.mark(), persistent("per"), false)
	m.prune(m.mark())
	check("fresh full load", 0, 0)
	if len(m.services) != 0 || m.instances != 0 {
		t.Errorf("%d services and %d instances are left", len(m.services), m.instances)
	}
}

// An empty service was either created explicitly, and is kept, or has lost all its clients, and is
// dropped.
func TestEmptyServices(t *testing.T) {
	m := &Mirror{}
	m.Put(lists("gone", "1.1.1.1"))
	m.Put(lists("gone"))
	for _, name := range []string{"gone", "created"} {
		m.applyPersistent(m.mark(), naming.Saved{Key: key(name), Meta: &naming.ServiceMeta{Selector: naming.Selector{Type: "none"}}}, true)
	}
	if m.View(key("gone")) != nil {
		t.Error("a service whose clients have left is treated as explicitly created")
	}
	if m.View(key("created")) == nil {
		t.Error("a created service is missing")
	}
}

func TestMirrorIsBounded(t *testing.T) {
	m := &Mirror{instances: MaxInstances}
	if err := m.Put(lists("one more", "1.1.1.1")); err == nil || m.View(key("one more")) != nil {
		t.Errorf("one more instance: %v", err)
	}
}
