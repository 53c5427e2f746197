package service_test

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/actorstest"
	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/naming"
)

var key = naming.Key{Namespace: "n", Group: "g", Name: "s"}

// rig is a node's services with fake dependencies.
type rig struct {
	*service.Host
	time   *clock.Cluster
	t      *testing.T
	clock  panicClock
	base   *rewindClock // the underlying clock
	views  *replica.Views
	system *actor.ActorSystem

	watched atomic.Pointer[naming.View] // last view passed to the health checker
	stuck   chan struct{}               // if set, the health checker blocks on it

	mu        sync.Mutex
	storeErr  error             // returned by the store
	slow      bool              // the store delays its responses
	batches   int               // batches committed
	records   int               // records in those batches
	writes    []func()          // writes waiting for the store
	unseen    []naming.Record   // written by another owner, not yet applied locally
	log       [][]naming.Record // the batches that the store has accepted
	published [][]naming.Registration
	holdAcks  bool // the other nodes acknowledge nothing
	syncing   bool
	minority  bool     // most members are unreachable
	foreign   bool     // other nodes own all services
	waiting   []func() // callbacks waiting for their acks
	forwarded map[naming.Addr]naming.Instant
	failures  map[string]int // remaining panics, by dependency
}

// panicClock is a clock that can panic.
type panicClock struct {
	clock.Clock
	fail func(where string)
}

func (b panicClock) Now() naming.Instant {
	b.fail("clock")
	return b.Clock.Now()
}

// rewindClock is a clock that goes back by a second once it is read at or after an instant, as that
// of a CPU-starved node can.
type rewindClock struct {
	clock.Clock
	mu   sync.Mutex
	at   naming.Instant // when to go back; 0 for never
	lost time.Duration
}

func (j *rewindClock) Now() naming.Instant {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.Clock.Now().Add(-j.lost)
	if j.at != 0 && now >= j.at {
		j.at, j.lost = 0, time.Second
	}
	return now
}

// start returns services that stop when the test ends.
func start(t *testing.T, standalone bool) *rig {
	r := &rig{t: t, failures: map[string]int{}, forwarded: map[naming.Addr]naming.Instant{}}
	r.base = &rewindClock{Clock: clock.New()}
	r.clock = panicClock{r.base, r.maybePanic}
	r.views = replica.New(r.base.Now, nil)
	r.time = clock.NewCluster("a", time.Now())
	rules := naming.DefaultRules()
	r.Host = service.NewHost()
	r.Configure(service.Config{
		Logger: slog.New(slog.DiscardHandler), Clock: r.clock, Time: r.time, Store: r, Views: r.views, Rules: &rules,
		Replicas: r, CanCheckHealth: r.checksHealth, Health: health{r}, Owns: func(int) bool { return !r.foreign }, Standalone: standalone,
		HasMajority: r.hasMajority,
		Forward: func(_ naming.Key, beats []service.Heartbeat) {
			for _, h := range beats {
				r.forwarded[h.Addr] = h.At
			}
		},
	})
	r.system = actorstest.System(t)
	r.SetSystem(r.system)
	return r
}

// fail makes a dependency panic the next n times.
func (r *rig) fail(where string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures[where] = n
}

func (r *rig) maybePanic(where string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failures[where] > 0 {
		r.failures[where]--
		panic(where)
	}
}

// Commit implements service.Committer.
func (r *rig) Commit(batch []naming.Record, done func(error)) {
	r.mu.Lock()
	write := func() {
		r.mu.Lock()
		err := r.storeErr
		if last := batch[len(batch)-1]; err == nil && last.Precondition != nil {
			r.views.Apply(r.unseen) // these are earlier in the log
			if r.unseen = nil; last.Precondition.Revision != r.views.StoredRevision(last.Key).Version() {
				err = naming.ErrStale
			}
		}
		if err == nil {
			r.views.Apply(batch)
			r.log = append(r.log, batch)
		}
		r.mu.Unlock()
		done(err)
	}
	r.batches++
	for _, record := range batch {
		if record.Kind != naming.RecordRevision {
			r.records++
		}
	}
	slow := r.slow
	if slow {
		r.writes = append(r.writes, write)
	}
	r.mu.Unlock()
	if !slow {
		write()
	}
}

// Publish implements service.Replicas.
func (r *rig) Publish(_ naming.Key, changes []naming.Registration, _ bool, _ string) uint64 {
	r.maybePanic("replicas")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.published = append(r.published, slices.Clone(changes))
	return uint64(len(r.published))
}

// Await implements service.Replicas.
func (r *rig) Await(_ uint64, _ int, done func()) {
	r.mu.Lock()
	if r.holdAcks {
		r.waiting = append(r.waiting, done)
	}
	hold := r.holdAcks
	r.mu.Unlock()
	if !hold {
		done()
	}
}

// AwaitAll implements service.Replicas.
func (r *rig) AwaitAll(done func()) { r.Await(0, 0, done) }

// setSyncing sets whether this node is still syncing with the others.
func (r *rig) setSyncing(syncing bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.syncing = syncing
}

func (r *rig) checksHealth(naming.Key) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.syncing
}

func (r *rig) hasMajority() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.minority
}

// release completes the pending waits.
func (r *rig) release(waiting *[]func()) {
	r.mu.Lock()
	all := *waiting
	*waiting, r.slow, r.holdAcks = nil, false, false
	r.mu.Unlock()
	for _, f := range all {
		f()
	}
}

// health is a fake health checker.
type health struct{ r *rig }

func (h health) Watch(v *naming.View) {
	h.r.maybePanic("health")
	if h.r.stuck != nil {
		<-h.r.stuck
	}
	h.r.watched.Store(v)
}
func (h health) Forget(naming.Key) {}

// useLayout sets the layout, and waits until the grains have it. Until then a background goroutine may
// run a grain, and do would return before the work that follows a response.
func (r *rig) useLayout(layout naming.Layout) {
	r.SetLayout(layout)
	synctest.Wait()
}

// do executes a command, which must succeed.
func (r *rig) do(cmd naming.Command) naming.Result {
	r.t.Helper()
	res, err := r.Do(r.t.Context(), key, cmd, naming.Version{})
	if err != nil {
		r.t.Errorf("%T: %v", cmd, err)
	}
	return res
}

// doAsync runs do on a new goroutine.
func (r *rig) doAsync(cmd naming.Command) chan error {
	result := make(chan error, 1)
	go func() {
		_, err := r.Do(r.t.Context(), key, cmd, naming.Version{})
		result <- err
	}()
	return result
}

// listed returns how many instances readers see, or -1 if the service does not exist.
func (r *rig) listed() int {
	if v := r.views.View(key); v != nil {
		return len(v.Instances)
	}
	return -1
}

// actors returns how many processes the actor system has.
func (r *rig) actors() (n int) {
	for _, some := range r.system.ProcessRegistry.LocalPIDs.LocalPIDs {
		n += some.Count()
	}
	return n
}

func instance(i int, ephemeral bool) *naming.Instance {
	return &naming.Instance{
		IP: fmt.Sprintf("10.0.%d.%d", i/250, i%250), Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral,
	}
}
