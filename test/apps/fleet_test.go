//go:build full && linux

package apps

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/loadtest"
)

const (
	oldSDK = "java-1.4.8"
	newSDK = "java-2.5.1"

	// A writer takes longer than settleTime for its entries, so that the audit sees a lost write
	// before the next one hides it.
	writerEntries = 50
	writeInterval = 2 * time.Second
	retryInterval = 250 * time.Millisecond

	subscribedServices = 300

	firstIP, secondIP, changingIP = "127.1.0.1", "127.1.0.2", "127.1.0.3"
)

// The states of an instance, as a list shows them.
const (
	unlisted = "unlisted"
	plain    = "weight 1, map[zone:a]"
	weighted = "weight 5, map[zone:b]"

	unhealthy = "unhealthy" // follows one of the others
)

// The kinds of writes.
const (
	registration    = "registration"
	oldRegistration = "1.4 registration"
	persistent      = "persistent instance"
	override        = "override"
	config          = "config"
)

// fleet is the rest of a company's registry, in the default namespace: official clients with many
// services, and an operator. Unlike package loadtest, it logs in and overrides what clients register.
type fleet struct {
	servers     *servers
	port        int // of all instances; it accepts health checks
	services    []*service
	changing    map[string][]*entry // by kind
	subscribers []*subscriber
	provider    *clienttest.Client
	consumer    *clienttest.Client // it keeps registering and deregistering
	journal     journal
}

type service struct {
	name      string
	instances map[string]*entry // by IP address
}

// startFleet fills the registry, and starts its writers and observers. Two clients run sdk, and one oldSDK.
func startFleet(t *testing.T, s *servers, sdk string) *fleet {
	if least := 4 * writerEntries; *servicesFlag < least {
		t.Fatalf("-apps.services must be at least %d", least)
	}
	f := &fleet{servers: s, port: loadtest.AcceptProbes(t), changing: map[string][]*entry{}}
	f.journal.reset()
	provider := f.startClient(t, sdk)
	consumer := f.startClient(t, sdk, inGroup(consumerGroup)...)
	f.provider, f.consumer = provider, consumer
	old := f.startClient(t, oldSDK)
	f.populate(t, provider, consumer, old)
	f.repair(t) // Nacos 1.4 can lose its first persistent writes, and a subscriber would keep the empty list
	t.Log(len(f.services), "services are registered")

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for client, step := range map[*clienttest.Client]int{consumer: 1, old: 3} {
		sub := &subscriber{Client: client, lists: map[*service][]clienttest.Host{}}
		f.subscribers = append(f.subscribers, sub)
		running.Go(func() { f.receive(t.Context(), sub) })
		for i := 0; i < min(subscribedServices, len(f.services)); i += step {
			sub.subscribe(t, f.services[i])
		}
	}
	for _, addr := range s.addrs {
		running.Go(func() { f.poll(t.Context(), addr) })
	}
	for _, entries := range f.changing {
		running.Go(func() { f.keepWriting(t.Context(), entries) })
	}
	return f
}

// inGroup returns the prefix for a command. Only root can choose its group.
func inGroup(id int) []string {
	if os.Geteuid() != 0 {
		return nil
	}
	return []string{"setpriv", "--keep-groups", fmt.Sprint("--regid=", id)}
}

func (f *fleet) startClient(t *testing.T, name string, prefix ...string) *clienttest.Client {
	// On two cores, the 1.4 client would send all heartbeats from one thread.
	sdk := clienttest.Named(name).Under(append(prefix, "env", "JDK_JAVA_OPTIONS=-XX:ActiveProcessorCount=8 -Xverify:none"))
	sdk.User = user
	sdk.Password = password
	return sdk.Start(t, f.servers.addrs, "")
}

