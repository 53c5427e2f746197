package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// embeddedRig is a home whose Java node runs with embedded storage, beside a stub of a Nactor node.
type embeddedRig struct {
	t            *distrosim.T
	node         localNode
	java, copied *distrotest.Node // the latter has the stub's data
	nactor       string
	output       strings.Builder
	signal       syscall.Signal // the last one that Java has got
	onSuspend    func()
	logs         string // Java's directory

	javaLeads atomic.Bool
	merges    atomic.Int32
}

// newEmbeddedRig calls during in each merge, with its number.
func newEmbeddedRig(t *distrosim.T, during func(g *embeddedRig, merge int32)) *embeddedRig {
	o := distrotest.Options{Timing: distrotest.Real}
	g := &embeddedRig{t: t, java: t.Cluster(1, o)[0], copied: t.Cluster(1, o)[0]}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: g.copied.Address})
	proxy.Transport = t.Transport
	g.nactor = t.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch strings.TrimPrefix(r.URL.Path, "/nacos") {
		case distro.OpenAPIPath, "/v1/console/health/readiness":
		case "/v1/core/cluster/nodes":
			fmt.Fprintf(w, `{"code":200,"data":[{"address":%q},{"address":%q}]}`, r.Host, g.java.Address)
		case "/v1/ns/upgrade/ops/explain":
			fmt.Fprintf(w, `{"lead":{"by":%q},"members":[{"java":true}]}`, map[bool]string{true: "java", false: "nactor"}[g.javaLeads.Load()])
		case leadPath:
			if during != nil {
				during(g, g.merges.Add(1))
			}
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	host, _, _ := strings.Cut(g.nactor, ":")
	process := &machine.Process{PID: 1}
	stopped := time.Now()
	g.node = newLocalNode(machine.Options{
		Home: t.TempDir(), Client: t.Client(), Out: &g.output,
		Env: &machine.Env{
			SavedToken:   func(string) string { return "" },
			Explain:      func(_ *api.Client, err error) error { return err },
			StoreWritten: func(string) (time.Time, bool) { return stopped, true },
			FindJava:     func(string) (*machine.Process, error) { return process, nil },
			Signal: func(_ int, s syscall.Signal) error {
				g.signal = s
				if s == syscall.SIGKILL {
					process = nil
				} else if s == machine.Suspend && g.onSuspend != nil {
					g.onSuspend()
				}
				return nil
			},
		},
	})
	g.node.Self = g.java.Address
	g.node.JavaProc = process
	g.node.Config = &settings.Config{Storage: settings.Embedded, IP: host, Port: 8848, Peers: []settings.Peer{{Host: host, Port: 8848}}}
	for _, dir := range []string{"conf", "logs", "data/naming"} {
		g.check(os.MkdirAll(filepath.Join(g.node.Home, dir), 0o755))
	}
	g.logs = filepath.Join(g.node.Home, "logs")
	return g
}

func (g *embeddedRig) check(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Error(err)
	}
}

// trace logs a write as Java does. The event is pub or remove.
func (g *embeddedRig) trace(event, dataID string) {
	g.log("config-trace.log", fmt.Sprintf("date|127.0.0.1|%s|G|null|null|%d|127.0.0.1|persist|%s|-1|md5", dataID, time.Now().UnixMilli(), event))
}

func (g *embeddedRig) log(name, line string) {
	log, err := os.OpenFile(filepath.Join(g.logs, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	g.check(err)
	fmt.Fprintln(log, line)
	g.check(log.Close())
}

// A Java node is killed after a merge during which nothing was written, and never once it leads.
func TestAbortKeepsLateWrites(t *testing.T) {
	for _, c := range []struct {
		name                        string
		writesUntil, leadAt, merges int32
		signal                      syscall.Signal
		named                       bool
	}{
		{"writes that end", 3, 0, 4, syscall.SIGKILL, false},
		{"endless writes", rescuePasses, 0, rescuePasses, syscall.SIGKILL, true},
		{"the lead moves in the first merge", 0, 1, 1, machine.Continue, false},
		{"the lead moves in the last merge", 0, 2, 2, machine.Continue, false},
	} {
		for _, way := range []string{"return", "by hand"} {
			t.Run(way+"/"+c.name, func(t *testing.T) {
				distrosim.Run(t, func(t *distrosim.T) {
					g := newEmbeddedRig(t, func(g *embeddedRig, merge int32) {
						g.javaLeads.Store(merge == c.leadAt)
						if merge <= c.writesUntil {
							g.trace("pub", "orders")
						}
					})
					r := &replacement{localNode: g.node}
					if way == "return" {
						g.check(javahome.BeginRollback(r.Home, []string{r.Self}, nil))
						g.check(r.abortRollback(t.Context()))
					} else {
						_, err := r.abortDowngrade(t.Context())
						g.check(err)
					}
					if g.signal != c.signal || g.merges.Load() != c.merges {
						t.Errorf("Java is %v after %d merges, want %v after %d", g.signal, g.merges.Load(), c.signal, c.merges)
					}
					if strings.Contains(g.output.String(), "orders") != c.named {
						t.Errorf("got the output %q, want the config named: %t", &g.output, c.named)
					}
				})
			})
		}
	}
}

func TestManualDowngradeNamesLostDeletions(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		g := newEmbeddedRig(t, nil)
		g.javaLeads.Store(true)
		g.trace("remove", "orders")
		g.trace("pub", "orders")
		for _, first := range []bool{false, true} { // a later node does not log the configs that it gets
			if first {
				g.check(distro.ExpectConfigs(g.node.Home))
			}
			if _, err := g.node.abortDowngrade(t.Context()); err != nil || strings.Contains(g.output.String(), "orders") != first {
				t.Errorf("got the output %q, want the config named: %t: %v", &g.output, first, err)
			}
		}
	})
}

