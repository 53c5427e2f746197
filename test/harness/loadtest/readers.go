package loadtest

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"nactor/test/harness/proctest"
)

// readers is the number of concurrent readers per node.
const readers = 2

// startReaders starts readers that list all services on one node in a loop.
func (l *Load) startReaders(n *Endpoint) {
	done := new(atomic.Int64)
	l.rounds.Store(n.id, done)
	l.runReaders(n, l.Lists, done, func(turn int) int { return l.listed[turn%len(l.listed)] })
}

// runReaders starts readers that list the service of each turn, at a rate per second, and count that.
func (l *Load) runReaders(n *Endpoint, rate int, done *atomic.Int64, service func(turn int) int) {
	for i := range readers {
		l.wg.Go(func() {
			tick := time.NewTicker(time.Second * readers / time.Duration(rate))
			defer tick.Stop()
			for turn := i; ; turn += readers {
				select {
				case <-tick.C:
				case <-l.stop:
					return
				}
				r := l.read(n, service(turn))
				done.Add(1)
				if r.err != "" && !Pause(50*time.Millisecond, l.stop) {
					return
				}
			}
		})
	}
}

// read lists a service, and records that in the history.
func (l *Load) read(n *Endpoint, service int) read {
	r := read{node: n.id, service: service, call: l.history.Now()}
	var err error
	if r.listed, r.source, err = n.list(service); err != nil {
		r.err = err.Error()
	}
	r.ret = l.history.Now()
	l.history.addRead(r)
	return r
}

// Steady waits until all instances are registered and send heartbeats, and each reader has seen
// all services. Then the official clients subscribe.
func (l *Load) Steady() {
	registered := make(chan struct{})
	go func() { l.first.Wait(); close(registered) }()
	proctest.Eventually(l.t, 5*proctest.Timeout, "all instances are registered", func() bool { return closed(registered) })
	proctest.Eventually(l.t, proctest.Timeout, "enough writes are acknowledged", func() bool { return l.history.acknowledged() >= 2*l.Instances })
	l.readAll()
	for _, c := range l.sdks {
		l.subscribe(c)
	}
}

// ReadBack waits until the readers have read what was written so far.
func (l *Load) ReadBack() {
	l.Sleep(l.history.replicationDelay() + MaxStall)
	l.readAll()
}

// readAll waits until the readers of each node in use have listed all services once more.
func (l *Load) readAll() { l.awaitReads(len(l.listed)) }

// ReadSome waits until a read that has begun after the call has ended at each node in use.
func (l *Load) ReadSome() { l.awaitReads(readers + 1) }

func (l *Load) awaitReads(n int) {
	before := map[int]int64{}
	l.forEachNode(func(id int, lists int64) { before[id] = lists })
	proctest.Eventually(l.t, time.Minute, "all nodes are read", func() error {
		var err error
		l.forEachNode(func(id int, lists int64) {
			if lists-before[id] < int64(n) {
				err = errors.New("not yet")
			}
		})
		return err
	})
}

func (l *Load) forEachNode(f func(id int, lists int64)) {
	for _, n := range *l.targets.Load() {
		lists, _ := l.rounds.Load(n.id)
		f(n.id, lists.(*atomic.Int64).Load())
	}
}

// Registered returns the instances that are registered and kept alive.
func (l *Load) Registered() (all []*Instance) {
	for in := range l.registered.Range {
		all = append(all, in.(*Instance))
	}
	return all
}

// Missing returns the registered instances that a node does not list, or lists as unhealthy
// although they must be healthy.
func (l *Load) Missing(n *Endpoint) (missing []*Instance, err error) {
	want := map[int][]*Instance{}
	for _, in := range l.Registered() {
		if !in.Disabled && !l.history.Indeterminate(in) {
			want[in.Service] = append(want[in.Service], in)
		}
	}
	for service, instances := range want {
		list, err := n.List(service)
		if err != nil {
			return nil, fmt.Errorf("list %s at node %d: %w", ServiceName(service), n.id, err)
		}
		for _, in := range instances {
			listed := slices.ContainsFunc(list, func(s ListedInstance) bool { return s.ID == in.ID && (s.healthy || in.Persistent && !in.managed) })
			if _, still := l.registered.Load(in); still && !listed {
				missing = append(missing, in)
			}
		}
	}
	return missing, nil
}

// Complete returns an error unless nothing is [Load.Missing] at any of the nodes.
func (l *Load) Complete(nodes ...*Endpoint) error {
	for _, n := range nodes {
		missing, err := l.Missing(n)
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			return fmt.Errorf("node %d lacks %d healthy instances, such as %s", n.id, len(missing), missing[0].describeAll())
		}
	}
	return nil
}
