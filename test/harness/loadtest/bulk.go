package loadtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/test/harness/proctest"
)

// Bulk is the part of a company's registry that rarely changes. It costs the servers little: its
// ephemeral instances have long timeouts and send no heartbeats, so nothing brings back one that is
// lost, and its persistent ones have no health checks. A quarter of its services are persistent and
// have settings. A fifth have a past: they were deleted and created again.
type Bulk struct {
	Services int
	Twins    int // so many of them have one address in two clusters
	Configs  int
	// WriteEvery is the pause of three clients, which change ephemeral instances, persistent
	// instances and settings. Most of their writes are final, so that an audit finds a lost one.
	WriteEvery time.Duration
	Lists      int // list requests per second per node
}

const (
	// firstBulk is the number of the first service of a [Bulk].
	firstBulk = 1 << 20
	// BulkNamespaces is the number of namespaces that a [Bulk] uses.
	BulkNamespaces  = 20
	twinCluster     = "twin"
	renewedServices = 3
	bulkThreshold   = 0.1
	longTimeouts    = `{"preserved.heart.beat.timeout":"86400000","preserved.ip.delete.timeout":"86400000"}`
	// bulkConcurrency limits the requests that create or audit a Bulk; see [sdk.calls].
	bulkConcurrency = 12
)

// BulkNamespace returns the ID of a namespace of a [Bulk].
func BulkNamespace(i int) string { return fmt.Sprintf("team-%d", i%BulkNamespaces) }

func isBulk(service int) bool           { return service >= firstBulk && !isConfig(service) }
func isPersistentBulk(service int) bool { return isBulk(service) && service%4 == 0 }

// bulk is the state of a [Bulk].
type bulk struct {
	Bulk
	all      []int // its services and configs
	settings map[int]*settings
	renewed  []*Instance      // each is the only one in its service; see RenewServices
	recent   [64]atomic.Int64 // services that have been written to
	writes   atomic.Int64
}

// settings is the edit number in the metadata of a service. It changes only during a change of the load.
type settings struct {
	edit int
	at   Instant // of its acknowledgment
}

// AddBulk creates the services and configs, with the plain [Variety]. Call [Load.RunBulk] once all nodes list them.
func (l *Load) AddBulk(b Bulk) {
	l.t.Helper()
	l.bulk = bulk{Bulk: b, settings: map[int]*settings{}}
	var persistent []int
	var past, instances []*Instance
	for i := range b.Services {
		service := firstBulk + i
		l.bulk.all = append(l.bulk.all, service)
		if i%5 == 0 {
			past = append(past, l.newKept(service))
		}
		first := l.newKept(service)
		first.twin = i < b.Twins
		instances = append(instances, first)
		if isPersistentBulk(service) {
			persistent, l.bulk.settings[service] = append(persistent, service), &settings{}
			instances = append(instances, l.newKept(service))
		}
	}
	for i := range renewedServices {
		in := l.newKept(firstBulk + 4*(b.Services+i)) // a persistent one beyond the others
		l.bulk.all, l.bulk.renewed, instances = append(l.bulk.all, in.Service), append(l.bulk.renewed, in), append(instances, in)
	}
	for i := range b.Configs {
		in := l.history.NewInstance(firstConfig+l.Configs+l.ChangingConfigs+i, true)
		l.bulk.all, instances = append(l.bulk.all, in.Service), append(instances, in)
	}
	mustAll(l, "create a past", past, func(in *Instance) error { return l.anyNode(in, Register) })
	l.deleteAll(past)
	mustAll(l, "register the bulk", instances, func(in *Instance) error { return l.anyNode(in, Register) })
	// Each of these writes the whole service, from the memory of the node that receives it.
	first := (*l.targets.Load())[0]
	mustAll(l, "turn off health checks", persistent, first.putChecker)
	mustAll(l, "write the settings", persistent, func(service int) error { return first.putSettings(service, 0) })
}

// newKept adds an instance that needs neither heartbeats nor health checks.
func (l *Load) newKept(service int) *Instance {
	in := l.history.NewInstance(service, isPersistentBulk(service))
	in.mu.Lock()
	defer in.mu.Unlock()
	in.managed = true
	return in
}

// RenewServices deletes a few persistent services of the bulk and creates them again, so that the raft
// log of the Java nodes that run now has a past too.
func (l *Load) RenewServices() {
	l.t.Helper()
	l.deleteAll(l.bulk.renewed)
	for i, in := range l.bulk.renewed {
		l.bulk.renewed[i] = l.newKept(in.Service)
	}
	mustAll(l, "create the services again", l.bulk.renewed, func(in *Instance) error { return l.anyNode(in, Register) })
}

// deleteAll deregisters instances and deletes their services. The first must be persistent.
func (l *Load) deleteAll(instances []*Instance) {
	l.t.Helper()
	mustAll(l, "deregister", instances, func(in *Instance) error { return l.anyNode(in, Deregister) })
	mustAll(l, "delete services", instances[1:], func(in *Instance) error { return l.deleteService(in.Service) })
	// Java applies deletions in order, but after it has acknowledged them. So wait for the last.
	last := instances[0].Service
	mustAll(l, "delete a service", []int{last}, l.deleteService)
	for _, n := range *l.targets.Load() {
		proctest.Eventually(l.t, proctest.Timeout, "the deletions are applied", func() error {
			_, err := n.getSettings(last)
			if isNoService(err) {
				return nil
			}
			return cmp.Or(err, fmt.Errorf("node %d has %s", n.id, ServiceName(last)))
		})
	}
}

