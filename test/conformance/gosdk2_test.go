//go:build ci || full

package conformance

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// Covers the whole naming API of the 2.x Go SDK: every exported method, and the behavior that
// applications rely on.
func TestGoSDK2(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	at.stopPolling(t)
	sdk := clienttest.Named("go-2.3.2")
	c, consumer := sdk.Start(t, at, ""), sdk.Start(t, at, "")
	const service = "api"
	opArgs := func(op string) args { return args{Op: op, Service: service} }
	ips := func(list []host) (out []string) {
		for _, h := range list {
			out = append(out, fmt.Sprintf("%s %g %s", h.IP, h.Weight, h.Metadata["k"]))
		}
		slices.Sort(out)
		return out
	}
	// awaitHosts waits for a push with exactly these instances.
	awaitHosts := func(want ...string) {
		t.Helper()
		for deadline := time.After(proctest.Timeout); ; {
			select {
			case p := <-consumer.Pushes:
				if slices.Equal(ips(p.Hosts), want) {
					return
				}
			case <-deadline:
				t.Fatalf("no push with %q", want)
			}
		}
	}

	// A method that a later release adds has to be called here too.
	called := []string{"BatchRegisterInstance", "CloseClient", "DeregisterInstance", "GetAllServicesInfo", "GetService", "RegisterInstance",
		"SelectAllInstances", "SelectInstances", "SelectOneHealthyInstance", "ServerHealthy", "Subscribe", "Unsubscribe", "UpdateInstance"}
	if got := c.Must(args{Op: "methods"}).Methods; !slices.Equal(got, called) {
		t.Errorf("methods %q, called are %q", got, called)
	}

	if !c.Must(args{Op: "healthy"}).Serves {
		t.Error("the server is not healthy")
	}
	a := register(service, "10.3.0.1")
	a.Metadata = map[string]string{"k": "v"}
	c.Must(a)
	consumer.Must(opArgs("subscribe"))
	awaitHosts("10.3.0.1 1 v")

	a.Op, a.Weight, a.Metadata = "update", 3, map[string]string{"k": "w"}
	c.Must(a)
	awaitHosts("10.3.0.1 3 w")

	b := register(service, "")
	b.Op, b.IPs = "batch", []string{"10.3.0.2", "10.3.0.3"}
	c.Must(b) // replaces what the client registered before
	awaitHosts("10.3.0.2 1 ", "10.3.0.3 1 ")
	proctest.Eventually(t, proctest.Timeout, "listed by HTTP", func() bool { return at.all(t, "", group, service, count(2)) })

	s := consumer.Must(opArgs("service"))
	if len(s.Hosts) != 2 || s.Services[0] != group+"@@"+service || !s.Serves {
		t.Errorf("service: %+v", s)
	}
	if h := consumer.Must(opArgs("list")).Hosts; len(h) != 2 {
		t.Errorf("list: %+v", h)
	}
	if h := consumer.Must(args{Op: "select", Service: service, Healthy: true}).Hosts; len(h) != 2 {
		t.Errorf("select: %+v", h)
	}
	if h := consumer.Must(opArgs("one")).Hosts; len(h) != 1 {
		t.Errorf("one: %+v", h)
	}
	if names := consumer.Must(args{Op: "services"}).Services; !slices.Contains(names, service) {
		t.Errorf("services: %q", names)
	}
	consumer.Must(opArgs("unsubscribe"))

	// An operator's overrides are stored separately, so they survive when the client registers
	// again.
	edited := register(service+"-edited", "10.3.0.7")
	edited.Metadata = map[string]string{"k": "client", "own": "yes"}
	c.Must(edited)
	set := url.Values{"serviceName": {edited.Service}, "ip": {edited.IP}, "port": {"8080"}, "weight": {"7"}, "enabled": {"true"}, "ephemeral": {"true"}, "metadata": {`{"k":"operator"}`}}
	if err := proctest.OK(proctest.Send(at[0], "", http.MethodPut, "/nacos/v1/ns/instance?"+set.Encode(), "")); err != nil {
		t.Fatalf("edit an instance: %v", err)
	}
	edited.Metadata["own"] = "still"
	c.Must(edited)
	if h := listHosts(t, at[0], "", group, edited.Service); len(h) != 1 || h[0].Weight != 7 || h[0].Metadata["k"] != "operator" || h[0].Metadata["own"] != "still" {
		t.Errorf("an edited instance: %+v", h)
	}

	persistent := register(service+"-kept", "127.3.0.4")
	persistent.Ephemeral = false
	c.Must(persistent)
	proctest.Eventually(t, proctest.Timeout, "the persistent instance", func() bool { return at.all(t, "", group, service+"-kept", count(1)) })
	persistent.Op = "deregister"
	c.Must(persistent)
	proctest.Eventually(t, proctest.Timeout, "the persistent instance is gone", func() bool { return at.all(t, "", group, service+"-kept", count(0)) })

	gone := register(service, "10.3.0.2")
	gone.Op = "deregister"
	c.Must(gone)
	consumer.Must(register(service+"-last", "10.3.0.6"))
	consumer.Must(args{Op: "close"})
	proctest.Eventually(t, proctest.Timeout, "the closed client's instance is gone", func() bool { return at.all(t, "", group, service+"-last", count(0)) })
}
