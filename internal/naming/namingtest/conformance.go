package namingtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Rig is an implementation under test.
type Rig struct {
	naming.Registry
	naming.Reader

	// Advance moves the implementation's clock forward and returns once the effects are visible.
	Advance func(time.Duration)
}

// Run runs the cases for the serving data model. start is called once per case and may return the same rig each
// time, because each case uses its own namespace.
func Run(t *testing.T, model Model, start func(t *testing.T) Rig) {
	for i, b := range behaviors() {
		if b.model != 0 && b.model != model {
			continue
		}
		t.Run(b.name, func(t *testing.T) {
			r := start(t)
			b.run(&suite{T: t, Rig: r, Model: model, key: naming.Key{Namespace: fmt.Sprintf("conformance-%d", i), Group: "DEFAULT_GROUP", Name: "s"}})
		})
	}
}

// behavior is one case of the suite.
type behavior struct {
	name  string
	model Model // 0 means both
	run   func(*suite)
}

func behaviors() []behavior {
	var all []behavior
	for _, group := range [][]behavior{instanceBehaviors, beatBehaviors, operatorBehaviors, serviceBehaviors, concurrencyBehaviors} {
		all = append(all, group...)
	}
	return all
}

// suite is the state of one running case, which uses one service.
type suite struct {
	*testing.T
	Rig
	Model Model
	key   naming.Key
}

// do executes a command that must succeed.
func (s *suite) do(cmd naming.Command) naming.Result {
	s.Helper()
	res, err := s.Do(context.Background(), s.key, cmd)
	if err != nil {
		s.Fatalf("%T: %v", cmd, err)
	}
	return res
}

// wantError executes a command that must fail, and checks that it changed nothing.
func (s *suite) wantError(cmd naming.Command, kind errdefs.Kind, message string) {
	s.Helper()
	before := s.view()
	_, err := s.Do(context.Background(), s.key, cmd)
	if err == nil || errdefs.KindOf(err) != kind || err.Error() != message {
		s.Fatalf("%T: error %v (kind %d), want %q (kind %d)", cmd, err, errdefs.KindOf(err), message, kind)
	}
	if after := s.view(); after != before && (before == nil || after == nil || after.Revision != before.Revision) {
		s.Fatalf("%T failed and changed the view", cmd)
	}
}

func (s *suite) view() *naming.View { return s.View(s.key) }

// only returns the one instance of the service.
func (s *suite) only() *naming.Instance {
	s.Helper()
	s.count(1)
	return s.view().Instances[0]
}

// count checks the number of instances.
func (s *suite) count(want int) {
	s.Helper()
	got := 0
	if v := s.view(); v != nil {
		got = len(v.Instances)
	}
	if got != want {
		s.Fatalf("%d instances, want %d", got, want)
	}
}

// wantList checks the result of a list query. An instance is written "ip", or "ip!" if unhealthy.
func (s *suite) wantList(healthyOnly bool, want ...string) {
	s.Helper()
	var got []string
	if v := s.view(); v != nil {
		sel := v.Select(nil, healthyOnly)
		for _, in := range sel.Instances {
			name := in.IP
			if !in.Healthy && !sel.Protected {
				name += "!"
			}
			got = append(got, name)
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Fatalf("a list query returns %v, want %v", got, want)
	}
}

func ephemeral(ip string) *naming.Instance {
	return &naming.Instance{IP: ip, Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
}

func persistent(ip string) *naming.Instance {
	in := ephemeral(ip)
	in.Ephemeral = false
	return in
}

func addr(ip string) naming.Addr { return ephemeral(ip).Addr() }

func md(kv ...string) naming.Metadata {
	m := map[string]string{}
	for i := 0; i < len(kv); i += 2 {
		m[kv[i]] = kv[i+1]
	}
	return naming.MetadataOf(m)
}

func (s *suite) want(what string, got, want any) {
	s.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Fatalf("%s: %v, want %v", what, got, want)
	}
}
