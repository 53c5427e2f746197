package copies

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

type fakeBridge struct {
	id      string
	claimed bool
	own     []*naming.Instance
	serves  bool // instances stay on the remote
}

func (b *fakeBridge) ForwardBeat(context.Context, naming.Key, *naming.Instance) bool { return b.serves }

func (b *fakeBridge) TakingOver(naming.Key) string { return b.id }

func (b *fakeBridge) Claimed(naming.Key, *naming.Instance) bool { return b.claimed }

func (b *fakeBridge) Registered(naming.Key, *naming.Instance) []*naming.Instance { return b.own }

// takeoverOf returns the takeover of a node that lists the instances. Ephemeral ones are mirrored.
func takeoverOf(bridge *fakeBridge, listed ...*naming.Instance) (*Adopter, *recorder) {
	r := &recorder{view: &naming.View{}}
	for i, in := range listed {
		in = new(*in)
		if in.Ephemeral {
			in.Client = naming.MirrorClient("here")
		}
		if len(listed) > 1 {
			in.Ordinal = uint16(i + 1)
		}
		r.view.Instances = append(r.view.Instances, in)
	}
	cfg := Config{Logger: slog.New(slog.DiscardHandler), Record: func(events.Event) {}, Registry: r, Reader: r, AwaitPeers: r.awaitPeers}
	return NewBridgeAdopter(cfg, bridge), r
}

func TestTakeoverKeepsEdits(t *testing.T) {
	type list = []*naming.Instance
	disabled := instance(1)
	disabled.Enabled = false
	batch := list{instance(1, "version", "1"), instance(1, "version", "2")}
	const unmirror = "naming.Deregister"
	for name, c := range map[string]struct {
		listed, registered list
		want               []string
	}{
		"unedited":          {list{instance(2)}, list{instance(2)}, []string{"publish", unmirror}},
		"weight":            {list{instance(5)}, list{instance(2)}, []string{"override 5", "await peers", "publish", unmirror}},
		"drained":           {list{disabled}, list{instance(1)}, []string{"override enabled=false", "await peers", "publish", unmirror}},
		"offline by itself": {list{disabled}, list{disabled}, []string{"publish", unmirror}},
		"batch":             {batch, batch, []string{"publish", "naming.Publish"}},
		"part of a batch":   {batch[:1], batch, []string{"publish", unmirror}},
		"new":               {nil, list{instance(2)}, []string{"publish"}},
	} {
		t.Run(name, func(t *testing.T) {
			o, r := takeoverOf(&fakeBridge{id: "bridge"}, c.listed...)
			o.Connections(r).Connect(naming.ConnectionInfo{}).Publish(t.Context(), key, c.registered)
			r.expect(t, c.want...)
		})
	}
}

func TestTakeoverTellsAnApplicationsChangeFromAnEdit(t *testing.T) {
	online, offline := instance(1), instance(1)
	offline.Enabled = false
	for name, c := range map[string]struct {
		own, listed, registered *naming.Instance
		override                string
	}{
		"goes offline":         {online, online, offline, ""},
		"was brought online":   {offline, online, offline, "override enabled=true"},
		"comes online":         {offline, offline, online, ""},
		"was drained":          {online, offline, online, "override enabled=false"},
		"changes its weight":   {instance(5), instance(5), instance(2), ""},
		"changes its metadata": {instance(1, "v", "1"), instance(1, "v", "1"), instance(1, "v", "2"), ""},
		"does that, and has an operator's weight": {instance(1, "v", "1"), instance(5, "v", "1"), instance(1, "v", "2"), "override 5"},
	} {
		t.Run(name, func(t *testing.T) {
			o, r := takeoverOf(&fakeBridge{id: "bridge", own: []*naming.Instance{c.own}}, c.listed)
			o.Connections(r).Connect(naming.ConnectionInfo{}).Publish(t.Context(), key, []*naming.Instance{c.registered})
			want := []string{"publish", "naming.Deregister"}
			if c.override != "" {
				want = append([]string{c.override, "await peers"}, want...)
			}
			r.expect(t, want...)
		})
	}
}

