package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
)

func TestDrainOfHostCoversNewPorts(t *testing.T) {
	address := func(port int) naming.Addr { return naming.Addr{IP: "::1", Port: port, Cluster: "DEFAULT"} }
	register := func(ip string, port int) naming.Command {
		in := inst(ip, false)
		in.Port = port
		return naming.Register{Instance: in}
	}
	start := func(port int) naming.Command { return register("::1", port) }
	stop := func(port int) naming.Command { return naming.Deregister{Addr: address(port)} }
	undrain := func(port int) naming.Command { return naming.Reset{Addr: address(port), OfflineOnly: true} }
	enable := func(port int) naming.Command { return naming.Patch{Addr: address(port), Enabled: new(true)} }
	publish := func(port int) naming.Command {
		in := inst("::1", true)
		in.Port = port
		return naming.Publish{Publication: naming.NewPublication(&naming.Client{ID: "c", Node: "n"}, naming.Version{Time: 1}, []*naming.Instance{in})}
	}
	var (
		drainPort  = naming.Patch{Addr: address(80), Enabled: new(false), KeptUntil: time.Hour.Milliseconds()}
		drain      = naming.Patch{Addr: address(80), Enabled: new(false), KeptUntil: time.Hour.Milliseconds(), WholeHost: true}
		drainOther = naming.Patch{Addr: address(90), Enabled: new(false), KeptUntil: drain.KeptUntil, WholeHost: true}
		weigh      = naming.Patch{Addr: address(81), Weight: new(7.0)}
		replace    = naming.Update{Addr: address(81), Override: naming.Override{Weight: 1, Enabled: true}}
	)
	// A step is a command, a tick after some time, or a switch to a data model.
	for name, tt := range map[string]struct {
		steps  []any
		online string
	}{
		"a new port":                       {[]any{drain, stop(80), 59 * time.Minute, start(81)}, ""},
		"over a connection":                {[]any{drain, stop(80), publish(81)}, ""},
		"in another spelling":              {[]any{drain, stop(80), register("0:0:0:0:0:0:0:1", 81)}, ""},
		"another host":                     {[]any{drain, register("::2", 81)}, "81"},
		"the drain of a port":              {[]any{drainPort, start(81)}, "81"},
		"both drains":                      {[]any{drain, drainPort, start(81)}, ""},
		"a port that runs already":         {[]any{start(81), drain}, ""},
		"after the deadline":               {[]any{drain, stop(80), time.Hour, start(81)}, "81"},
		"it runs after the deadline":       {[]any{drain, time.Hour, start(81)}, "81"},
		"the old port is released":         {[]any{drain, stop(80), start(81), enable(81), start(80)}, "80 81"},
		"another one is still stopped":     {[]any{start(90), drain, drainOther, stop(80), stop(90), start(81), enable(81), start(90)}, "81"},
		"it outlasts the deadline":         {[]any{drain, stop(80), start(81), time.Hour, time.Hour}, ""},
		"an edit leaves it offline":        {[]any{drain, start(81), weigh}, ""},
		"an older override":                {[]any{replace, drain, start(81)}, ""},
		"an older override, and a renewal": {[]any{drain, stop(80), replace, drain, start(81)}, ""},
		"undrain":                          {[]any{drain, stop(80), start(81), undrain(80), undrain(81), start(82)}, "81 82"},
		"undrain of the old port":          {[]any{drain, start(81), undrain(80)}, "80"},
		"undrain of the new port":          {[]any{drain, start(81), undrain(81)}, "81"},
		"PATCH brings it online":           {[]any{drain, start(81), enable(81), time.Second}, "81"},
		"PUT brings it online":             {[]any{drain, start(81), replace, time.Second}, "81"},
		"a downgrade, and a switch":        {[]any{drain, stop(80), naming.V1, naming.V2, start(81)}, ""},
		"a start in 1.x mode is forever":   {[]any{drain, stop(80), naming.V1, start(81), naming.V2, time.Second}, "81"},
	} {
		t.Run(name, func(t *testing.T) {
			s := Service{State: *New(naming.V2, key)}
			var now time.Duration
			for _, step := range append([]any{start(80)}, tt.steps...) {
				if wait, ok := step.(time.Duration); ok {
					now, step = now+wait, naming.Tick{}
				}
				env := at(0)
				env.Now = env.Now.Add(now)
				env.NewVersion = func() naming.Version { return naming.Version{Time: uint64(now)} }
				if model, ok := step.(naming.DataModel); ok {
					s.Sync(env.Now, model, s.View())
				} else if e := s.Step(env, step.(naming.Command)); e.Err != nil {
					t.Fatal(e.Err)
				}
			}
			var online []string
			for _, in := range s.View().Select(nil, false).Instances {
				online = append(online, fmt.Sprint(in.Port))
			}
			if got := strings.Join(online, " "); got != tt.online {
				t.Errorf("got the ports %q online, want %q", got, tt.online)
			}
		})
	}
}

