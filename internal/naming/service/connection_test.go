package service

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

// An application changes its library: for a moment a client that sends heartbeats and a connection publish the
// same address. What the connection has published stays listed until it withdraws it, whatever the other
// one does, and the other way round.
func TestAddressOfTwoClients(t *testing.T) {
	connection := &naming.Client{ID: "c", Node: "here"}
	addr := inst("1.1.1.1", true).Addr()
	by := func(client *naming.Client, note string) naming.Command {
		in := inst("1.1.1.1", true)
		in.Client, in.Metadata = client, md("note", note)
		return naming.Register{Instance: in}
	}
	connects, registers := by(connection, "connection"), by(nil, "heartbeats")
	leaves := naming.Deregister{Addr: addr, Ephemeral: true}
	hangsUp := naming.Deregister{Addr: addr, Ephemeral: true, Client: connection.ID}
	beats := naming.Beat{Addr: addr}
	second := &naming.Client{ID: "d", Node: "here"}
	connectsToo, hangsUpToo := by(second, "second"), naming.Deregister{Addr: addr, Ephemeral: true, Client: second.ID}
	bridge := naming.StandIn("here")
	bridges, bridgeEnds, tick := by(bridge, "bridge"), naming.Deregister{Addr: addr, Ephemeral: true, Client: bridge.ID}, naming.Tick{}
	for _, tt := range []struct {
		name  string
		steps []naming.Command // 7 s apart
		want  string           // whose instance is listed; "": none
	}{
		{"it moves to 2.x", []naming.Command{registers, connects, leaves}, "connection"},
		{"it moves to 2.x, and registers once more", []naming.Command{registers, connects, registers, leaves}, "connection"},
		{"it moves back", []naming.Command{connects, registers, beats, hangsUp}, "heartbeats"},
		{"it moves back and has sent no heartbeat since long ago", []naming.Command{connects, registers, naming.Tick{}, naming.Tick{}, hangsUp}, ""},
		{"both stay", []naming.Command{registers, connects, beats}, "connection"},
		{"both leave", []naming.Command{registers, connects, leaves, hangsUp}, ""},
		{"both leave, the connection first", []naming.Command{registers, connects, hangsUp, leaves}, ""},
		{"of two connections the first ends", []naming.Command{connects, connectsToo, hangsUp}, "second"},
		{"of two connections the second ends", []naming.Command{connects, connectsToo, hangsUpToo}, "connection"},
		{"both connections end", []naming.Command{connects, connectsToo, hangsUp, hangsUpToo}, ""},
		{"both connections end, the second first", []naming.Command{connects, connectsToo, hangsUpToo, hangsUp}, ""},
		{"it moves here from another registry", []naming.Command{bridges, registers}, "heartbeats"},
		{"it has moved here", []naming.Command{bridges, registers, bridgeEnds}, "heartbeats"},
		{"it moves here with a connection", []naming.Command{bridges, connects, bridges}, "connection"},
		{"it moves to another registry", []naming.Command{registers, bridges, leaves}, "bridge"},
		{"it moves there with a connection", []naming.Command{connects, bridges, hangsUp}, "bridge"},
		{"it moves there, and nobody deregisters it here", []naming.Command{registers, bridges, tick, tick, tick, tick, tick}, "bridge"},
		{"it is deregistered here, and lives there", []naming.Command{bridges, leaves}, "bridge"},
		{"it moves there, is silent here, and the bridge says that it lives there", []naming.Command{registers, bridges, tick, tick, bridges}, "bridge"},
		{"it is registered three times, and leaves twice", []naming.Command{registers, connects, bridges, hangsUp, leaves}, "bridge"},
		{"it has left both", []naming.Command{registers, bridges, leaves, bridgeEnds}, ""},
		{"it has left the other one first", []naming.Command{registers, bridges, bridgeEnds, leaves}, ""},
	} {
		for _, rules := range both {
			s, got := New(rules, key), ""
			for i, cmd := range tt.steps {
				if c, ok := cmd.(naming.Register); ok { // the state owns what it gets
					in := *c.Instance
					cmd = naming.Register{Instance: &in}
				}
				env := at(time.Duration(i) * 7 * time.Second)
				env.Version = naming.Version{Time: uint64(i) + 1}
				if e := s.Step(env, cmd); e.Err != nil {
					t.Fatal(e.Err)
				}
			}
			for _, in := range s.Instances() {
				got, _ = in.Metadata.Get("note")
			}
			if got != tt.want || s.Len() > 1 {
				t.Errorf("%s, by the rules of %v: %q is listed, want %q", tt.name, rules, got, tt.want)
			}
		}
	}
}

