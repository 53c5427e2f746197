package services

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
)

// takeover is a bridge that takes over one address, and the local service.
type takeover struct {
	*testing.T
	Service
	local   *fsm.State
	now     naming.Instant
	version uint64
}

func newTakeover(t *testing.T, list ...*naming.Instance) *takeover {
	w := &takeover{T: t, local: fsm.New(naming.V2, naming.Key{Namespace: "public", Group: "g", Name: "s"}), now: 1}
	w.TakeOver, w.Batches = true, true
	w.NewVersion = func() naming.Version { w.version++; return naming.Version{Time: w.version} }
	w.Connected(w.now)
	w.Listed(w.now, list)
	return w
}

func entry(protocol string) *naming.Instance {
	return &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true,
		Metadata: naming.NewMetadata(naming.Pair{Key: "protocol", Value: protocol})}
}

func (w *takeover) do(cmd naming.Command) {
	if e := w.local.Step(naming.Env{Now: w.now, Rules: new(naming.DefaultRules()), NewVersion: w.NewVersion}, cmd); e.Err != nil {
		w.Fatal(e.Err)
	}
}

func (w *takeover) publish(instances ...*naming.Instance) {
	w.do(naming.Publish{Publication: naming.NewPublication(&naming.Client{ID: "app", Node: "here"}, w.NewVersion(), instances)})
}

// settle lets the bridge work.
func (w *takeover) settle() {
	w.Helper()
	for steps := 0; ; steps++ {
		plan := w.Step(w.now, w.local.View(), naming.MirrorClient("here"))
		if len(plan.Local) == 0 {
			break
		} else if steps == 3 {
			w.Fatalf("the bridge keeps sending %+v", plan.Local)
		}
		for _, cmd := range plan.Local {
			w.do(cmd)
		}
	}
}