// A registration must not wait for the store, so a tick stores the override of a new port.
func TestNewPortGetsItsOverrideFromATick(t *testing.T) {
	s, old, moved := New(naming.V2, key), inst("1", true), inst("1", true)
	moved.Port = 81
	s.Step(at(0), naming.Register{Instance: old})
	s.Step(at(0), naming.Patch{Addr: old.Addr(), Enabled: new(false), KeptUntil: 1, WholeHost: true})
	s.Step(at(0), naming.Tick{})
	e := s.Step(at(0), naming.Register{Instance: moved})
	if due, _ := s.Deadline(); len(e.Records) > 0 || due != at(0).Now {
		t.Fatalf("got the records %+v and a tick at %d, want none and a tick at once", e.Records, due)
	}
	if due, _ := s.Checkpoint(at(0).Now, s.View()).Deadline(at(0)); due != at(0).Now {
		t.Errorf("a passivated grain is due at %d, want at once", due)
	}
	if e := s.Step(at(0), naming.Tick{}); len(e.Records) != 1 || e.Records[0].Addr != moved.Addr() || !e.Records[0].Override.Offline() {
		t.Errorf("got the records %+v, want an offline override of the new port", e.Records)
	}
}

func TestDrainIsNotKeptAfterADowngrade(t *testing.T) {
	s, in := New(naming.V2, key), inst("1", true)
	s.Step(at(0), naming.Register{Instance: in})
	s.Step(at(0), naming.Patch{Addr: in.Addr(), Enabled: new(false), KeptUntil: 1})
	for model, want := range map[naming.DataModel]int64{naming.V2: 1, naming.V1: 0} {
		if got := s.View().As(model).KeptUntil(in.Addr(), time.UnixMilli(0)); got != want {
			t.Errorf("v%d: kept until %d, want %d", model, got, want)
		}
	}
}

// 0.8.0 brings an address online without ending the drain of its host.
func TestOnlineOverrideOutranksTheDrainOfItsHost(t *testing.T) {
	hosts, online := naming.DrainedHosts{"1": true}, &naming.Override{Enabled: true}
	if hosts.Cover(naming.V2, inst("1", true).Addr(), online).Offline() {
		t.Error("the address is offline")
	}
}

func TestDrainOfHostHasATickAtItsDeadline(t *testing.T) {
	s, in := New(naming.V2, key), inst("1", false)
	env := at(0)
	env.NewVersion = func() naming.Version { return naming.Version{} }
	s.Step(env, naming.Register{Instance: in})
	s.Step(env, naming.Patch{Addr: in.Addr(), Enabled: new(false), KeptUntil: time.Hour.Milliseconds(), WholeHost: true})
	if _, due := s.Deadline(); !due {
		t.Error("the drain schedules no tick")
	}
	if due, _ := s.Checkpoint(env.Now, s.View()).Deadline(env); due != at(time.Hour).Now {
		t.Errorf("a passivated grain is due at %d, want in an hour", due)
	}
}
