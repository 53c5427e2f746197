package nacos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

const (
	beatInterval      = 7 * time.Second // Nacos marks an instance unhealthy after 15 s
	unhealthyInterval = 10 * time.Second
	// If an application may have registered the same address on the remote, the record disappears
	// when the application deregisters, and the bridge must recreate it immediately. Such records
	// are therefore polled more often for watchTime. The interval grows by watchIntervalPerRecord
	// for each record, which bounds the total request rate.
	minWatchInterval       = 250 * time.Millisecond
	watchIntervalPerRecord = 25 * time.Millisecond
	watchTime              = time.Minute

	tickInterval       = 50 * time.Millisecond
	maxConcurrentBeats = 16

	// appMark identifies the bridge's records in the field "app", which clients do not see.
	appMark = "nactor-bridge"
)

// httpPublisher registers instances on Nacos 1.x over HTTP and sends their heartbeats. Nacos 1.x
// keeps a single record per address, whoever registers it.
type httpPublisher struct {
	server *Server
	wg     sync.WaitGroup

	mu      sync.Mutex
	copies  map[naming.Key]map[naming.Addr]*instanceCopy
	foreign int // number of records that this bridge did not create
	err     error
}

// instanceCopy is an instance that must be registered on the remote, or removed from it.
type instanceCopy struct {
	in      *naming.Instance
	since   time.Time // when it entered its current state
	due     time.Time
	removed bool
	owned   bool // the bridge created the record, as far as it knows
	dirty   bool // the instance has changed and must be registered again
	busy    bool
}

func newHTTPPublisher(ctx context.Context, s *Server) *httpPublisher {
	b := &httpPublisher{server: s, copies: map[naming.Key]map[naming.Addr]*instanceCopy{}}
	b.wg.Go(func() { b.run(ctx) })
	return b
}

// Wait implements [Publisher].
func (b *httpPublisher) Wait() { b.wg.Wait() }

// Problem implements [Publisher].
func (b *httpPublisher) Problem() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// Park implements [Publisher]. It does nothing: records registered over HTTP outlive the publisher
// anyway.
func (b *httpPublisher) Park(context.Context) Parked { return nil }

