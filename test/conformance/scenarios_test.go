//go:build ci || full

package conformance

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

func register(service, ip string) args {
	return args{Op: "register", Service: service, IP: ip, Port: 8080, Cluster: "DEFAULT", Weight: 1, Ephemeral: true, Enabled: true}
}

// each runs a scenario for every client.
func each(t *testing.T, scenario func(t *testing.T, s sdk)) {
	eachOf(t, func(sdk) bool { return true }, scenario)
}

// eachOf runs a scenario for every client that it applies to.
func eachOf(t *testing.T, applies func(sdk) bool, scenario func(t *testing.T, s sdk)) {
	for _, s := range clienttest.SDKs() {
		if applies(s) {
			t.Run(s.Name, func(t *testing.T) {
				t.Parallel()
				scenario(t, s)
			})
		}
	}
}

// A subtest named after an SDK version really runs that version, not one that a cache or a version
// range resolved to.
func TestVersion(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	t.Run("sdk", func(t *testing.T) {
		each(t, func(t *testing.T, s sdk) {
			// Start and every later command also fail if the version is wrong.
			if got := s.Start(t, at, "").Must(args{Op: "services"}).SDK; s.Name != s.Language+"-"+got {
				t.Errorf("%s runs %s", s.Name, got)
			}
		})
	})
}

// A registered instance is listed with all its fields, by the server and by the client.
func TestRegisterAndSelect(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	t.Run("sdk", func(t *testing.T) {
		each(t, func(t *testing.T, s sdk) {
			c := s.Start(t, at, "")
			service := "fields-" + s.Name
			a := register(service, "10.1.1.1")
			a.Weight, a.Metadata = 2.5, map[string]string{"zone": "a", "name": "größe 服务 <&>"}
			c.Must(a)
			proctest.Eventually(t, proctest.Timeout, "listed", func() bool { return at.all(t, "", group, service, count(1)) })
			h := c.Must(args{Op: "list", Service: service}).Hosts
			if len(h) != 1 {
				t.Fatalf("hosts %+v", h)
			}
			if got := h[0]; got.IP != "10.1.1.1" || got.Port != 8080 || got.Cluster != "DEFAULT" || got.Weight != 2.5 || !got.Healthy || !got.Enabled ||
				got.Metadata["name"] != "größe 服务 <&>" || got.Metadata["zone"] != "a" {
				t.Errorf("%+v", got)
			}
			if names := c.Must(args{Op: "services"}).Services; !slices.Contains(names, service) {
				t.Errorf("services: %v", names)
			}
			a.Op = "deregister"
			c.Must(a)
			proctest.Eventually(t, proctest.Timeout, "gone", func() bool { return at.all(t, "", group, service, count(0)) })
		})
	})
}

// Clients get back the IPv6 text that was registered, and an operator may spell it differently.
func TestIPv6(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	javaOrGo := func(s sdk) bool { return s.Language == "java" || strings.HasPrefix(s.Language, "go") }
	t.Run("sdk", func(t *testing.T) {
		eachOf(t, javaOrGo, func(t *testing.T, s sdk) {
			c := s.Start(t, at, "")
			for i, ip := range []string{"[::1]", "0:0:0:0:0:0:0:1"} {
				a := register(fmt.Sprintf("six-%d-%s", i, s.Name), ip)
				c.Must(a)
				patch := "/nacos/v1/ns/instance?ip=::1&port=8080&weight=7&serviceName=" + a.Service
				proctest.Eventually(t, proctest.Timeout, "the operator's change", func() bool {
					return proctest.OK(proctest.Send(at[0], "", http.MethodPatch, patch, "")) == nil
				})
				proctest.Eventually(t, proctest.Timeout, "the client lists "+ip, func() bool {
					h := c.Must(args{Op: "list", Service: a.Service}).Hosts
					return len(h) == 1 && h[0].IP == ip && h[0].Weight == 7
				})
				a.Op = "deregister"
				if !s.GRPC { // 2.x clients compare the address themselves
					a.IP = "::1"
				}
				c.Must(a)
				proctest.Eventually(t, proctest.Timeout, "gone", func() bool { return at.all(t, "", group, a.Service, count(0)) })
			}
		})
	})
}

func TestClusters(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	t.Run("sdk", func(t *testing.T) {
		each(t, func(t *testing.T, s sdk) {
			c := s.Start(t, at, "")
			service := "clusters-" + s.Name
			for i, cluster := range []string{"a", "a", "b"} {
				a := register(service, fmt.Sprintf("10.1.2.%d", i))
				a.Cluster = cluster
				c.Other(at, "").Must(a)
			}
			for _, want := range []struct {
				clusters []string
				n        int
			}{{[]string{"a"}, 2}, {[]string{"b"}, 1}, {[]string{"a", "b"}, 3}} {
				if h := c.Must(args{Op: "select", Service: service, Clusters: want.clusters, Healthy: true}).Hosts; len(h) != want.n {
					t.Errorf("clusters %v: %+v", want.clusters, h)
				}
			}
		})
	})
}

func TestDisabledIsHidden(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	t.Run("sdk", func(t *testing.T) {
		each(t, func(t *testing.T, s sdk) {
			c := s.Start(t, at, "")
			service := "disabled-" + s.Name
			c.Must(register(service, "10.1.3.1"))
			off := register(service, "10.1.3.2")
			off.Enabled = false
			c.Other(at, "").Must(off)
			if h := c.Must(args{Op: "select", Service: service, Healthy: true}).Hosts; len(h) != 1 || h[0].IP != "10.1.3.1" {
				t.Errorf("%+v", h)
			}
		})
	})
}

