//go:build full && linux

package apps

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

const (
	pollInterval = 100 * time.Millisecond
	firstQueries = 100 // follow a failed query without a break, to catch a server that starts with too little
)

// compare returns what is wrong in a list of the service.
func (s *service) compare(observer string, list []clienttest.Host, at time.Time) (wrong []mismatch) {
	for ip, e := range s.instances {
		wrong = append(wrong, e.compare(observer, stateIn(list, ip), at)...)
	}
	return wrong
}

func stateIn(list []clienttest.Host, ip string) string {
	var state []string // an instance that is listed twice has no valid state
	for _, h := range list {
		if h.IP != ip || !h.Enabled {
			continue
		}
		state = append(state, fmt.Sprintf("weight %g, %v", h.Weight, h.Metadata))
		if !h.Healthy {
			state = append(state, unhealthy)
		}
	}
	if state == nil {
		return unlisted
	}
	return strings.Join(state, ", ")
}

// fromNacos1 reports whether Nacos 1.x has served a list. Later versions and Nactor add a field.
func fromNacos1(list string) bool { return list != "" && !strings.Contains(list, `"allIPs"`) }

// query compares a node's list with the writes.
func (f *fleet) query(addr string, s *service) (observed, error) {
	began := time.Now()
	body, err := f.servers.requestAt(addr, "GET", "/ns/instance/list", url.Values{"serviceName": {s.name}})
	if err != nil {
		return observed{}, err
	}
	var list struct{ Hosts []clienttest.Host }
	if err := json.Unmarshal([]byte(body), &list); err != nil {
		return observed{}, err
	}
	return observed{at: time.Now(), wrong: s.compare(addr, list.Hosts, began), nacos1: fromNacos1(body)}, nil
}

// poll queries random services on a node, and records its outages.
func (f *fleet) poll(ctx context.Context, addr string) {
	lastResponse := time.Now()
	successes := firstQueries // since the last failure
	for ctx.Err() == nil {
		list, err := f.query(addr, f.services[rand.IntN(len(f.services))])
		if err != nil {
			successes = 0
			sleep(ctx, pollInterval)
			continue
		}
		if successes == 0 {
			f.journal.addOutage(addr, span{lastResponse, time.Now()})
		}
		lastResponse = time.Now()
		f.journal.addList(list)
		successes++
		if successes > firstQueries {
			sleep(ctx, pollInterval)
		}
	}
}

// subscriber is an official client, with the last list that its listener got for each subscription.
type subscriber struct {
	*clienttest.Client
	mu    sync.Mutex
	lists map[*service][]clienttest.Host
}

func (sub *subscriber) subscribe(t *testing.T, s *service) {
	sub.store(s, nil)
	proctest.Eventually(t, proctest.Timeout, "a client subscribes", func() error {
		_, err := sub.Do(clienttest.Args{Op: "subscribe", Service: s.name})
		return err
	})
}

func (sub *subscriber) store(s *service, list []clienttest.Host) {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	sub.lists[s] = list
}

// queryInterval returns how old a list may be. A new server pushes to a 1.4 client only after its next query.
func (sub *subscriber) queryInterval(list []clienttest.Host) time.Duration {
	switch {
	case sub.SDK.GRPC:
		return 0
	case len(list) == 0: // the client takes that for a failure, and backs off
		return time.Minute
	}
	return 10 * time.Second
}

func (sub *subscriber) audit() (wrong []mismatch) {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	for s, list := range sub.lists {
		for _, m := range s.compare(sub.SDK.Name, list, time.Now().Add(-sub.queryInterval(list))) {
			m.at = time.Now()
			wrong = append(wrong, m)
		}
	}
	return wrong
}

func (f *fleet) receive(ctx context.Context, sub *subscriber) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-sub.Pushes:
			s := f.services[slices.IndexFunc(f.services, func(s *service) bool { return s.name == p.Service })]
			sub.store(s, p.Hosts)
			f.journal.addList(observed{subscription{sub, s}, p.At, s.compare(sub.SDK.Name, p.Hosts, p.At), fromNacos1(p.Raw)})
		}
	}
}

// audit returns one mismatch for each entry that is wrong on a node that pick returns, or at a subscriber.
func (f *fleet) audit(t *testing.T, pick func() string) (lost []mismatch) {
	for _, e := range f.changing[config] {
		proctest.Eventually(t, proctest.Timeout, "a node has "+e.name, func() error {
			addr := pick()
			began := time.Now()
			content, err := f.servers.requestAt(addr, "GET", "/cs/configs", url.Values{"group": {clienttest.Group}, "dataId": {e.name}})
			if err == nil {
				lost = append(lost, e.compare(addr, content, began)...)
			}
			return err
		})
	}
	for _, s := range f.services {
		proctest.Eventually(t, proctest.Timeout, "a node lists "+s.name, func() error {
			list, err := f.query(pick(), s)
			lost = append(lost, list.wrong...)
			return err
		})
	}
	for _, sub := range f.subscribers {
		lost = append(lost, sub.audit()...)
	}
	slices.SortStableFunc(lost, func(a, b mismatch) int { return strings.Compare(a.entry.name, b.entry.name) })
	return slices.CompactFunc(lost, func(a, b mismatch) bool { return a.entry == b.entry })
}
