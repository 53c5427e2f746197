package copies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
)

var key = naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}

// recorder serves a fixed view, and describes the commands that it gets.
type recorder struct {
	naming.Reader
	naming.Connection
	view     *naming.View
	commands []string
	guessed  []string // the fields in events
}

func (r *recorder) View(naming.Key) *naming.View { return r.view }

func (r *recorder) Services(string) iter.Seq[naming.Key] { return slices.Values([]naming.Key{key}) }

func (r *recorder) Connect(naming.ConnectionInfo) naming.Connection { return r }

func (r *recorder) Publish(context.Context, naming.Key, []*naming.Instance) error {
	r.commands = append(r.commands, "publish")
	return nil
}

func (r *recorder) Withdraw(context.Context, naming.Key, *naming.Addr) error { return nil }

func (r *recorder) Subscribe(naming.Key, string) {}

func (r *recorder) Do(_ context.Context, _ naming.Key, cmd naming.Command) (naming.Result, error) {
	text := fmt.Sprintf("%T", cmd)
	switch c := cmd.(type) {
	case naming.Register:
		text = fmt.Sprint("register ", c.Instance.Weight)
	case naming.Patch:
		text = "override"
		if c.Weight != nil {
			text += fmt.Sprint(" ", *c.Weight)
		}
		if c.Enabled != nil {
			text += fmt.Sprint(" enabled=", *c.Enabled)
		}
		if c.Metadata != nil {
			text += fmt.Sprint(" ", *c.Metadata)
		}
	}
	r.commands = append(r.commands, text)
	return naming.Result{Known: true}, nil
}

func (r *recorder) awaitPeers(context.Context) { r.commands = append(r.commands, "await peers") }

func (r *recorder) expect(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(r.commands, want) {
		t.Errorf("got the commands %q, want %q", r.commands, want)
	}
	r.commands = nil
}

// adopterOf returns the adopter of a node that has started with copies of what Java listed.
func adopterOf(listed ...*naming.Instance) (*Adopter, *recorder) {
	return adopterKnowing(nil, listed...)
}

func adopterKnowing(own Registered, listed ...*naming.Instance) (*Adopter, *recorder) {
	records, registrations := Of(key, listed, own, time.Now())
	saved := naming.Saved{Key: key, Overrides: map[naming.Addr]*naming.Override{}}
	for _, r := range records {
		if r.Kind == naming.RecordOverride {
			saved.Overrides[r.Addr] = r.Override
		} else {
			saved.Instances = append(saved.Instances, r.Instance)
		}
	}
	for _, r := range registrations {
		saved.Instances = append(saved.Instances, r.Publication.Instances...)
	}
	r := &recorder{view: saved.View(naming.V2)}
	return NewCutoverAdopter(Config{
		Logger: slog.New(slog.DiscardHandler), Record: func(e events.Event) { r.guessed = append(r.guessed, e.Changed...) },
		Registry: r, Reader: r, Origin: Origin{At: time.Now()}, FirstStart: true, Registered: own, AwaitPeers: r.awaitPeers,
	}), r
}

func instance(weight float64, metadata ...string) *naming.Instance {
	in := &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: weight, Enabled: true, Healthy: true, Ephemeral: true}
	for pair := range slices.Chunk(metadata, 2) {
		in.Metadata = in.Metadata.Merge(naming.NewMetadata(naming.Pair{Key: pair[0], Value: pair[1]}))
	}
	return in
}

func TestChangeDuringThePauseIsNoOverride(t *testing.T) {
	online, offline := instance(1), instance(1)
	offline.Enabled = false
	for name, c := range map[string]struct{ before, after *naming.Instance }{
		"goes offline": {online, offline},
		"comes online": {offline, online},
		"weight":       {instance(5), online},
		"metadata":     {instance(1, "v", "1"), online},
	} {
		t.Run(name, func(t *testing.T) {
			own, first := Registered{}, FirstStart{DataDir: t.TempDir()}
			own.Add(key, c.before)
			data, err := json.Marshal(own)
			err = errors.Join(err, os.MkdirAll(filepath.Dir(first.path()), 0o700), first.Begin(data))
			if err != nil {
				t.Fatal(err)
			}
			own, _ = first.Read()
			a, r := adopterKnowing(own, c.before)
			if len(r.view.Overrides) > 0 {
				t.Error("the copy has an override")
			}
			a.Connections(r).Connect(naming.ConnectionInfo{}).Publish(t.Context(), key, []*naming.Instance{c.after})
			r.expect(t, "publish")
		})
	}
}