// expect settles, and compares what the local service then has.
func (w *takeover) expect(want ...string) {
	w.Helper()
	w.settle()
	var got []string
	for _, in := range w.local.View().Instances {
		text, _ := in.Metadata.Get("protocol")
		if in.Client.IsMirror() {
			text = fmt.Sprint("mirrored ", text)
		}
		if !in.Enabled {
			text += " offline"
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		w.Errorf("got %q, want %q", got, want)
	}
}

func TestTakeoverMirrorsABatch(t *testing.T) {
	w := newTakeover(t, entry("a"), entry("b"))
	w.expect("mirrored a", "mirrored b")
	w.Listed(w.now, []*naming.Instance{entry("b"), entry("c")})
	w.expect("mirrored b", "mirrored c")
	w.Listed(w.now, []*naming.Instance{entry("c"), entry("c")})
	w.expect("mirrored c")
	w.Listed(w.now, []*naming.Instance{entry("a"), entry("b")})
	w.expect("mirrored a", "mirrored b")
	w.Disconnected()
	w.expect("mirrored a", "mirrored b")
	w.publish(entry("a"), entry("b"))
	w.expect("a", "b")
	w.publish()
	w.expect()
}

func TestRollbackMirrorsABatchThatHasLeft(t *testing.T) {
	w := newTakeover(t, entry("a"), entry("b"))
	w.TakeOver = false
	w.publish(entry("a"), entry("b"))
	w.expect("a", "b")
	w.publish()
	w.expect("mirrored a", "mirrored b")
}

func TestMirroredBatchYieldsToAnEarlierPublication(t *testing.T) {
	w := newTakeover(t, entry("a"), entry("b"))
	w.publish(entry("new"))
	for _, cmd := range w.Step(w.now, nil, naming.MirrorClient("here")).Local { // from an outdated view
		w.do(cmd)
	}
	w.expect("new")
}

func TestTakeoverWaitsForAClientThatHasLeft(t *testing.T) {
	w := newTakeover(t, entry("a"), entry("b"))
	w.expect("mirrored a", "mirrored b")
	w.Listed(w.now, nil)
	w.now = w.now.Add(MoveGrace - time.Millisecond)
	w.Listed(w.now, nil)
	w.expect("mirrored a", "mirrored b")
	w.now = w.now.Add(time.Millisecond)
	w.expect()
}

func TestTakeoverDoesNotWaitForAnOfflineInstance(t *testing.T) {
	w := newTakeover(t, entry("a"))
	w.expect("mirrored a")
	w.Listed(w.now, nil)
	w.Offline = []*naming.Instance{entry("a")}
	w.Offline[0].Enabled = false
	w.expect("mirrored a offline")
}

func TestTakeoverForgetsAFoundDrainThatHasEnded(t *testing.T) {
	w := newTakeover(t, entry("a"))
	w.expect("mirrored a")
	drained := entry("a")
	drained.Enabled = false
	if unlisted := w.Listed(w.now, nil); len(unlisted) != 1 {
		t.Fatalf("%v have left the list, want one instance", unlisted)
	}
	w.FoundOffline([]*naming.Instance{drained})
	w.expect("mirrored a offline")

	w.Listed(w.now, []*naming.Instance{entry("a")})
	w.FoundOffline([]*naming.Instance{drained}) // a late response
	w.expect("mirrored a")
	w.Listed(w.now, nil)
	w.expect("mirrored a")
}

func TestTakeoverRemembersADrain(t *testing.T) {
	drained := entry("a")
	drained.Enabled = false
	for name, tt := range map[string]struct {
		then func(*takeover)
		want []string
	}{
		"its client has left":  {func(w *takeover) { w.now = w.now.Add(DrainGrace - 1) }, []string{"mirrored a offline"}},
		"it has stopped":       {func(w *takeover) { w.now = w.now.Add(DrainGrace) }, nil},
		"the remote is off":    {func(w *takeover) { w.Disconnected(); w.now = w.now.Add(time.Hour) }, []string{"mirrored a offline"}},
		"it has come and gone": {func(w *takeover) { w.publish(entry("a")); w.expect("a"); w.publish() }, nil},
		"drained during a reconnect": {func(w *takeover) {
			w.Listed(w.now, []*naming.Instance{entry("a")})
			w.Disconnected()
			w.Connected(w.now)
			w.Listed(w.now, nil)
			w.Offline = []*naming.Instance{drained}
		}, []string{"mirrored a offline"}},
		"online, before a poll": {func(w *takeover) {
			w.Offline = []*naming.Instance{drained}
			w.Listed(w.now, []*naming.Instance{entry("a")})
			w.Disconnected()
		}, []string{"mirrored a"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTakeover(t)
			w.Offline = []*naming.Instance{drained}
			w.expect("mirrored a offline")
			w.Offline = nil
			w.expect("mirrored a offline")
			tt.then(w)
			w.expect(tt.want...)
		})
	}
}

// The remote lists a 1.x client until its heartbeats have timed out there, and a 2.x client until its next push.
func TestTakeoverEndsWithALocalDeregistration(t *testing.T) {
	w := newTakeover(t, entry("a"))
	w.expect("mirrored a")
	w.do(naming.Register{Instance: entry("a")})
	w.expect("a")
	w.do(naming.Deregister{Addr: entry("a").Addr(), Ephemeral: true})
	w.Listed(w.now, []*naming.Instance{entry("a")})
	w.expect()

	w = newTakeover(t, entry("a"))
	w.expect("mirrored a")
	w.publish(entry("a"))
	w.expect("a")
	w.publish()
	w.OwnerChanged()
	w.expect()
}

// A rollback is given up, after it has sent a client to the remote.
func TestTakeoverMirrorsAClientThatHasGoneToTheRemote(t *testing.T) {
	w := newTakeover(t, entry("a"))
	w.publish(entry("a"))
	w.expect("a")
	w.publish()
	w.expect("mirrored a")
}

func TestTakeoverAcceptsTheEndOfAMirroredInstance(t *testing.T) {
	w := newTakeover(t, entry("a"))
	w.expect("mirrored a")
	w.OwnerChanged()
	w.do(naming.Unmirror(w.local.View().Instances[0]))
	w.expect("mirrored a")

	w.do(naming.Unmirror(w.local.View().Instances[0]))
	w.Listed(w.now, []*naming.Instance{entry("a")})
	if ended := w.Step(w.now, w.local.View(), naming.MirrorClient("here")).Ended; len(ended) != 1 {
		t.Errorf("the remote is to deregister %v, want one instance", ended)
	}
	w.PlanFailed()
	w.expect()

	w.Disconnected()
	w.Connected(w.now)
	w.Listed(w.now, []*naming.Instance{entry("a")})
	w.expect()

	w.Listed(w.now, nil)
	w.Listed(w.now, []*naming.Instance{entry("again")})
	w.expect("mirrored again")
}
