package rollout

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/rollout/rollouttest"
	"nactor/test/harness/randtest"
	"nactor/test/harness/tier"
)

var key = configs.Key{Group: "G", DataID: "app.properties"}

// world is two nodes with shared stores, and clients that each have an instance. Use it in a synctest
// bubble.
type world struct {
	t *testing.T
	rollouttest.Cluster
	store configstest.Memory
	docs  rollouttest.Documents

	nodes   [2]*Service
	watches [2]Watch
	id      string

	// aroundWrite, if set, wraps each write of a node to either store.
	aroundWrite func(write func() error) error
	health      func(ip string) (failure string, err error)
	unhealthy   map[string]bool
	offline     string            // an IP address
	services    map[string]string // by IP address: "app" if absent, and "" for none
	metadata    naming.Metadata
	lingering   []string // addresses that have an instance even while they do not listen
	exits       []center.Exit
	silent      []string
}

type faultyConfigs struct {
	*configstest.Memory
	w *world
}

func (s faultyConfigs) Change(ctx context.Context, n []configs.Name, f func([]*configs.Config) (configs.Changes, error)) error {
	return s.w.write(func() error { return s.Memory.Change(ctx, n, f) })
}

type faultyDocuments struct {
	*rollouttest.Documents
	w *world
}

func (d faultyDocuments) PutDocument(ctx context.Context, name string, version uint64, value []byte) (v uint64, err error) {
	err = d.w.write(func() error { v, err = d.Documents.PutDocument(ctx, name, version, value); return err })
	return v, err
}

func (w *world) write(f func() error) error {
	if w.aroundWrite == nil {
		return f()
	}
	return w.aroundWrite(f)
}

type registry struct {
	naming.Reader
	w *world
}

func (w *world) serviceAt(ip string) string {
	if name, ok := w.services[ip]; ok {
		return name
	}
	return "app"
}

func (r registry) Services(namespace string) iter.Seq[naming.Key] {
	var keys []naming.Key
	for _, ip := range r.w.Clients {
		if name := r.w.serviceAt(ip); name != "" {
			keys = addNew(keys, naming.Key{Namespace: namespace, Group: "G", Name: name})
		}
	}
	return slices.Values(keys)
}

func (r registry) View(k naming.Key) *naming.View {
	v := &naming.View{}
	for _, ip := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.w.Clients, r.w.lingering)))) {
		if r.w.serviceAt(ip) == k.Name {
			v.Instances = append(v.Instances, &naming.Instance{
				IP: ip, Port: 80, Weight: 1, Enabled: ip != r.w.offline, Healthy: !r.w.unhealthy[ip], Metadata: r.w.metadata,
			})
		}
	}
	return v
}

// Listeners reports what the store has, whichever node wrote it.
func (w *world) Listeners(ctx context.Context, k configs.Key) Listeners {
	w.must(w.Configs.Sync(ctx))
	return Listeners{Processes: w.Listening(k), Exits: w.exits, Silent: w.silent}
}

// restart restarts a process at an address, too quickly for any sample.
func (w *world) restart(ip string) {
	w.exits = append(w.exits, center.Exit{IP: ip, MD5: w.entry().MD5(configs.Caller{IP: ip}), Seq: uint64(len(w.exits) + 1)})
}

// kill ends a process at an address.
func (w *world) kill(ip string) {
	w.restart(ip)
	w.mute(ip)
	w.lingering = slices.DeleteFunc(slices.Clone(w.lingering), func(other string) bool { return other == ip })
}

// mute has a process stop listening without an exit, as when it dies between two long polls.
func (w *world) mute(ip string) {
	i := slices.Index(w.Clients, ip)
	w.Clients = slices.Delete(slices.Clone(w.Clients), i, i+1)
}

func newWorld(t *testing.T, clients int) *world {
	w := &world{t: t, unhealthy: map[string]bool{}, services: map[string]string{}, health: func(string) (string, error) { return "", nil }}
	for i := range clients {
		w.Clients = append(w.Clients, fmt.Sprintf("127.0.%d.%d", i/100, 100+i%100))
	}
	w.lingering, w.Configs = w.Clients, w.center(&w.store)
	w.must(w.Configs.Publish(t.Context(), &configs.Publish{
		Name: configs.Name{Key: key}, Content: "a=old", Type: new("properties"), Desc: new("kept"),
	}))
	for i := range w.nodes { // their copies of the configs are stale until they sync
		w.nodes[i] = New(Config{
			Logger: slog.New(slog.DiscardHandler), Documents: faultyDocuments{&w.docs, w}, Cluster: w,
			Configs: w.center(faultyConfigs{&w.store, w}), Registry: registry{w: w},
			CheckHealth: func(ip string, _ int, _ string) (string, error) { return w.health(ip) },
		})
	}
	return w
}

func (w *world) center(store configs.Store) *center.Service {
	s, err := center.New(center.Config{Store: store})
	w.must(err)
	return s
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) request(params ...string) Request {
	plan, err := ParsePlan(func(name string) string {
		if i := slices.Index(params, name); i >= 0 {
			return params[i+1]
		}
		return ""
	})
	w.must(err)
	return Request{Key: key, Content: "a=new", Plan: plan, MayRead: func(naming.Key) bool { return true }}
}

func (w *world) start(params ...string) Status {
	s, err := w.nodes[0].Start(w.t.Context(), w.request(params...))
	w.must(err)
	w.id = s.ID
	return s
}

func (w *world) drive(node int) {
	w.watches[node], _ = w.nodes[node].Drive(w.t.Context(), w.id, w.watches[node])
}