// populate creates the services and configs. Each writer of instances has a block of the first services.
func (f *fleet) populate(t *testing.T, provider, consumer, old *clienttest.Client) {
	for i := range *servicesFlag {
		s := &service{name: fmt.Sprint("service-", i), instances: map[string]*entry{}}
		f.services = append(f.services, s)
		block := i / writerEntries
		if block == 0 {
			f.addPersistent(s, firstIP).mustSet(t, plain)
			f.addChanging(t, f.addPersistent(s, changingIP), plain, unlisted)
			continue
		}
		ip := firstIP
		f.addEphemeral(s, ip, provider).mustSet(t, plain)
		if i%10 == 0 {
			ip = secondIP
			f.addEphemeral(s, ip, old).mustSet(t, plain)
		}
		switch {
		case block == 1:
			f.addChanging(t, f.addEphemeral(s, changingIP, consumer), plain, unlisted)
		case block == 2:
			ownIP := fmt.Sprint("127.1.1.", i%writerEntries+1) // see avoidStaleReplicas
			f.addChanging(t, f.addEphemeral(s, ownIP, old), plain, unlisted)
		case block == 3:
			f.addChanging(t, f.addOverride(s, ip), weighted, unlisted)
		case i%13 == 0:
			f.addOverride(s, ip).mustSet(t, unlisted)
		case i%13 == 1:
			f.addOverride(s, ip).mustSet(t, weighted)
		}
	}
	for i := range writerEntries {
		publisher := []*clienttest.Client{consumer, old}[i%2]
		id := fmt.Sprint("config-", i)
		f.addChanging(t, &entry{kind: config, name: id, send: func(content string) error {
			_, err := publisher.Do(clienttest.Config("publishConfig", id, content))
			return err
		}}, "on", "off")
	}
}

// addChanging gives an entry to the writer of its kind. Neighbors start in opposite states.
func (f *fleet) addChanging(t *testing.T, e *entry, states ...string) {
	e.states = states
	e.mustSet(t, states[len(f.changing[e.kind])%2])
	f.changing[e.kind] = append(f.changing[e.kind], e)
}

func (s *service) add(kind, ip string, send func(state string) error) *entry {
	s.instances[ip] = &entry{kind: kind, name: ip + " in " + s.name, send: send}
	return s.instances[ip]
}

func (f *fleet) addEphemeral(s *service, ip string, c *clienttest.Client) *entry {
	kind := oldRegistration
	if c.SDK.GRPC {
		kind = registration
	}
	return s.add(kind, ip, func(state string) error {
		args := clienttest.Args{Op: "register", Service: s.name, IP: ip, Port: f.port, Cluster: "DEFAULT",
			Weight: 1, Metadata: map[string]string{"zone": "a"}, Enabled: true, Ephemeral: true}
		if state == unlisted {
			args.Op = "deregister"
		}
		_, err := c.Do(args)
		return err
	})
}

func (f *fleet) addPersistent(s *service, ip string) *entry {
	return s.add(persistent, ip, func(state string) error {
		method := "POST"
		if state == unlisted {
			method = "DELETE"
		}
		return f.writeInstance(method, s, ip, url.Values{"ephemeral": {"false"}, "metadata": {`{"zone":"a"}`}})
	})
}

// addOverride hands a registered instance to the operator, who edits it as Nacos's console does.
func (f *fleet) addOverride(s *service, ip string) *entry {
	registered := s.instances[ip]
	e := s.add(override, ip, func(state string) error {
		return f.writeInstance("PUT", s, ip, url.Values{"enabled": {fmt.Sprint(state != unlisted)}, "weight": {"5"}, "metadata": {`{"zone":"b"}`}})
	})
	e.overridden = registered
	return e
}

func (f *fleet) writeInstance(method string, s *service, ip string, params url.Values) error {
	params.Set("serviceName", s.name)
	params.Set("ip", ip)
	params.Set("port", fmt.Sprint(f.port))
	_, err := f.servers.requestAt(f.anyNode(), method, "/ns/instance", params)
	return err
}

func (f *fleet) anyNode() string { return f.servers.addrs[rand.IntN(len(f.servers.addrs))] }

// keepWriting switches one entry after the other to its other state.
func (f *fleet) keepWriting(ctx context.Context, entries []*entry) {
	for i := 0; sleep(ctx, writeInterval); i++ {
		e := entries[i%len(entries)]
		began := time.Now()
		other := func(state string) string { return e.states[1-slices.Index(e.states, state)] }
		if e.update(ctx, other) == nil {
			f.journal.addWrite(e.kind, time.Since(began))
		}
	}
}

// repair repeats lost writes until the audit passes, so that a phase is not blamed for the one before.
func (f *fleet) repair(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout/2)
	defer cancel()
	for lost := f.audit(t, f.anyNode); len(lost) > 0; lost = f.audit(t, f.anyNode) {
		t.Logf("repeating %d writes; %v", len(lost), lost[0])
		for _, m := range lost {
			must(t, m.entry.repeat(ctx))
		}
		if !sleep(ctx, visible) {
			t.Fatal("the lists stay wrong")
		}
	}
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// retry returns nil once try succeeds, or its last error when ctx ends.
func retry(ctx context.Context, try func() error) error {
	for {
		if err := try(); err == nil || !sleep(ctx, retryInterval) {
			return err
		}
	}
}