func TestOfflineInstanceWithHeartbeatsStaysOffline(t *testing.T) {
	in, own := instance(1), Registered{}
	in.Enabled, in.Precedence = false, naming.ByHeartbeat
	own.Add(key, in)
	if _, r := adopterKnowing(own, in); !r.view.Overrides[in.Addr()].Offline() {
		t.Error("the copy has no override")
	}
}

func TestFirstRegistrationRevealsTheOverride(t *testing.T) {
	type list = []*naming.Instance
	disabled := instance(1)
	disabled.Enabled = false
	twins := list{instance(1, "version", "1"), instance(2, "version", "2")}
	for name, c := range map[string]struct {
		listed, registered list
		want               []string
	}{
		"unedited":            {list{instance(2, "a", "1")}, list{instance(2, "a", "1")}, []string{"publish"}},
		"weight":              {list{instance(5, "a", "1")}, list{instance(2, "a", "1")}, []string{"override 5", "await peers", "publish"}},
		"metadata":            {list{instance(1, "a", "1", "b", "2")}, list{instance(1, "a", "1")}, []string{"override [{b 2}]", "await peers", "publish"}},
		"drained":             {list{disabled}, list{instance(1)}, []string{"publish"}},
		"offline by itself":   {list{disabled}, list{disabled}, []string{"publish", "naming.Reset"}},
		"brought online":      {list{instance(1)}, list{disabled}, []string{"override enabled=true", "await peers", "publish"}},
		"batch at an address": {twins, twins, []string{"publish"}},
		"restarted Dubbo":     {list{instance(1, "a", "1", "timestamp", "1")}, list{instance(1, "a", "2", "timestamp", "2")}, []string{"publish"}},
	} {
		t.Run(name, func(t *testing.T) {
			a, r := adopterOf(c.listed...)
			conn := a.Connections(r).Connect(naming.ConnectionInfo{})
			conn.Publish(t.Context(), key, c.registered)
			r.expect(t, c.want...)
			conn.Publish(t.Context(), key, list{instance(9)})
			r.expect(t, "publish")
		})
	}
}

func TestHeartbeatKeepsACopyAndAsksForARegistration(t *testing.T) {
	a, r := adopterOf(instance(5))
	if result, err := a.HTTP(r).Do(t.Context(), key, naming.Beat{Addr: instance(1).Addr()}); result.Known || err != nil {
		t.Errorf("got %+v, %v, want an unknown instance", result, err)
	}
	r.expect(t, "register 5")
}

func TestOnlyAnSDKRepeatsAPersistentRegistration(t *testing.T) {
	persistent := func(weight float64) *naming.Instance {
		in := instance(weight)
		in.Ephemeral = false
		return in
	}
	a, r := adopterOf(persistent(5))
	a.HTTP(r).Do(t.Context(), key, naming.Register{Instance: persistent(1)})
	r.expect(t, "register 1")
	a.GRPC(r).Do(t.Context(), key, naming.Register{Instance: persistent(1)})
	r.expect(t, "override 5", "await peers", "register 1")
}

func TestAdoptionEndsSoonAfterTheFirstClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, r := adopterOf(instance(5))
		began := time.Now()
		a.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(1)})
		a.Run(t.Context())
		if took := time.Since(began); took != 2*naming.ConnectionGrace {
			t.Errorf("it took %v", took)
		}
	})
}

func TestAdoptionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, r := adopterOf(instance(5))
		a.Run(t.Context())
		a.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(1)})
		r.expect(t, "register 1")
	})
}

func TestOnlyTheFirstStartGuesses(t *testing.T) {
	for first, want := range map[bool][]string{true: {"metadata.a", "weight"}, false: nil} {
		a, r := adopterOf(instance(5, "a", "1", "b", "1"))
		a.source.(*cutoverSource).cfg.FirstStart = first
		a.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(1, "b", "1")})
		if !slices.Equal(r.guessed, want) {
			t.Errorf("first start %t: guessed %q, want %q", first, r.guessed, want)
		}
	}
}

func TestRegistrationAtAnotherNodeIsNoCopy(t *testing.T) {
	a, r := adopterOf(instance(5))
	r.view = &naming.View{Instances: []*naming.Instance{withHeartbeats(instance(2))}}
	a.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(3)})
	r.expect(t, "register 3")
}