// The process that holds the connection is gone, and what it published is still listed. A client that sends
// heartbeats for the same address is as good as alone there.
func TestAddressOfALostConnection(t *testing.T) {
	connected := inst("1.1.1.1", true)
	connected.Client = &naming.Client{ID: "c", Node: "gone"}
	addr := connected.Addr()
	for _, rules := range both {
		begin := func() (*State, func(time.Duration, naming.Command)) {
			s := New(rules, key)
			present := true
			do := func(d time.Duration, cmd naming.Command) {
				env := at(d)
				env.Present = func(string) bool { return present }
				if e := s.Step(env, cmd); e.Err != nil {
					t.Fatal(e.Err)
				}
			}
			own := *connected
			do(0, naming.Register{Instance: &own})
			do(0, naming.Register{Instance: inst("1.1.1.1", true)})
			present = false
			return s, do
		}
		s, do := begin()
		do(time.Second, naming.Deregister{Addr: addr, Ephemeral: true})
		if s.Len() != 0 {
			t.Errorf("by the rules of %v it stays listed when its client deregisters it", rules)
		}
		s, do = begin()
		s.waiting = nil // another owner took over
		for d := time.Second; d < 2*naming.ConnectionGrace; d += 5 * time.Second {
			do(d, naming.Beat{Addr: addr, Instance: inst("1.1.1.1", true)})
			if do(d+4*time.Second, naming.Tick{}); s.Len() != 1 {
				t.Errorf("by the rules of %v it is not listed after %v, although heartbeats come", rules, d+4*time.Second)
			}
		}
	}
}

// An instance of another registry is not registered here: its client is told so.
func TestHeartbeatForAnInstanceOfAnotherRegistry(t *testing.T) {
	for _, rules := range both {
		s := New(rules, key)
		in := inst("1.1.1.1", true)
		in.Client = naming.StandIn("here")
		s.Step(at(0), naming.Register{Instance: in})
		if e := s.Step(at(time.Second), naming.Beat{Addr: in.Addr()}); e.Result.Known {
			t.Errorf("by the rules of %v its heartbeats are known", rules)
		}
		if e := s.Step(at(time.Second), naming.Beat{Addr: in.Addr(), Instance: inst("1.1.1.1", true)}); !e.Result.Known || s.Instances()[0].Client != nil {
			t.Errorf("by the rules of %v a heartbeat does not register it: %+v", rules, s.Instances()[0])
		}
	}
}

// A registration counts although the bridge has registered the address again while it was on its way.
func TestRegistrationOvertakenByABridge(t *testing.T) {
	for _, rules := range both {
		s, drawn := New(rules, key), uint64(10)
		for i, client := range []*naming.Client{naming.StandIn("here"), nil} {
			in := inst("1.1.1.1", true)
			in.Client = client
			env := at(0)
			env.Version, env.Draw = naming.Version{Time: uint64(9 - i)}, func() naming.Version { drawn++; return naming.Version{Time: drawn} }
			s.Step(env, naming.Register{Instance: in})
		}
		if in := s.Instances()[0]; in.Client != nil || in.Version.Time <= 9 {
			t.Errorf("by the rules of %v %+v is listed, of version %v", rules, in.Client, in.Version)
		}
	}
}

// What the bridge says of an address counts although the application there has registered again meanwhile.
func TestBridgeOvertakenByARegistration(t *testing.T) {
	bridge, addr := naming.StandIn("here"), inst("1.1.1.1", true).Addr()
	register := func(by *naming.Client) naming.Command {
		in := inst("1.1.1.1", true)
		in.Client = by
		return naming.Register{Instance: in}
	}
	for _, rules := range both {
		s := New(rules, key)
		do := func(drawn uint64, cmd naming.Command) {
			env := at(0)
			env.Version = naming.Version{Time: drawn}
			s.Step(env, cmd)
		}
		do(2, register(nil))
		do(1, register(bridge))
		if do(3, naming.Deregister{Addr: addr, Ephemeral: true}); s.Len() != 1 || !s.Instances()[0].Client.StandsIn() {
			t.Errorf("by the rules of %v, it does not take over: listed is %+v", rules, s.Instances())
		}
		do(6, register(nil))
		do(5, naming.Deregister{Addr: addr, Ephemeral: true, Client: bridge.ID})
		if do(7, naming.Deregister{Addr: addr, Ephemeral: true}); s.Len() != 0 {
			t.Errorf("by the rules of %v, it takes over what it has withdrawn", rules)
		}
	}
}