func TestTakeoverOverHTTP(t *testing.T) {
	o, r := takeoverOf(&fakeBridge{id: "bridge"}, instance(5))
	o.HTTP(r).Do(t.Context(), key, naming.Beat{Addr: instance(1).Addr(), Instance: instance(1)})
	r.expect(t, "override 5", "await peers", "naming.Beat", "naming.Deregister")
	o.HTTP(r).Do(t.Context(), key, naming.Deregister{Addr: instance(1).Addr(), Ephemeral: true})
	r.expect(t, "naming.Deregister", "naming.Deregister")
}

func TestForwardedHeartbeatMovesNothing(t *testing.T) {
	o, r := takeoverOf(&fakeBridge{id: "bridge", own: []*naming.Instance{instance(2)}, serves: true}, instance(5))
	if result, _ := o.HTTP(r).Do(t.Context(), key, naming.Beat{Addr: instance(1).Addr()}); !result.Known {
		t.Error("the SDK is made to register")
	}
	r.expect(t)
}

func TestFirstHeartbeatRepeatsTheKnownRegistration(t *testing.T) {
	o, r := takeoverOf(&fakeBridge{id: "bridge", own: []*naming.Instance{instance(2)}}, instance(5))
	o.HTTP(r).Do(t.Context(), key, naming.Beat{Addr: instance(1).Addr()})
	r.expect(t, "override 5", "await peers", "register 2", "naming.Deregister", "naming.Beat")

	offline := instance(1)
	offline.Enabled = false
	o, r = takeoverOf(&fakeBridge{id: "bridge", own: []*naming.Instance{offline}}, offline)
	if result, _ := o.HTTP(r).Do(t.Context(), key, naming.Beat{Addr: offline.Addr()}); !result.Known {
		t.Error("the SDK is made to register, which brings the instance online")
	}
	r.expect(t, "register 1", "naming.Deregister", "naming.Beat")
}

func TestEachTakeoverGuessesOnce(t *testing.T) {
	persistent := func(weight float64) *naming.Instance {
		in := instance(weight)
		in.Ephemeral = false
		return in
	}
	var bridge fakeBridge
	o, r := takeoverOf(&bridge, persistent(5))
	guessed := []string{"override 5", "await peers", "register 1"}
	for _, step := range []struct {
		bridge   fakeBridge
		registry naming.Registry
		want     []string
	}{
		{fakeBridge{}, o.GRPC(r), guessed[2:]},
		{fakeBridge{id: "first"}, o.HTTP(r), guessed[2:]},
		{fakeBridge{id: "first"}, o.GRPC(r), guessed},
		{fakeBridge{id: "first"}, o.GRPC(r), guessed[2:]},
		{fakeBridge{id: "second"}, o.GRPC(r), guessed},
		{fakeBridge{id: "third", claimed: true}, o.GRPC(r), guessed[2:]},
	} {
		bridge = step.bridge
		step.registry.Do(t.Context(), key, naming.Register{Instance: persistent(1)})
		r.expect(t, step.want...)
	}
}

type brokenStore struct{ err error }

func (s brokenStore) Do(context.Context, naming.Key, naming.Command) (naming.Result, error) {
	return naming.Result{}, s.err
}

func TestTakeoverRejectsARegistrationThatWouldLoseAnEdit(t *testing.T) {
	o, r := takeoverOf(&fakeBridge{id: "bridge"}, instance(5))
	o.source.(*bridgeSource).cfg.Registry = brokenStore{errors.New("no leader")}
	if _, err := o.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(1)}); err == nil {
		t.Error("the registration has succeeded")
	}
	r.expect(t)
	o.source.(*bridgeSource).cfg.Registry = r
	o.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(1)})
	r.expect(t, "override 5", "await peers", "register 1", "naming.Deregister")
}

func TestTakeoverAcceptsARegistrationWhoseCopyHasEnded(t *testing.T) {
	o, r := takeoverOf(&fakeBridge{id: "bridge"}, instance(5))
	o.source.(*bridgeSource).cfg.Registry = brokenStore{errdefs.NotFound("no such instance")}
	o.HTTP(r).Do(t.Context(), key, naming.Register{Instance: instance(1)})
	r.expect(t, "register 1")
}