// Namespaces and groups are isolated from each other.
func TestIsolation(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	t.Run("sdk", func(t *testing.T) {
		each(t, func(t *testing.T, s sdk) {
			service := "isolated-" + s.Name
			scopes := []struct{ namespace, group string }{{"", group}, {"tenant", group}, {"", "other"}}
			for i, p := range scopes {
				a := register(service, fmt.Sprintf("10.1.4.%d", i))
				a.Group = p.group
				s.Start(t, at, p.namespace).Must(a)
			}
			for i, p := range scopes {
				h := s.Start(t, at, p.namespace).Must(args{Op: "list", Service: service, Group: p.group}).Hosts
				if len(h) != 1 || h[0].IP != fmt.Sprintf("10.1.4.%d", i) {
					t.Errorf("%+v: %+v", p, h)
				}
			}
		})
	})
}

// Each change is pushed to subscribers.
func TestPush(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	at.stopPolling(t)
	t.Run("sdk", func(t *testing.T) {
		each(t, func(t *testing.T, s sdk) {
			subscriber, publisher := s.Start(t, at, ""), s.Start(t, at, "")
			second := publisher.Other(at, "")
			service := "pushed-" + s.Name
			publisher.Must(register(service, "10.1.5.1"))
			subscriber.Must(args{Op: "subscribe", Service: service})
			await := func(what string, since time.Time, want ...string) {
				t.Helper()
				for deadline := time.After(proctest.Timeout); ; {
					select {
					case p := <-subscriber.Pushes:
						var ips []string
						for _, h := range p.Hosts {
							ips = append(ips, h.IP)
						}
						slices.Sort(ips)
						if !slices.Equal(ips, want) {
							continue
						}
						if took := p.At.Sub(since); !since.IsZero() {
							t.Logf("%s: pushed after %v", what, took.Round(time.Millisecond))
						}
						return
					case <-deadline:
						t.Fatalf("%s: no push with %v", what, want)
					}
				}
			}
			// The subscription must be established before the change.
			await("first state", time.Time{}, "10.1.5.1")
			second.Must(register(service, "10.1.5.2"))
			await("registration", time.Now(), "10.1.5.1", "10.1.5.2")
			// Deregister the newer instance. The older one's heartbeat, due 5 s after registration,
			// may be in flight, and a full heartbeat would register it again.
			a := register(service, "10.1.5.2")
			a.Op = "deregister"
			second.Must(a)
			await("deregistration", time.Now(), "10.1.5.1")
		})
	})
}

// A client keeps its instance alive with heartbeats. After the client is killed, the instance turns
// unhealthy after 15 s and expires after 30 s.
func TestBeats(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	t.Run("sdk", func(t *testing.T) {
		eachOf(t, func(s sdk) bool { return !s.GRPC }, func(t *testing.T, s sdk) {
			c := s.Start(t, at, "")
			service := "beats-" + s.Name
			c.Must(register(service, "10.1.6.1"))
			for end := time.Now().Add(33 * time.Second); time.Now().Before(end); {
				for _, addr := range at {
					h := listHosts(t, addr, "", group, service)
					if len(h) != 1 || !h[0].Healthy {
						t.Fatalf("%s, %v before the end of 33 s: %+v", addr, time.Until(end), h)
					}
				}
				<-time.After(200 * time.Millisecond)
			}
			c.Kill()
			killed := time.Now()
			proctest.Eventually(t, proctest.Timeout, "unhealthy", func() bool {
				return at.all(t, "", group, service, func(h []host) bool { return len(h) == 1 && !h[0].Healthy })
			})
			unhealthy := time.Since(killed)
			proctest.Eventually(t, proctest.Timeout, "gone", func() bool { return at.all(t, "", group, service, count(0)) })
			gone := time.Since(killed)
			t.Logf("unhealthy %.1f s and gone %.1f s after the kill (the last beat was up to 5 s before)", unhealthy.Seconds(), gone.Seconds())
			if unhealthy < 8*time.Second || gone < 23*time.Second { // lower bounds only: a busy machine may be late
				t.Errorf("unhealthy after %v, gone after %v", unhealthy, gone)
			}
		})
	})
}

// A persistent instance survives kill -9 of the server. An ephemeral one is restored by its
// client's heartbeats.
func TestServerRestart(t *testing.T) {
	t.Parallel()
	at, proc := server(t)
	if proc == nil {
		t.Skip("cannot restart the external servers in NACTOR_ADDR")
	}
	var ready []sdk
	t.Run("before", func(t2 *testing.T) {
		for _, s := range clienttest.SDKs() {
			t2.Run(s.Name, func(t3 *testing.T) {
				_, err := s.Prepare()
				proctest.Require(t3, err)
				c := s.Start(t, at, "") // runs until the whole test ends
				persistent := register("restart-persistent-"+s.Name, "127.1.7.1")
				persistent.Ephemeral = false
				c.Must(persistent)
				c.Must(register("restart-ephemeral-"+s.Name, "10.1.7.2"))
				ready = append(ready, s)
			})
		}
	})
	proc.Kill()
	restarted := proc.Restart()
	addr := at[0]
	if restarted.Addr != addr {
		t.Fatalf("restarted on %s, was %s", restarted.Addr, addr)
	}
	for _, s := range ready {
		if h := listHosts(t, addr, "", group, "restart-persistent-"+s.Name); len(h) != 1 || h[0].IP != "127.1.7.1" {
			t.Errorf("%s: the persistent instance after the restart: %+v", s.Name, h)
		}
		took := proctest.Eventually(t, proctest.Timeout, s.Name+": the ephemeral instance is back", func() bool {
			h := listHosts(t, addr, "", group, "restart-ephemeral-"+s.Name)
			return len(h) == 1 && h[0].Healthy
		})
		t.Logf("%s: the ephemeral instance is back %v after the restart", s.Name, took.Round(time.Millisecond))
	}
}