// Who waited behind an instance that another node has ended does not wait for the next one there.
func TestWhoWaitsForWhatAnotherNodeHasEnded(t *testing.T) {
	s := New(naming.V2, key)
	for _, client := range []*naming.Client{nil, naming.StandIn("here")} {
		in := inst("1.1.1.1", true)
		in.Client = client
		s.Step(at(0), naming.Register{Instance: in})
	}
	s.Follow(0, &naming.View{Key: key, Structure: naming.V2})
	addr := inst("1.1.1.1", true).Addr()
	s.Step(at(time.Second), naming.Deregister{Addr: addr, Ephemeral: true, Client: naming.StandIn("here").ID})
	s.Step(at(time.Second), naming.Register{Instance: inst("1.1.1.1", true)})
	if s.Step(at(time.Second), naming.Deregister{Addr: addr, Ephemeral: true}); s.Len() != 0 {
		t.Errorf("listed is %+v", s.Instances()[0])
	}
}

// An operator has given an instance another time-out. It counts, too, when the instance takes over from a connection.
func TestTimeoutOfWhoWaits(t *testing.T) {
	s := New(naming.V2, key)
	connected := inst("1.1.1.1", true)
	connected.Client = &naming.Client{ID: "c", Node: "here"}
	addr := connected.Addr()
	s.Step(at(0), naming.Register{Instance: connected})
	s.Step(at(0), naming.Update{Addr: addr, Ephemeral: true, Overlay: naming.Overlay{Weight: 1, Enabled: true, Metadata: md(naming.MetaBeatTimeout, "60000", naming.MetaDeleteTimeout, "90000")}})
	s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
	if s.Step(at(40*time.Second), naming.Deregister{Addr: addr, Ephemeral: true, Client: "c"}); s.Len() != 1 {
		t.Error("it is gone 40 s after its last heartbeat; it may be silent for 60 s")
	}
}

// A registration may arrive once more after the application has deregistered, when a bridge has taken its place.
func TestRegistrationRepeatedAfterItsEnd(t *testing.T) {
	for _, rules := range both {
		s, bridge := New(rules, key), inst("1.1.1.1", true)
		bridge.Client = naming.StandIn("here")
		for _, step := range []struct {
			version uint64
			naming.Command
		}{
			{1, naming.Register{Instance: inst("1.1.1.1", true)}},
			{2, naming.Register{Instance: bridge}},
			{3, naming.Deregister{Addr: bridge.Addr(), Ephemeral: true}},
			{1, naming.Register{Instance: inst("1.1.1.1", true)}},
		} {
			env := at(0)
			env.Version = naming.Version{Time: step.version}
			s.Step(env, step.Command)
		}
		if s.Len() != 1 || !s.Instances()[0].Client.StandsIn() {
			t.Errorf("by the rules of %v listed is %+v", rules, s.Instances())
		}
	}
}

// A registration that waits for an ephemeral instance does not replace the persistent one beside it.
func TestPersistentTwinIsDeregistered(t *testing.T) {
	s := New(naming.V2, key)
	mirrored := inst("1.1.1.1", true)
	mirrored.Client = naming.StandIn("here")
	for _, in := range []*naming.Instance{inst("1.1.1.1", false), inst("1.1.1.1", true), mirrored} {
		s.Step(at(0), naming.Register{Instance: in})
	}
	e := s.Step(at(0), naming.Deregister{Addr: mirrored.Addr()})
	if len(e.Records) != 1 || !e.Records[0].Delete || s.Len() != 1 {
		t.Errorf("records %+v, instances %v", e.Records, s.Instances())
	}
	if s.Step(at(0), naming.Deregister{Addr: mirrored.Addr(), Ephemeral: true}); s.Len() != 1 || !s.Instances()[0].Client.StandsIn() {
		t.Errorf("the mirrored instance does not take over: %v", s.Instances())
	}
}
