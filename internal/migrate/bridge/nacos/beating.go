package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
)

const (
	beatEvery = 7 * time.Second // Nacos gives up after 15 s
	illEvery  = 10 * time.Second
	// While an application may have registered an address there too, its record goes with the application, and has to be made again at once.
	// So that is looked at more often, for watchTime, but not with more than 1/watchPause requests a second.
	watchLeast = 250 * time.Millisecond
	watchPause = 25 * time.Millisecond
	watchTime  = time.Minute

	beatPause = 50 * time.Millisecond
	beatsOnce = 16 // requests at a time

	// mark says in the field "app", which clients do not see, that a record is the bridge's.
	mark = "nactor-bridge"
)

// beating registers instances at a server of 1.x, over HTTP with heartbeats. There is one record of an address, whoever registers it.
type beating struct {
	server *Server
	wg     sync.WaitGroup

	mu     sync.Mutex
	copies map[naming.Key]map[naming.Addr]*copied
	theirs int // records that this bridge has not made
	err    error
}

// copied is an instance that has to be there, or has to go.
type copied struct {
	in    *naming.Instance
	since time.Time // that is so
	due   time.Time
	ended bool
	made  bool // the bridge has made the record, as far as it knows
	write bool // the record has to be made again: it has changed
	busy  bool
}

func newBeating(ctx context.Context, s *Server) *beating {
	b := &beating{server: s, copies: map[naming.Key]map[naming.Addr]*copied{}}
	b.wg.Go(func() { b.run(ctx) })
	return b
}

// Wait implements [Publisher].
func (b *beating) Wait() { b.wg.Wait() }

// Problem implements [Publisher].
func (b *beating) Problem() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// Park implements [Publisher]: everything stays as it is without heartbeats.
func (b *beating) Park(context.Context) {}