// Configs are rejected only after a wait, and another run of the command can end that.
func TestHoldBusyConfigs(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		g := newEmbeddedRig(t, nil)
		ids := []string{"a", strings.Repeat("a", 23) + ".properties", strings.Repeat("a", 200)}
		expect := func(when string, want int) {
			for _, id := range ids {
				if got, err := t.Send(g.java.Address, "POST", "/nacos/v1/cs/configs?group=G&content=1&dataId="+id); got.Code != want {
					t.Errorf("%s, publishing %s: got %d, want %d: %v", when, id, got.Code, want, err)
				}
			}
			if got := g.java.Raft.Configs(); len(got) != len(ids) {
				t.Errorf("%s, Java has %v, want only the configs of clients", when, got)
			}
		}
		r := &replacement{localNode: g.node}
		g.check(r.holdBusyConfigs(t.Context()))
		expect("at first", http.StatusOK)
		time.Sleep(quietWait)
		g.check(r.holdBusyConfigs(t.Context()))
		expect("after two changes", http.StatusOK)
		for range busyChanges {
			g.check(r.holdBusyConfigs(t.Context()))
		}
		expect("after many", http.StatusInternalServerError)
		g.node.releaseConfigs(t.Context())
		expect("after the release", http.StatusOK)
	})
}

func TestHoldEndsWithoutProgress(t *testing.T) {
	for _, advancing := range []time.Duration{0, 2 * holdStallTimeout} {
		distrosim.Run(t, func(t *distrosim.T) {
			g := newEmbeddedRig(t, nil)
			r := &replacement{localNode: g.node}
			publish := func(at *distrotest.Node, n int) error {
				return proctest.OK(t.Send(at.Address, "POST", fmt.Sprintf("/nacos/v1/cs/configs?group=G&content=1&dataId=a%03d", n)))
			}
			g.check(publish(g.java, 0))
			ctx, cancel := context.WithTimeout(t.Context(), 5*quietWait)
			defer cancel()
			var command sync.WaitGroup
			command.Go(func() { _ = r.awaitConfigs(ctx, r.java().API(), r.Client.Node(g.copied.Address).API()) })
			const interval = 2 * time.Second
			var rejected time.Duration
			for n := 1; wake.Sleep(ctx, interval) == nil; n++ {
				if publish(g.java, n) == nil {
					continue
				}
				if rejected < advancing {
					g.check(publish(g.copied, int(rejected/(2*interval))))
				}
				rejected += interval
			}
			command.Wait()
			if want := advancing + holdStallTimeout; (rejected - want).Abs() > interval {
				t.Errorf("with %v of progress, configs were rejected for %v, want about %v", advancing, rejected, want)
			}
		})
	}
}

func TestLastNodeWaitsForNamespaces(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		g := newEmbeddedRig(t, nil)
		r := &replacement{localNode: g.node, skipCopy: true} // which gives up sooner
		for _, request := range []string{"POST customNamespaceId=dev&namespaceName=a", "PUT namespace=dev&namespaceShowName=b", "DELETE namespaceId=dev"} {
			method, query, _ := strings.Cut(request, " ")
			for _, at := range []*distrotest.Node{g.java, g.copied} {
				g.check(proctest.OK(t.Send(at.Address, method, "/nacos/v1/console/namespaces?"+query)))
				err := r.awaitConfigs(t.Context(), r.java().API(), r.Client.Node(g.copied.Address).API())
				if copied := at == g.copied; (err == nil) != copied {
					t.Errorf("%s: got %v, want success: %t", request, err, copied)
				}
			}
		}
	})
}

// A Java node that does not listen is given up only once it has stopped writing files.
func TestStartTimesOutWithoutProgress(t *testing.T) {
	const busy = 2 * machine.JavaStartTimeout
	distrosim.Run(t, func(t *distrosim.T) {
		r := &rollback{localNode: newLocalNode(machine.Options{
			Home: t.TempDir(),
			Env:  &machine.Env{Signal: func(int, syscall.Signal) error { return nil }},
			Client: &distro.Client{HTTP: t.Intercept(func(*http.Request) error {
				time.Sleep(time.Second)
				return syscall.ECONNREFUSED
			})},
		})}
		r.Self = t.Addresses(1)[0]
		r.JavaProc = &machine.Process{PID: 1}
		start := time.Now()
		var java sync.WaitGroup
		defer java.Wait()
		java.Go(func() {
			for i := range 4 {
				time.Sleep(busy / 4)
				name := filepath.Join(r.Home, "data", fmt.Sprint(i))
				if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte("x"), 0o644)); err != nil {
					t.Error(err)
				}
			}
		})
		_, err := r.startJava(t.Context())
		if idle := time.Since(start) - busy; err == nil || idle < machine.JavaStartTimeout || idle > 2*machine.JavaStartTimeout {
			t.Errorf("got %v, %v after the last file, want an error after about %v", err, idle, machine.JavaStartTimeout)
		}
	})
}
