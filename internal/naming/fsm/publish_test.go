package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
)

// publishing returns the command of a connection whose process has the same name. Each instance is
// written ip or ip/protocol.
func publishing(connection string, version uint64, instances ...string) naming.Publish {
	var all []*naming.Instance
	for _, text := range instances {
		ip, protocol, _ := strings.Cut(text, "/")
		in := inst(ip, true)
		in.Metadata = naming.NewMetadata(naming.Pair{Key: "protocol", Value: protocol})
		all = append(all, in)
	}
	return naming.Publish{Publication: naming.NewPublication(&naming.Client{ID: connection, Node: connection}, naming.Version{Time: version}, all)}
}

func TestPublish(t *testing.T) {
	detached := func(c naming.Publish) naming.Command { return naming.Publish{Publication: c.Publication.Detach()} }
	addr := inst("1", true).Addr()
	type commands = []naming.Command
	for _, tt := range []struct {
		name     string
		commands commands // the process "lost" is not alive
		want     string   // connection:ip/protocol, with "-" if it is offline
	}{
		{"a replacement", commands{publishing("a", 1, "1", "2"), publishing("a", 2, "2", "3")}, "a:2/ a:3/"},
		{"a late request", commands{publishing("a", 2, "2"), publishing("a", 1, "1")}, "a:2/"},
		{"a late removal", commands{publishing("a", 2, "2"), publishing("a", 1)}, "a:2/"},
		{"two protocols on a port", commands{publishing("a", 1, "1/tri", "1/dubbo", "1/tri")}, "a:1/dubbo a:1/tri"},
		{"offline applies to both", commands{publishing("a", 1, "1/tri", "1/dubbo"), naming.Patch{Addr: addr, Enabled: new(false)}}, "a:1/dubbo- a:1/tri-"},
		{"and to the next connection", commands{publishing("a", 1, "1"), naming.Patch{Addr: addr, Enabled: new(false)}, publishing("a", 2), publishing("b", 3, "1")}, "b:1/-"},
		{"the later connection is listed", commands{publishing("b", 2, "1"), publishing("a", 1, "1", "2")}, "b:1/ a:2/"},
		{"and then the earlier one", commands{publishing("a", 1, "1"), publishing("b", 2, "1"), publishing("b", 3)}, "a:1/"},
		{"unless its node is lost", commands{publishing("lost", 1, "1", "2"), publishing("b", 2, "1"), publishing("b", 3)}, ""},
		{"or it is detached", commands{detached(publishing("a", 1, "1", "2")), publishing("b", 5, "1")}, "b:1/"},
		{"also afterwards", commands{publishing("b", 5, "1"), detached(publishing("a", 1, "1", "2"))}, "b:1/"},
		{"or is found to be lost later", commands{publishing("b", 5, "1"), publishing("lost", 1, "1", "2"), naming.Tick{}}, "b:1/"},
		{"a closing connection ends no later one", commands{publishing("a", 1, "1"), publishing("lost", 5, "1"), publishing("a", 2)}, "lost:1/"},
		{"HTTP does not end a connected client", commands{publishing("a", 1, "1"), naming.Deregister{Addr: addr, Ephemeral: true}}, "a:1/"},
		{"but one whose node is lost", commands{publishing("lost", 1, "1"), naming.Deregister{Addr: addr, Ephemeral: true}}, ""},
		{"a heartbeat client is hidden", commands{register("1"), publishing("a", 1, "1")}, "a:1/"},
		{"until the connection ends", commands{publishing("a", 1, "1"), register("1"), publishing("a", 2)}, ":1/"},
		{"a reconnect at the limit", commands{publishing("a", 1, "1", "2", "3"), publishing("b", 2, "1", "2", "3")}, "b:1/ b:2/ b:3/"},
	} {
		for _, model := range both {
			s, env := New(model, key), at(time.Second)
			env.Rules.MaxInstances, env.Version = 3, naming.Version{Time: 100}
			env.ProcessAlive = func(process string) bool { return process != "lost" }
			for _, cmd := range tt.commands {
				if e := s.Step(env, cmd); e.Err != nil {
					t.Fatalf("%s: %v", tt.name, e.Err)
				}
			}
			var got []string
			for _, in := range s.View().Instances {
				connection, offline := "", map[bool]string{false: "-"}[in.Enabled]
				if in.Client != nil {
					connection = in.Client.ID
				}
				protocol, _ := in.Metadata.Get("protocol")
				got = append(got, fmt.Sprintf("%s:%s/%s%s", connection, in.IP, protocol, offline))
			}
			if strings.Join(got, " ") != tt.want {
				t.Errorf("%s, in %v: listed %q, want %q", tt.name, model, got, tt.want)
			}
		}
	}
}

// An instance without a heartbeat since a failover turns late, and the next owner continues its
// timeout. A heartbeat ends that.
func TestLate(t *testing.T) {
	step := func(s *State, d time.Duration, cmd naming.Command) *naming.Instance {
		env := at(time.Hour + d)
		env.MarkLate = true
		s.Step(env, cmd)
		return s.Instances()[0]
	}
	for _, beats := range []bool{false, true} {
		first, second := New(naming.V2, key), New(naming.V2, key)
		first.Sync(naming.Instant(time.Hour), &naming.View{DataModel: naming.V2, Instances: []*naming.Instance{inst("1", true)}})
		if in := step(first, naming.DefaultBeatTimeout/2, naming.Tick{}); !in.Late || !in.Healthy {
			t.Fatalf("after half the timeout: %+v", in)
		}
		if beats {
			step(first, 8*time.Second, naming.Beat{Addr: inst("1", true).Addr()})
		}
		second.Sync(naming.Instant(time.Hour+14*time.Second), first.View())
		if in := step(second, 28*time.Second, naming.Tick{}); in.Healthy != beats {
			t.Errorf("with a heartbeat: %v; under the next owner: %+v", beats, in)
		}
	}
}

// The end of a connection replicates the one that takes over its addresses, and only once.
func TestRemovalReplicatesWhatRemains(t *testing.T) {
	s := New(naming.V2, key)
	s.Step(at(0), publishing("a", 1, "1", "2", "3"))
	s.Step(at(0), publishing("b", 5, "1", "2", "3"))
	events := s.Step(at(0), publishing("a", 2)).Events
	if len(events) != 2 || !events[0].Publication.Withdrawn() || events[1].Publication.Client.ID != "b" {
		t.Errorf("events %+v", events)
	}
}