// Withdraw implements [Publisher].
func (b *beating) Withdraw(ctx context.Context) {
	b.mu.Lock()
	for _, its := range b.copies {
		for _, c := range its {
			c.end()
		}
	}
	b.mu.Unlock()
	t := time.NewTicker(beatPause)
	defer t.Stop()
	for {
		b.mu.Lock()
		left := len(b.copies)
		b.mu.Unlock()
		if left == 0 {
			return
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// end has a record go, when the server shows whose it is: an application that goes back registers there just before it leaves here.
func (c *copied) end() {
	if !c.ended {
		c.ended, c.since, c.due = true, time.Now(), time.Now().Add(ShowsLate)
	}
}

// Publish implements [Publisher].
func (b *beating) Publish(key naming.Key, all []*naming.Instance) {
	b.mu.Lock()
	defer b.mu.Unlock()
	its := b.copies[key]
	if its == nil {
		its = map[naming.Addr]*copied{}
		b.copies[key] = its
	}
	wanted := map[naming.Addr]bool{}
	for _, in := range all {
		wanted[in.Addr()] = true
		switch c := its[in.Addr()]; {
		case c == nil:
			its[in.Addr()] = &copied{in: in, since: time.Now()}
		case c.ended:
			c.in, c.ended, c.write, c.since, c.due = in, false, true, time.Now(), time.Time{}
		case !sameRecord(c.in, in):
			c.in, c.write, c.due = in, true, time.Time{}
		}
	}
	for addr, c := range its {
		if !wanted[addr] {
			c.end()
		}
	}
	if len(its) == 0 {
		delete(b.copies, key)
	}
}

func sameRecord(a, b *naming.Instance) bool {
	return a.Weight == b.Weight && a.Enabled == b.Enabled && a.Healthy == b.Healthy && a.Metadata.Equal(b.Metadata)
}

// run does what is due until ctx ends.
func (b *beating) run(ctx context.Context) {
	t := time.NewTicker(beatPause)
	defer t.Stop()
	free := make(chan struct{}, beatsOnce)
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		for _, w := range b.take(time.Now()) {
			free <- struct{}{}
			wg.Go(func() {
				made, err := b.server.keep(ctx, w)
				b.kept(w, made, err)
				<-free
			})
		}
	}
}

// work is something to do about a copy.
type work struct {
	copied // as it was then
	key    naming.Key
	of     *copied
}

// take returns what is due.
func (b *beating) take(now time.Time) (out []work) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.theirs = 0
	for key, its := range b.copies {
		for _, c := range its {
			if !c.made && !c.ended {
				b.theirs++
			}
			if !c.busy && !c.due.After(now) {
				c.busy = true
				out = append(out, work{*c, key, c})
			}
		}
	}
	return out
}

// kept takes note of what became of it.
func (b *beating) kept(w work, made bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c, now := w.of, time.Now()
	c.busy = false
	if err == nil && c.made && !made { // the application has registered there: it may be moving back
		c.since = now
	}
	changed := c.in != w.in || c.ended != w.ended
	switch {
	case err != nil:
		c.due = now.Add(retryPause)
	case changed:
		c.made = made
	case c.ended:
		its := b.copies[w.key]
		if delete(its, c.in.Addr()); len(its) == 0 {
			delete(b.copies, w.key)
		}
	default:
		c.made, c.write = made, false
		pause := beatEvery
		if w.write && made { // a change of health takes a second request
			pause = ShowsLate
		} else if !c.in.Healthy {
			pause = illEvery
		} else if !made && now.Sub(c.since) < watchTime {
			pause = min(max(watchLeast, time.Duration(b.theirs)*watchPause), beatEvery)
		}
		c.due = now.Add(pause)
	}
	b.err = err
}

// Answers to a heartbeat.
const beatUnknown = 20404

// keep sees to it that there is a record, or none. It reports whether the bridge has made the one that is there.
func (s *Server) keep(ctx context.Context, w work) (made bool, err error) {
	query := address(w.key, w.in)
	// An application that was killed there leaves its record behind, which the heartbeats of the bridge would keep as it is for ever.
	inherited := !w.made && !w.ended && w.in.Healthy && time.Since(w.since) >= watchTime
	if w.ended || w.write || !w.in.Healthy || inherited {
		found, ours, err := s.marked(ctx, w.key, w.in)
		switch {
		case err != nil:
			return false, err
		case inherited:
			w.made, w.write = ours, found == nil || !sameRecord(found, w.in)
		case found != nil && !ours: // the application has registered there itself
			return false, nil
		case w.ended && found != nil:
			_, err = s.Send(ctx, http.MethodDelete, "/v1/ns/instance", query)
			return false, err
		case found != nil && found.Healthy && !w.in.Healthy: // no registration changes the health of a record, so it is made anew next time
			_, err = s.Send(ctx, http.MethodDelete, "/v1/ns/instance", query)
			return true, err
		case w.ended:
			return false, nil
		}
	}
	if w.in.Healthy && !w.write {
		body, err := s.Send(ctx, http.MethodPut, "/v1/ns/instance/beat", query)
		if err != nil {
			return w.made, err
		}
		var answer struct{ Code int }
		if err := json.Unmarshal(body, &answer); err != nil {
			return w.made, fmt.Errorf("read the answer to a heartbeat: %w", err)
		}
		if answer.Code != beatUnknown {
			return w.made, nil
		}
	}
	query = registration(w.key, w.in)
	query.Set("app", mark)
	_, err = s.Send(ctx, http.MethodPost, "/v1/ns/instance", query)
	return err == nil, err
}

// marked returns the record of an address, nil if there is none, and whether a bridge has made it.
func (s *Server) marked(ctx context.Context, key naming.Key, in *naming.Instance) (found *naming.Instance, ours bool, err error) {
	body, err := s.Get(ctx, "/v1/ns/catalog/instances", url.Values{"namespaceId": {key.Namespace}, "serviceName": {key.Grouped()}, "clusterName": {in.Cluster},
		"pageNo": {"1"}, "pageSize": {mostServices}})
	if refusal, ok := errors.AsType[*api.Refusal](err); ok && strings.Contains(refusal.Reason, "not found") {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	var page struct {
		List []struct {
			instance
			App string
		}
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return nil, false, fmt.Errorf("read the instances of service %s: %w", key.Grouped(), err)
	}
	for _, one := range page.List {
		if one.IP == in.IP && one.Port == in.Port {
			return one.naming(), one.App == mark, nil
		}
	}
	return nil, false, nil
}
