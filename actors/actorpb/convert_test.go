package actorpb

import (
	"iter"
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/randtest"
)

// roundTrip marshals and unmarshals a message.
func roundTrip[M proto.Message](t rapid.TB, m, into M) M {
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	if err := proto.Unmarshal(b, into); err != nil {
		t.Fatal(err)
	}
	return into
}

func TestCommandsRoundTrip(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "s"}
	randtest.Check(t, func(t *rapid.T) {
		cmd := namingtest.Commands(namingtest.Addrs()).Draw(t, "command")
		version := naming.Version{Time: 5, Node: 6}
		pb, ok := FromCommand(7, key, cmd, version)
		if _, tick := cmd.(naming.Tick); !ok {
			if !tick {
				t.Fatalf("%T cannot be encoded", cmd)
			}
			return
		}
		got := roundTrip(t, pb, &Command{})
		if got.Id != 7 || got.Key.Naming() != key || got.NamingVersion() != version {
			t.Fatalf("%v", got)
		}
		if !reflect.DeepEqual(normalize(got.Naming()), normalize(cmd)) {
			t.Fatalf("got %#v, want %#v", got.Naming(), cmd)
		}
	})
}

// The generated commands leave out this field, because its meaning depends on the data model.
func TestPatchedHealthRoundTrip(t *testing.T) {
	unhealthy := false
	pb, _ := FromCommand(7, naming.Key{Name: "s"}, naming.Patch{Healthy: &unhealthy}, naming.Version{})
	if c, ok := roundTrip(t, pb, &Command{}).Naming().(naming.Patch); !ok || c.Healthy == nil || *c.Healthy || c.Enabled != nil {
		t.Errorf("%+v", c)
	}
}

func TestDataModelCommandsRoundTrip(t *testing.T) {
	for _, cmd := range []naming.Command{
		naming.Inspect{DataModel: naming.V1},
		naming.InDataModel{DataModel: naming.V2, Command: naming.RemoveService{}},
		naming.InDataModel{DataModel: naming.V1, Command: naming.Deregister{Addr: naming.Addr{IP: "1", Port: 2, Cluster: "c"}, Ephemeral: true}},
	} {
		pb, _ := FromCommand(7, naming.Key{Name: "s"}, cmd, naming.Version{})
		if got := roundTrip(t, pb, &Command{}).Naming(); got != cmd {
			t.Errorf("%+v decodes as %+v", cmd, got)
		}
	}
	nested := naming.InDataModel{DataModel: naming.V1, Command: naming.InDataModel{DataModel: naming.V2, Command: naming.RemoveService{}}}
	if pb, ok := FromCommand(7, naming.Key{Name: "s"}, nested, naming.Version{}); ok && pb.Naming() != nil {
		t.Errorf("%+v decodes as %+v", nested, pb.Naming())
	}
}

// normalize removes the insignificant difference between nil and empty.
func normalize(cmd naming.Command) naming.Command {
	if c, ok := cmd.(naming.EditMetadata); ok {
		if len(c.Targets) == 0 {
			c.Targets = nil
		}
		return c
	}
	return cmd
}

// A view survives a round trip.
func TestViewsRoundTrip(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		for s := range history(t) {
			if !s.Exists() {
				continue
			}
			view := s.View()
			result, err := roundTrip(t, FromResult(3, naming.Result{View: view}, nil), &Reply{}).Naming()
			if v := result.View; err != nil || len(v.Instances) != len(view.Instances) ||
				!reflect.DeepEqual(v.Meta, view.Meta) || len(v.Overrides) != len(view.Overrides) {
				t.Fatalf("got %+v, %v, want %+v", v, err, view)
			}
		}
	})
}

// history yields a service and its events after each of a series of random commands.
func history(t *rapid.T) iter.Seq2[*fsm.State, []naming.Event] {
	return func(yield func(*fsm.State, []naming.Event) bool) {
		rules := naming.DefaultRules()
		s := fsm.New(naming.V2, naming.Key{Namespace: "n", Group: "g", Name: "s"})
		lastVersion := uint64(0)
		newVersion := func() naming.Version { lastVersion++; return naming.Version{Time: lastVersion, Node: 7} }
		for i := range rapid.IntRange(1, 20).Draw(t, "commands") {
			now := naming.Instant(i) * naming.Instant(time.Second)
			e := s.Step(naming.Env{Now: now, Rules: &rules, NewVersion: newVersion}, namingtest.Commands(namingtest.Addrs()).Draw(t, "command"))
			if !yield(s, e.Events) {
				return
			}
		}
	}
}

func TestErrorsRoundTrip(t *testing.T) {
	for _, err := range []error{
		nil, errdefs.NotFound("no %d", 1), errdefs.Unavailable("later"), errdefs.Invalid("bad"), errdefs.Rejected("no"),
	} {
		want := naming.Result{Known: true, Interval: 5 * time.Second}
		got, gotErr := roundTrip(t, FromResult(3, want, err), &Reply{}).Naming()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v", got)
		}
		if (err == nil) != (gotErr == nil) || err != nil && (gotErr.Error() != err.Error() || errdefs.KindOf(gotErr) != errdefs.KindOf(err)) {
			t.Errorf("got %v, want %v", gotErr, err)
		}
	}
}