func (w *world) status() Status {
	r, _ := w.nodes[0].table.get(w.id)
	return r.Status
}

// pass lets the first node drive for some seconds.
func (w *world) pass(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		w.must(w.nodes[0].syncConfigs(w.t.Context()))
		w.drive(0)
	}
}

func (w *world) entry() *configs.Entry {
	e, err := w.store.Entry(key)
	w.must(err)
	return e
}

func (w *world) hasNew(ip string) bool {
	return w.entry().MD5(configs.Caller{IP: ip}) == configs.MD5("a=new")
}

func (w *world) publish(content string, ips ...string) {
	p := &configs.Publish{Name: configs.Name{Key: key}, Content: content, IPs: ips}
	if len(ips) > 0 {
		p.Variant = configs.Beta
	}
	w.must(w.Configs.Publish(w.t.Context(), p))
}

// Two drivers race and crash at every write, while data goes missing and people interfere.
func TestSimulation(t *testing.T) {
	seeds, outcomes := randtest.New(t), map[State]int{}
	runs := tier.Pick(60, 300, 3000)
	for range runs {
		seed := seeds.Uint64()
		synctest.Test(t, func(t *testing.T) { outcomes[simulate(t, seed)]++ })
		if t.Failed() {
			t.Fatalf("in the run with seed %d", seed)
		}
	}
	for _, state := range []State{Finished, RolledBack, Aborted, Stopped} {
		if outcomes[state] == 0 {
			t.Errorf("no run ended as %s: %v", state, outcomes)
		}
	}
	t.Log(outcomes)
}

func simulate(t *testing.T, seed uint64) State {
	rng, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t, 20)
	broken := rng.IntN(4) == 0
	w.health = func(ip string) (string, error) {
		if broken && w.hasNew(ip) {
			return "status 503", nil
		}
		return "", nil
	}
	var (
		foreignMain, foreignBeta string // MD5s that must stay
		interfered, betaEnded    bool
		betaID                   int64
		reached                  []string
	)
	check := func() {
		e, s := w.entry(), w.status()
		ours := e.Beta != nil && e.Beta.MD5 != foreignBeta
		switch {
		case foreignMain != "" && e.Main.MD5 != foreignMain, foreignBeta != "" && (e.Beta == nil || ours):
			t.Errorf("a foreign change was overwritten in %+v", s)
		case ours && betaEnded:
			t.Errorf("the beta release is back in %+v", s)
		case ours && s.State.Ended():
			t.Errorf("the beta release outlives %+v", s)
		case ours:
			betaID = e.Beta.ID
		}
		betaEnded = betaID != 0 && !ours
		has := slices.DeleteFunc(slices.Clone(w.Clients), func(ip string) bool { return !w.hasNew(ip) })
		wentBack := slices.ContainsFunc(reached, func(ip string) bool { return !slices.Contains(has, ip) })
		if broken && len(has) > 1 || wentBack && !broken && !interfered {
			t.Errorf("the new content is at %v, and was at %v, in %+v", has, reached, s)
		}
		reached = has
	}
	interfere := func() {
		if interfered || betaID == 0 || rng.IntN(120) > 0 {
			return
		}
		interfered = true
		time.Sleep(time.Millisecond)
		switch rng.IntN(4) {
		case 0:
			_, _ = w.nodes[1].Do(t.Context(), w.id, Abort, Account{}, "")
		case 1:
			w.publish("a=fix")
			foreignMain = configs.MD5("a=fix")
		case 2:
			w.publish("a=theirs", "127.0.0.9")
			foreignBeta = configs.MD5("a=theirs")
		case 3:
			if w.entry().Main.MD5 == configs.MD5("a=new") { // undo the promotion
				w.publish("a=old")
				foreignMain = configs.MD5("a=old")
			}
		}
	}
	nested, lost := false, errdefs.Unavailable("the node crashed")
	w.aroundWrite = func(write func() error) error {
		if !nested && w.id != "" && rng.IntN(8) == 0 { // the writer stalls, and the other node takes over
			nested = true
			for range rng.IntN(12) {
				time.Sleep(time.Second)
				interfere()
				w.drive(1)
			}
			nested = false
		}
		fault := rng.IntN(12)
		if fault == 0 {
			w.watches = [2]Watch{}
			return lost
		}
		err := write()
		check()
		if fault == 1 {
			w.watches = [2]Watch{}
			return lost
		}
		return err
	}

	_, _ = w.nodes[0].Start(t.Context(), w.request("bake", "3s", "tolerance", "3s", "healthPath", "/"))
	list := w.nodes[0].List()
	if len(list) == 0 {
		return ""
	}
	w.id = list[0].ID
	for second := 0; !w.status().State.Ended(); second++ {
		if second > 2000 {
			t.Fatalf("stuck in %+v", w.status())
		}
		time.Sleep(time.Second)
		if rng.IntN(10) == 0 {
			w.silent = []string{"node"}[:rng.IntN(2)]
		}
		node := rng.IntN(2)
		if rng.IntN(3) > 0 {
			w.must(w.nodes[node].syncConfigs(t.Context()))
		}
		interfere()
		w.drive(node)
		check()
	}
	s := w.status()
	want := Finished
	if broken {
		want = RolledBack
	}
	if started := betaID != 0; started && !interfered && s.State != want {
		t.Errorf("want %s, got %+v: %v", want, s, s.Reason)
	}
	if main, _ := w.store.Get(configs.Name{Key: key}); main.Type != "properties" || main.Desc != "kept" {
		t.Errorf("attributes were lost: %+v", main)
	}
	return s.State
}
