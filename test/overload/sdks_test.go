//go:build ci || full

package overload

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// What the table "What clients do" in docs/limits.md says an application must retry itself. All other SDKs recover.
var (
	failsToStart      = []string{"python-2.0.9", "rust-0.8.3"} // if its connection is closed
	dropsRegistration = []string{"go-1.1.6"}
)

// subscriptions is how many services each SDK has subscribed to before it is rejected.
const subscriptions = 50

// app is an official client, and what its listeners have received.
type app struct {
	*clienttest.Client
	name string
	seen map[string]bool // a config's content, or a service that has an instance
}

// The official clients are rejected by a full node, which then gets more memory.
func TestRejectedSDKs(t *testing.T) {
	c := startNodes(t, 1, 0, 256)
	sdks := slices.Concat(clienttest.SDKs(), clienttest.Old)
	c.publish("first", "first 0")
	c.publish("second", "second 0")
	c.provide("provider", 1)
	var apps, late []*app
	for _, sdk := range sdks {
		apps = append(apps, &app{sdk.Start(t, c.http, ""), sdk.Name, map[string]bool{}})
		late = append(late, &app{sdk.Run(t), "late-" + sdk.Name, map[string]bool{}})
	}
	each(apps, func(a *app) {
		a.try(t, true, a.registration("old-"+a.name))
		a.listen(t, "first")
		for i := range subscriptions {
			if a.SDK.GRPC {
				a.try(t, true, clienttest.Args{Op: "subscribe", Service: fmt.Sprint("other-", i)})
			}
		}
	})
	c.awaitChange(apps, "first")

	c.fill()
	each(apps, func(a *app) {
		a.try(t, false, a.registration(a.name))
		_, _ = a.Do(clienttest.Args{Op: "subscribe", Service: "provider"}) // not all SDKs report that rejection
		a.listen(t, "second")
	})
	started := sync.Map{}
	each(late, func(a *app) {
		_, err := a.Do(clienttest.Args{Op: "create", Servers: c.http[0], Dir: t.TempDir()})
		if fails := slices.Contains(failsToStart, a.SDK.Name); fails != (err != nil) {
			t.Errorf("%s starts with the error %v", a.name, err)
		} else if !fails {
			started.Store(a, nil)
			a.try(t, false, a.registration(a.name))
		}
	})
	late = slices.DeleteFunc(late, func(a *app) bool { _, ok := started.Load(a); return !ok })

	const subscribeRequests = `grpc_server_requests_seconds_count{requestClass="SubscribeServiceRequest"}`
	before, until := c.sum(subscribeRequests), time.Now().Add(15*time.Second)
	for range 2 { // the second is for a batch that surely has the rejected listener
		c.awaitChange(apps, "first")
	}
	time.Sleep(time.Until(until))
	perRetry := float64(time.Since(until)+15*time.Second) / float64(redoInterval)
	if n := c.sum(subscribeRequests) - before; n > perRetry*float64(len(apps)) {
		t.Errorf("%.0f subscription requests in the time of %.0f retries", n, perRetry)
	}
	for _, a := range apps {
		if !c.lists("old-"+a.name) || c.lists(a.name) {
			t.Errorf("%s: the full node must list its old instance, and only that", a.name)
		}
	}

	c.cgroups[0].LimitMemory(t, 1024)
	for _, a := range slices.Concat(apps, late) {
		if !slices.Contains(dropsRegistration, a.SDK.Name) {
			proctest.Eventually(t, proctest.Timeout, a.name+" is registered", func() bool { return c.lists(a.name) })
		}
	}
	c.provide("provider", 2)
	for _, a := range apps {
		proctest.Eventually(t, proctest.Timeout, a.name+" gets the providers", func() bool { return a.has("provider 2") })
	}
	c.awaitChange(apps, "second")
	c.awaitChange(apps, "first")
	for _, a := range apps {
		if !c.lists("old-"+a.name) || c.lists(a.name) == slices.Contains(dropsRegistration, a.SDK.Name) {
			t.Errorf("%s: its instances are not listed as the manual says", a.name)
		}
	}
}

func each(apps []*app, step func(*app)) {
	var wg sync.WaitGroup
	for _, a := range apps {
		wg.Go(func() { step(a) })
	}
	wg.Wait()
}

func (a *app) registration(service string) clienttest.Args {
	return clienttest.Args{Op: "register", Service: service, IP: "127.0.0.9", Port: 80, Cluster: "DEFAULT", Weight: 1, Ephemeral: true, Enabled: true}
}

