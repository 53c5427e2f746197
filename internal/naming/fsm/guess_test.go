package fsm

import (
	"fmt"
	"testing"

	"nactor/internal/naming"
)

func TestGuessYieldsToTheApplication(t *testing.T) {
	type app struct { // a registration
		weight  float64
		version string
	}
	type stop struct{}
	addr := inst("1", true).Addr()
	var (
		copied = app{5, "1"}
		first  = app{1, "2"}
		next   = app{2, "3"}
		guess  = naming.Patch{Addr: addr, Weight: new(5.0), Metadata: new(md("v", "1")), Guesses: naming.GuessesOf([]string{"weight", "=1", "metadata.v", "=2"})}
		drain  = naming.Patch{Addr: addr, Enabled: new(false)}
	)
	for _, tt := range []struct {
		name       string
		steps      []any // after the guess and the first registration
		want       app
		overridden bool
	}{
		{"same values", []any{first, stop{}, first}, copied, true},
		{"another weight", []any{app{2, "2"}}, app{2, "1"}, true},
		{"another version", []any{app{1, "3"}}, app{5, "3"}, true},
		{"no version", []any{app{1, ""}}, app{5, ""}, true},
		{"next release", []any{stop{}, next}, next, false},
		{"there and back", []any{next, first}, first, false},
		{"to the guessed values and back", []any{copied, first}, first, false},
		{"drained for a release", []any{drain, next, naming.Reset{Addr: addr, OfflineOnly: true}}, next, false},
		{"a drain stays", []any{drain, next}, next, true},
		{"operator's weight", []any{naming.Patch{Addr: addr, Weight: new(5.0)}, next}, app{5, "3"}, true},
		{"operator's key", []any{naming.EditMetadata{Metadata: md("v", "1")}, next}, app{2, "1"}, true},
		{"operator's other key", []any{naming.EditMetadata{Metadata: md("k", "1")}, next}, next, true},
		{"operator's metadata", []any{naming.Patch{Addr: addr, Metadata: new(md("v", "1"))}, next}, app{2, "1"}, true},
		{"PUT before a late guess", []any{naming.Update{Addr: addr, Override: naming.Override{Weight: 7, Metadata: md("v", "7")}}, guess, next}, app{7, "7"}, true},
	} {
		for _, kind := range []string{"heartbeats", "connection", "persistent"} {
			t.Run(fmt.Sprint(tt.name, "/", kind), func(t *testing.T) {
				s := New(naming.V2, key)
				command := func(i int, step any) naming.Command {
					in, client := inst("1", kind != "persistent"), &naming.Client{ID: "c"}
					if i == 0 {
						in.Precedence, client.Node = naming.ByHeartbeat, naming.CopyProcess
					}
					var published []*naming.Instance
					cmd := naming.Command(naming.Deregister{Addr: addr, Ephemeral: in.Ephemeral})
					switch step := step.(type) {
					case naming.Command:
						return step
					case app:
						if in.Weight = step.weight; step.version != "" {
							in.Metadata = md("v", step.version)
						}
						cmd, published = naming.Register{Instance: in}, []*naming.Instance{in}
					}
					if kind == "connection" {
						return naming.Publish{Publication: naming.NewPublication(client, naming.Version{Time: uint64(i + 1)}, published)}
					}
					return cmd
				}
				var listed *naming.Instance // before the tick, which waits for the store
				for i, step := range append([]any{copied, guess, first}, tt.steps...) {
					if e := s.Step(at(0), command(i, step)); e.Err != nil {
						t.Fatal(e.Err)
					}
					if all := s.Instances(); len(all) > 0 {
						listed = all[0]
					}
					if due, ok := s.Deadline(); ok && due <= at(0).Now {
						s.Step(at(0), naming.Tick{})
					}
				}
				version, _ := listed.Metadata.Get("v")
				if got, o := (app{listed.Weight, version}), s.View().Overrides[addr]; got != tt.want || (o != nil) != tt.overridden {
					t.Errorf("got %+v with the override %+v, want %+v", got, o, tt.want)
				}
			})
		}
	}
}

// A bridge mirrors what the guess was made from, and that stays behind the application's registration.
func TestGuessOutlastsAMirroredInstance(t *testing.T) {
	own, mirrored := inst("1", true), inst("1", true)
	own.Weight, mirrored.Weight, mirrored.Client = 1, 5, naming.MirrorClient("here")
	s := New(naming.V2, key)
	for _, cmd := range []naming.Command{
		naming.Register{Instance: mirrored},
		naming.Publish{Publication: naming.NewPublication(&naming.Client{ID: "c"}, naming.Version{Time: 1}, []*naming.Instance{own})},
		naming.Update{Addr: own.Addr(), Ephemeral: true, Override: naming.Override{Weight: 5, Enabled: true, Guesses: naming.GuessesOf([]string{"weight", "=1"})}},
	} {
		if e := s.Step(at(0), cmd); e.Err != nil {
			t.Fatal(e.Err)
		}
	}
	if got := s.View().Registered(); len(got) != 1 || got[0].Client.IsMirror() || got[0].Weight != 5 {
		t.Errorf("got %+v, want the application's instance with the weight 5", got[0])
	}
}

// An application registers as offline, and Nacos listed it as online.
func TestGuessedOnlineState(t *testing.T) {
	addr := inst("1", true).Addr()
	version := uint64(0)
	publish := func(node string, enabled bool) naming.Command {
		in := inst("1", true)
		in.Enabled = enabled
		version++
		return naming.Publish{Publication: naming.NewPublication(&naming.Client{ID: "c", Node: node}, naming.Version{Time: version}, []*naming.Instance{in})}
	}
	guess := naming.Patch{Addr: addr, Enabled: new(true), Guesses: naming.GuessesOf([]string{"enabled", "=false"})}
	start := []naming.Command{publish(naming.CopyProcess, true), guess, publish("", false)}
	drain := naming.Patch{Addr: addr, Enabled: new(false)}
	for name, tt := range map[string]struct {
		then   []naming.Command
		online bool
	}{
		"same registration":            {[]naming.Command{publish("", false)}, true},
		"edited metadata":              {[]naming.Command{naming.Patch{Addr: addr, Metadata: new(md("v", "1"))}}, true},
		"online and offline by itself": {[]naming.Command{naming.EditMetadata{Metadata: md("k", "1")}, publish("", true), publish("", false)}, false},
		"a drain is no guess":          {[]naming.Command{drain, publish("", true)}, false},
	} {
		s := New(naming.V2, key)
		for _, cmd := range append(start[:3:3], tt.then...) {
			if e := s.Step(at(0), cmd); e.Err != nil {
				t.Fatal(e.Err)
			}
			s.Step(at(0), naming.Tick{})
		}
		if got := s.Instances()[0].Enabled; got != tt.online {
			t.Errorf("%s: online is %t, want %t", name, got, tt.online)
		}
	}
}