// Withdraw implements [Publisher].
func (b *httpPublisher) Withdraw(ctx context.Context) {
	b.mu.Lock()
	for _, byAddr := range b.copies {
		for _, c := range byAddr {
			c.remove()
		}
	}
	b.mu.Unlock()
	t := time.NewTicker(tickInterval)
	defer t.Stop()
	for {
		b.mu.Lock()
		remaining := len(b.copies)
		b.mu.Unlock()
		if remaining == 0 {
			return
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// remove schedules the deletion of the record after [ListLag], by which time the server's list
// shows whether an application has taken the record over. An application that moves back to the
// remote registers there just before it deregisters locally.
func (c *instanceCopy) remove() {
	if !c.removed {
		c.removed, c.since, c.due = true, time.Now(), time.Now().Add(ListLag)
	}
}

// Publish implements [Publisher].
func (b *httpPublisher) Publish(key naming.Key, all []*naming.Instance) {
	b.mu.Lock()
	defer b.mu.Unlock()
	byAddr := b.copies[key]
	if byAddr == nil {
		byAddr = map[naming.Addr]*instanceCopy{}
		b.copies[key] = byAddr
	}
	desired := map[naming.Addr]bool{}
	for _, in := range all {
		desired[in.Addr()] = true
		switch c := byAddr[in.Addr()]; {
		case c == nil:
			byAddr[in.Addr()] = &instanceCopy{in: in, since: time.Now()}
		case c.removed:
			c.in, c.removed, c.dirty, c.since, c.due = in, false, true, time.Now(), time.Time{}
		case !sameRecord(c.in, in):
			c.in, c.dirty, c.due = in, true, time.Time{}
		}
	}
	for addr, c := range byAddr {
		if !desired[addr] {
			c.remove()
		}
	}
	if len(byAddr) == 0 {
		delete(b.copies, key)
	}
}

func sameRecord(a, b *naming.Instance) bool {
	return a.SameAttributes(b) && a.Healthy == b.Healthy
}

// run syncs each copy when it is due, until ctx is done.
func (b *httpPublisher) run(ctx context.Context) {
	t := time.NewTicker(tickInterval)
	defer t.Stop()
	var beats errgroup.Group
	beats.SetLimit(maxConcurrentBeats)
	defer beats.Wait()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		for _, task := range b.takeDue(time.Now()) {
			beats.Go(func() error {
				owned, err := b.server.syncCopy(ctx, task)
				b.finish(task, owned, err)
				return nil // the copy keeps its error
			})
		}
	}
}

// copyTask is a pending sync of one copy.
type copyTask struct {
	instanceCopy // snapshot of *live
	key          naming.Key
	live         *instanceCopy
}

// takeDue returns the copies that are due and marks them busy.
func (b *httpPublisher) takeDue(now time.Time) (out []copyTask) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.foreign = 0
	for key, byAddr := range b.copies {
		for _, c := range byAddr {
			if !c.owned && !c.removed {
				b.foreign++
			}
			if !c.busy && !c.due.After(now) {
				c.busy = true
				out = append(out, copyTask{*c, key, c})
			}
		}
	}
	return out
}

// finish records the result of a task and schedules the copy's next one.
func (b *httpPublisher) finish(task copyTask, owned bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c, now := task.live, time.Now()
	c.busy = false
	if err == nil && c.owned && !owned { // the application registered on the remote; it may be moving back
		c.since = now
	}
	changed := c.in != task.in || c.removed != task.removed
	switch {
	case err != nil:
		c.due = now.Add(retryBackoff)
	case changed:
		c.owned = owned
	case c.removed:
		byAddr := b.copies[task.key]
		delete(byAddr, c.in.Addr())
		if len(byAddr) == 0 {
			delete(b.copies, task.key)
		}
	default:
		c.owned, c.dirty = owned, false
		pause := beatInterval
		if task.dirty && owned { // a change of health takes a second request
			pause = ListLag
		} else if !c.in.Healthy {
			pause = unhealthyInterval
		} else if !owned && now.Sub(c.since) < watchTime {
			pause = min(max(minWatchInterval, time.Duration(b.foreign)*watchIntervalPerRecord), beatInterval)
		}
		c.due = now.Add(pause)
	}
	b.err = err
}

// syncCopy creates, renews or deletes the record of a copy. It reports whether the bridge owns the
// resulting record.
func (s *Server) syncCopy(ctx context.Context, task copyTask) (owned bool, err error) {
	query := api.InstanceParams(task.key, task.in, false)
	// An application that was killed leaves its remote record behind, and the bridge's heartbeats
	// would keep that stale record alive forever. So the record is checked, and overwritten if it
	// differs.
	maybeOrphaned := !task.owned && !task.removed && task.in.Healthy && time.Since(task.since) >= watchTime
	if task.removed || task.dirty || !task.in.Healthy || maybeOrphaned {
		found, owned, err := s.lookupRecord(ctx, task.key, task.in)
		switch {
		case err != nil:
			return false, err
		case maybeOrphaned:
			task.in = keepOfflineState(task.in, found)
			task.owned, task.dirty = owned, found == nil || !sameRecord(found, task.in)
		case found != nil && !owned: // the application has registered on the remote itself
			return false, nil
		case task.removed && found != nil:
			_, err = s.Send(ctx, http.MethodDelete, "/v1/ns/instance", query)
			return false, err
		case found != nil && found.Healthy && !task.in.Healthy: // registering cannot change health: delete, and recreate next time
			_, err = s.Send(ctx, http.MethodDelete, "/v1/ns/instance", query)
			return true, err
		case task.removed:
			return false, nil
		}
	}
	if task.in.Healthy && !task.dirty {
		if known, err := s.API.Beat(ctx, task.key, task.in); known || err != nil {
			return task.owned, err
		}
	}
	query = api.InstanceParams(task.key, task.in, true)
	query.Set("app", appMark)
	_, err = s.Send(ctx, http.MethodPost, "/v1/ns/instance", query)
	return err == nil, err
}

// keepOfflineState returns what may overwrite a record, which may be nil. A record that an operator
// has edited looks like an orphan, and the bridge merges operators' offline states separately.
func keepOfflineState(in, record *naming.Instance) *naming.Instance {
	asRegistered := in.Enabled == in.Base().Enabled
	if record == nil || record.Enabled && asRegistered { // at most the application has changed it
		return in
	}
	out := *in
	out.Enabled = record.Enabled
	return &out
}

// lookupRecord returns the record of an address, or nil, and whether a bridge created it.
func (s *Server) lookupRecord(ctx context.Context, key naming.Key, in *naming.Instance) (found *naming.Instance, owned bool, err error) {
	const allInOnePage = "100000"
	body, err := s.Get(ctx, "/v1/ns/catalog/instances", url.Values{
		"namespaceId": {key.Namespace},
		"serviceName": {key.Grouped()},
		"clusterName": {in.Cluster},
		"pageNo":      {"1"},
		"pageSize":    {allInOnePage},
	})
	if api.ServiceNotFound(err, key) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	var page struct {
		List []wire.Instance
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return nil, false, fmt.Errorf("read the instances of service %s: %w", key.Grouped(), err)
	}
	for _, host := range page.List {
		if host.IP == in.IP && host.Port == in.Port {
			return toNaming(&host), host.App == appMark, nil
		}
	}
	return nil, false, nil
}