// listens reports whether the SDK's runner supports configs.
func (a *app) listens() bool { return a.SDK.Language != "rust" }

func (a *app) listen(t *testing.T, id string) {
	if a.listens() {
		a.try(t, true, clienttest.Config("listenConfig", id, ""))
	}
}

func (a *app) try(t *testing.T, succeeds bool, args clienttest.Args) {
	if _, err := a.Do(args); succeeds != (err == nil) {
		t.Errorf("%s: %s %s returns the error %v", a.name, args.Op, args.Service, err)
	}
}

// has reports whether a listener has received a content, or a service's name and size.
func (a *app) has(what string) bool {
	for len(a.Pushes) > 0 {
		p := <-a.Pushes
		a.seen[p.Content], a.seen[fmt.Sprint(p.Service, " ", len(p.Hosts))] = true, true
	}
	return a.seen[what]
}

// awaitChange changes a config until all applications have noticed. Some SDKs take the content at the start of
// their listener for known.
func (c *cluster) awaitChange(apps []*app, id string) {
	c.t.Helper()
	var contents []string
	var last time.Time
	proctest.Eventually(c.t, proctest.Timeout, "all get a change of "+id, func() error {
		if time.Since(last) > 2*checkInterval {
			last = time.Now()
			contents = append(contents, fmt.Sprint(id, " ", last.UnixNano()))
			c.publish(id, contents[len(contents)-1])
		}
		for _, a := range apps {
			if a.listens() && !slices.ContainsFunc(contents, a.has) {
				return fmt.Errorf("%s has none", a.name)
			}
		}
		return nil
	})
}

// sendFrom sends a request from an address that is not the SDKs', which could use what its connection releases.
func (c *cluster) sendFrom(host byte, method, path string) ([]byte, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, 1, host)}}
	client := &fasthttp.HostClient{Addr: c.http[0], Dial: func(addr string) (net.Conn, error) { return dialer.Dial("tcp", addr) }}
	defer client.CloseIdleConnections()
	return send(client, method, path)
}

func (c *cluster) publish(id, content string) {
	c.t.Helper()
	if _, err := c.sendFrom(1, "POST", "/cs/configs?group=DEFAULT_GROUP&dataId="+id+"&content="+strings.ReplaceAll(content, " ", "+")); err != nil {
		c.t.Fatal(err)
	}
}

// lastingInstance returns the request that registers an instance which needs no heartbeats.
func lastingInstance(service string, port int, padding string) string {
	return fmt.Sprintf("/ns/instance?serviceName=%s&ip=127.0.0.9&port=%d&metadata=preserved.heart.beat.timeout%%3D900000,"+
		"preserved.ip.delete.timeout%%3D900000,pad%%3Dx%s", service, port, padding)
}

func (c *cluster) provide(service string, port int) {
	c.t.Helper()
	if _, err := c.sendFrom(1, "POST", lastingInstance(service, port, "")); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) lists(service string) bool {
	body, _ := c.sendFrom(1, "GET", "/ns/instance/list?serviceName="+service) // a failed query lists nothing
	return strings.Contains(string(body), `"port":80`)
}

// fill makes the node reject everything new, also from an address that has released memory. It registers
// instances under a higher limit, and lowers that in steps that the process can follow.
func (c *cluster) fill() {
	c.t.Helper()
	full, padding := 1.64*c.metrics(0)[admissionLimit], strings.Repeat("x", 400<<10)
	for mib, i := 346, 0; mib >= 256; mib -= 15 {
		before := c.metrics(0)[admissionLimit]
		c.cgroups[0].LimitMemory(c.t, mib)
		proctest.Eventually(c.t, proctest.Timeout, "the node follows its limit", func() bool { return c.metrics(0)[admissionLimit] != before })
		for c.collect() < full && mib == 346 {
			for range 4 {
				i++
				if _, err := c.sendFrom(byte(2+i%250), "POST", lastingInstance(fmt.Sprint("large-", i), 1, padding)); err != nil {
					c.t.Fatal(err)
				}
			}
		}
	}
}

// collect makes the node run a garbage collection, and returns its live heap.
func (c *cluster) collect() float64 {
	c.t.Helper()
	if err := proctest.OK(proctest.Send(c.http[0], "", "GET", "/nacos/debug/pprof/heap?gc=1", "")); err != nil {
		c.t.Fatal(err)
	}
	return c.metrics(0)["go_memstats_heap_alloc_bytes"]
}