// mustAll calls f for all items, several at a time, and retries it. It ends the test if that does not help.
func mustAll[T any](l *Load, what string, items []T, f func(T) error) {
	l.t.Helper()
	g, ctx := errgroup.WithContext(l.t.Context())
	g.SetLimit(bulkConcurrency)
	for _, item := range items {
		g.Go(func() (err error) {
			for start := time.Now(); ctx.Err() == nil; {
				if err = f(item); err == nil || time.Since(start) > proctest.Timeout || !l.Sleep(javaRetry) {
					break
				}
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		l.t.Fatalf("%s: %v", what, err)
	}
}

// RunBulk starts the writers and readers of the bulk.
func (l *Load) RunBulk() {
	var ephemeral, persistent []int
	for _, service := range l.bulk.all[:l.bulk.Services] {
		if isPersistentBulk(service) {
			persistent = append(persistent, service)
		} else {
			ephemeral = append(ephemeral, service)
		}
	}
	l.changeBulk(ephemeral, l.instanceWriter())
	l.changeBulk(persistent, l.instanceWriter())
	l.changeBulk(persistent, l.editSettings)
	for _, n := range *l.targets.Load() {
		l.runReaders(n, l.bulk.Lists, new(atomic.Int64), func(int) int {
			if service := l.bulk.recent[rand.IntN(len(l.bulk.recent))].Load(); service != 0 && rand.IntN(2) == 0 {
				return int(service)
			}
			return l.bulk.all[rand.IntN(len(l.bulk.all))]
		})
	}
}

// changeBulk starts a client that changes one random service after the other. change returns the
// service that it has changed.
func (l *Load) changeBulk(services []int, change func(service int) int) {
	l.wg.Go(func() {
		for l.Sleep(l.bulk.WriteEvery) && l.beginChange() {
			service := change(services[rand.IntN(len(services))])
			l.endChange()
			l.bulk.recent[int(l.bulk.writes.Add(1))%len(l.bulk.recent)].Store(int64(service))
		}
	})
}

// instanceWriter returns a change that registers an instance, or deregisters the oldest of its own.
func (l *Load) instanceWriter() func(service int) int {
	var removable []*Instance // every other one stays for good
	return func(service int) int {
		if len(removable) > 10 {
			in := removable[0]
			removable = removable[1:]
			l.writeUntilAcked(in, Deregister)
			return in.Service
		}
		in := l.newKept(service)
		if l.writeUntilAcked(in, Register) && rand.IntN(2) == 0 {
			removable = append(removable, in)
		}
		return service
	}
}

func (l *Load) editSettings(service int) int {
	s := l.bulk.settings[service]
	s.edit++
	l.untilAcked(func() bool {
		nodes := *l.targets.Load()
		for _, at := range rand.Perm(len(nodes)) {
			if nodes[at].putSettings(service, s.edit) == nil {
				return true
			}
		}
		return false
	})
	s.at = l.history.Now()
	return service
}

// BulkInstances returns an ephemeral instance that stays registered in each of n services of the bulk.
func (l *Load) BulkInstances(n int) (list []*Instance) {
	for _, in := range l.history.All() {
		if state, sure := l.history.settled(in); len(list) < n && isBulk(in.Service) && !in.Persistent && sure && state.op == Register {
			list = append(list, in)
		}
	}
	return list
}

func (e *Endpoint) putChecker(service int) error {
	return e.Do(http.MethodPut, "/v1/ns/cluster?"+e.Variety.Params(service)+"&clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker="+
		url.QueryEscape(`{"type":"NONE"}`), nil, WriteTimeout, nil)
}

func (e *Endpoint) putSettings(service, edit int) error {
	return e.Do(http.MethodPut, fmt.Sprintf("/v1/ns/service?%s&protectThreshold=%v&metadata=%s%%3D%d", e.Variety.Params(service), bulkThreshold, EditKey, edit), nil, WriteTimeout, nil)
}

// shownSettings are the settings that a node shows for a persistent service of the bulk.
type shownSettings struct {
	Edit      string
	Threshold float32
	Checker   string
}

func (s *settings) shown() shownSettings {
	return shownSettings{strconv.Itoa(s.edit), bulkThreshold, "NONE"}
}

func (e *Endpoint) getSettings(service int) (s shownSettings, err error) {
	var detail struct {
		Service struct {
			ProtectThreshold float32
			Metadata         map[string]string
		}
		Clusters []struct {
			Name          string
			HealthChecker struct{ Type string }
		}
	}
	err = e.Get("/v1/ns/catalog/service?"+e.Variety.Params(service), &detail)
	s.Edit, s.Threshold = detail.Service.Metadata[EditKey], detail.Service.ProtectThreshold
	for _, c := range detail.Clusters {
		if c.Name != twinCluster {
			s.Checker = c.HealthChecker.Type
		}
	}
	return s, err
}
