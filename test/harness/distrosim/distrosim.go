// Package distrosim runs unit tests against the Java nodes of package distrotest in virtual time, on a
// simulated network. Such a test opens no socket, and its result does not depend on the machine's speed.
package distrosim

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/sys/network"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/simnet"
)

// T is a test with its own network. Only its context and its clients reach the nodes.
type T struct {
	*testing.T
	Transport http.RoundTripper

	net   *simnet.Network
	own   network.Network            // of the code under test
	hosts map[string]network.Network // by address
}

// Run runs test in a [synctest] bubble.
func Run(t *testing.T, test func(*T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		sim := &T{T: t, net: simnet.New(1), hosts: map[string]network.Network{}}
		t.Cleanup(func() { time.Sleep(time.Minute) }) // abandoned requests must time out before the bubble ends
		sim.own = sim.boot("test").Network()
		sim.Transport = &http.Transport{DialContext: sim.own.DialFunc(), MaxIdleConnsPerHost: 8}
		test(sim)
	})
}

func (t *T) boot(name string) *simnet.Host {
	host := t.net.Boot(name)
	t.Cleanup(host.Kill)
	return host
}

// Context is like [testing.T.Context], and carries the network.
func (t *T) Context() context.Context { return network.With(t.T.Context(), t.own) }

// HTTP returns a new HTTP client.
func (t *T) HTTP() *http.Client { return &http.Client{Transport: t.Transport} }

// Client returns a new client for Java nodes.
func (t *T) Client() *distro.Client { return &distro.Client{HTTP: t.HTTP()} }

// Addresses returns the sorted addresses of n new machines, on which nothing listens yet.
func (t *T) Addresses(n int) []string {
	addresses := make([]string, n)
	for i := range addresses {
		host := t.boot(fmt.Sprint("node", len(t.hosts)))
		addresses[i] = net.JoinHostPort(host.IP(), "8848")
		t.hosts[addresses[i]] = host.Network()
	}
	slices.Sort(addresses)
	return addresses
}

// Start is like [distrotest.Start], at one of the [T.Addresses].
func (t *T) Start(address string, members []string, o distrotest.Options) *distrotest.Node {
	t.Helper()
	o.Network = t.hosts[address]
	return distrotest.Start(t, address, members, o)
}

// Cluster starts n Java nodes that know each other and share a new raft group.
func (t *T) Cluster(n int, o distrotest.Options) (nodes []*distrotest.Node) {
	t.Helper()
	o.Raft = distrotest.NewRaft()
	addresses := t.Addresses(n)
	for _, address := range addresses {
		nodes = append(nodes, t.Start(address, addresses, o))
	}
	return nodes
}

// Serve runs a handler on a new machine until the test ends, and returns its address.
func (t *T) Serve(handler http.Handler) string {
	t.Helper()
	address := t.Addresses(1)[0]
	t.ServeAt(address, handler)
	return address
}

// ServeAt is like Serve, at one of the [T.Addresses].
func (t *T) ServeAt(address string, handler http.Handler) {
	t.Helper()
	listener, err := t.hosts[address].Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

// Send sends a client's request without a body. target is a path with its query.
func (t *T) Send(address, method, target string) (proctest.Response, error) {
	request, err := http.NewRequest(method, "http://"+address+target, nil)
	if err != nil {
		return proctest.Response{}, err
	}
	response, err := t.HTTP().Do(request)
	if err != nil {
		return proctest.Response{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return proctest.Response{Code: response.StatusCode, Body: string(body)}, err
}

// Intercept returns an HTTP client that calls before with each request. If that returns an error, the
// request fails with it, and is not sent.
func (t *T) Intercept(before func(*http.Request) error) *http.Client {
	return &http.Client{Transport: RoundTripFunc(func(r *http.Request) (*http.Response, error) {
		if err := before(r); err != nil {
			return nil, err
		}
		return t.Transport.RoundTrip(r)
	})}
}

// RoundTripFunc adapts a function to [http.RoundTripper].
type RoundTripFunc func(*http.Request) (*http.Response, error)

// RoundTrip calls f.
func (f RoundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }
