package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/localcluster"
	"nactor/internal/nacosclient"
)

var services = [...]string{"orders", "payments", "users", "cart", "catalog", "search", "stock", "shipping", "reviews", "mail"}

const (
	instancesPerService = 3
	instanceCount       = len(services) * instancesPerService
	requestInterval     = 50 * time.Millisecond // per service
	requestTimeout      = 15 * time.Second      // a timeout is wrong, so allow for a busy machine
)

// load acts as the 1.x clients of all services, and checks the responses.
type load struct {
	nodes []*nacosclient.Client
	// restarts counts, for each node, the starts and ends of its replacements. It is odd during one.
	restarts []atomic.Int64

	mu     sync.Mutex
	counts counts
}

// counts is the result of a load.
type counts struct {
	heartbeats, queries int
	failedOver          int // sent to a second node, because the first was being replaced
	wrong               int
	firstWrong          error
}

func (c counts) String() string {
	return fmt.Sprintf("%d requests, %d wrong (%d heartbeats, %d queries; %d failed over to another node)",
		c.heartbeats+c.queries, c.wrong, c.heartbeats, c.queries, c.failedOver)
}

func (c counts) err() error {
	if c.wrong == 0 {
		return nil
	}
	return fmt.Errorf("%d requests got a wrong response or none; the first: %w", c.wrong, c.firstWrong)
}

func newLoad(addrs []string) *load {
	l := &load{restarts: make([]atomic.Int64, len(addrs))}
	shared := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: len(services)}}
	for _, addr := range addrs {
		l.nodes = append(l.nodes, nacosclient.New(addr, nacosclient.Options{HTTP: shared, Timeout: requestTimeout}))
	}
	return l
}

// portOf returns the port of a service's instance. Nothing connects to it, because an ephemeral
// instance has no health check.
func portOf(service, instance int) int { return 8001 + 10*service + instance }

func instanceParams(service, instance int) url.Values {
	return url.Values{"serviceName": {services[service]}, "ip": {"127.0.0.1"}, "port": {strconv.Itoa(portOf(service, instance))}}
}

// register registers all instances, and waits until every node lists them.
func (l *load) register(ctx context.Context) error {
	for s := range services {
		for i := range instancesPerService {
			if _, err := l.nodes[i%len(l.nodes)].Form(ctx, http.MethodPost, "/v1/ns/instance", instanceParams(s, i)); err != nil {
				return fmt.Errorf("register an instance: %w", err)
			}
		}
	}
	for s := range services {
		for _, node := range l.nodes {
			if err := localcluster.Await(ctx, func() error { return query(ctx, node, s) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// run sends heartbeats and queries to all nodes in turn, until ctx is done.
func (l *load) run(ctx context.Context) {
	var clients sync.WaitGroup
	defer clients.Wait()
	for s := range services {
		clients.Go(func() {
			tick := time.NewTicker(requestInterval)
			defer tick.Stop()
			for round := 0; ; round++ {
				l.round(ctx, s, round)
				select {
				case <-tick.C:
				case <-ctx.Done():
					return
				}
			}
		})
	}
}

// round sends a query for a service and, in every tenth round, the heartbeats of its instances.
func (l *load) round(ctx context.Context, service, round int) {
	l.send(ctx, &l.counts.queries, round, func(node *nacosclient.Client) error { return query(ctx, node, service) })
	if round%10 != 0 {
		return
	}
	for i := range instancesPerService {
		l.send(ctx, &l.counts.heartbeats, round+i, func(node *nacosclient.Client) error { return heartbeat(ctx, node, service, i) })
	}
}

// replacing lets a node be down until done is called.
func (l *load) replacing(node int) (done func()) {
	l.restarts[node].Add(1)
	return func() { l.restarts[node].Add(1) }
}

// try sends a request to a node. excused reports that it failed because the node was being replaced.
func (l *load) try(node int, request func(*nacosclient.Client) error) (excused bool, err error) {
	before := l.restarts[node].Load()
	err = request(l.nodes[node])
	return isDown(err) && (before%2 == 1 || l.restarts[node].Load() != before), err
}

// send sends a request and counts its result. Like a Nacos client, it tries the next node if one is
// being replaced. Any other failure is wrong, whatever the next node would respond.
func (l *load) send(ctx context.Context, sent *int, firstNode int, request func(*nacosclient.Client) error) {
	excused, err := l.try(firstNode%len(l.nodes), request)
	failedOver := excused
	for i := 1; i < len(l.nodes) && excused; i++ {
		excused, err = l.try((firstNode+i)%len(l.nodes), request)
	}
	if ctx.Err() != nil {
		return // canceled, not failed
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	*sent++
	if failedOver {
		l.counts.failedOver++
	}
	if err != nil {
		l.counts.wrong++
	}
	if l.counts.firstWrong == nil {
		l.counts.firstWrong = err
	}
}

// isDown reports whether err comes from a node that is stopped, stopping or starting.
func isDown(err error) bool {
	status, ok := errors.AsType[*nacosclient.StatusError](err)
	return ok && status.Status == http.StatusServiceUnavailable || errors.As(err, new(*nacosclient.TransportError))
}

func (l *load) snapshot() counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts
}

// heartbeat returns an error unless the node knows the instance. It sends a light heartbeat,
// because a full one would register a lost instance again and so hide the loss.
func heartbeat(ctx context.Context, node *nacosclient.Client, service, instance int) error {
	body, err := node.Form(ctx, http.MethodPut, "/v1/ns/instance/beat", instanceParams(service, instance))
	if err != nil {
		return err
	}
	const accepted = 10200
	var resp struct{ Code int }
	err = json.Unmarshal(body, &resp)
	if err != nil || resp.Code != accepted {
		return fmt.Errorf("%s rejected a heartbeat of %s: %s", node.Name(), services[service], body)
	}
	return nil
}

// query returns an error unless the node lists exactly the service's instances, all of them healthy.
func query(ctx context.Context, node *nacosclient.Client, service int) error {
	body, err := node.Get(ctx, "/v1/ns/instance/list", url.Values{"serviceName": {services[service]}})
	if err != nil {
		return err
	}
	var got, want instanceList
	if err := json.Unmarshal(body, &got); err != nil {
		return fmt.Errorf("%s sent an invalid list of %s: %w", node.Name(), services[service], err)
	}
	for i := range instancesPerService {
		want.Hosts = append(want.Hosts, host{"127.0.0.1", portOf(service, i), true})
	}
	if !slices.Equal(got.describe(), want.describe()) {
		return fmt.Errorf("%s lists %s as %q, not %q", node.Name(), services[service], got.describe(), want.describe())
	}
	return nil
}

// instanceList is the response to a query.
type instanceList struct{ Hosts []host }

type host struct {
	IP      string
	Port    int
	Healthy bool
}

// describe returns the address and health of each instance, sorted.
func (l instanceList) describe() []string {
	var out []string
	for _, h := range l.Hosts {
		health := "unhealthy"
		if h.Healthy {
			health = "healthy"
		}
		out = append(out, fmt.Sprintf("%s:%d %s", h.IP, h.Port, health))
	}
	slices.Sort(out)
	return out
}
