package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/proctest"
)

func (g *embeddedRig) register(service string) {
	g.check(proctest.OK(g.t.Send(g.java.Address, "POST", "/nacos/v1/ns/instance?ip=127.0.0.1&port=1&serviceName="+service)))
}

// registerAfterReads lets a write complete between each of the first reads and the suspension, which takes a second.
func (g *embeddedRig) registerAfterReads(reads int) {
	g.onSuspend = func() {
		g.log("protocol-distro.log", "DEBUG server list is: []")
		if reads--; reads >= 0 {
			time.Sleep(time.Second)
			g.register(fmt.Sprint("s", reads))
			g.log("protocol-distro.log", fmt.Sprintf("DEBUG [DISTRO-SCHEDULE] DistroKey{resourceKey='com.alibaba.nacos.naming.iplist.ephemeral.public##DEFAULT_GROUP@@s%d', "+
				"resourceType='com.alibaba.nacos.naming.iplist.'} to 127.0.0.1:8848", reads))
		}
	}
}

func TestLateWriteKeepsLastNodeRunning(t *testing.T) {
	for name, c := range map[string]struct {
		write func(*embeddedRig)
		want  error
	}{
		"config":                   {func(g *embeddedRig) { g.trace("pub", "a") }, errConfigsChanged},
		"instance before the read": {func(g *embeddedRig) { g.register("s") }, errLateWrite},
		"instance after the read":  {func(g *embeddedRig) { g.registerAfterReads(1) }, errLateWrite},
	} {
		t.Run(name, func(t *testing.T) {
			distrosim.Run(t, func(t *distrosim.T) {
				g := newEmbeddedRig(t, nil)
				r := &replacement{localNode: g.node, sync: &finalSync{home: g.node.Home, java: g.node.java()}, copiedRevision: "1"}
				trace := javahome.TraceEnd(r.JavaLog(javahome.TraceFile))
				c.write(g)
				if err := r.freezeIfUnchanged(t.Context(), trace); !errors.Is(err, c.want) || g.signal != machine.Continue {
					t.Errorf("got %v, and Java is %v; want %q, and Java continued", err, g.signal, c.want)
				}
			})
		})
	}
}

func TestLateWriteIsReadBeforeEarlierNodeStops(t *testing.T) {
	const rereads = int(rereadBudget/time.Second) - 1
	for _, writes := range []int{0, rereads, rereads + 1} {
		distrosim.Run(t, func(t *distrosim.T) {
			g := newEmbeddedRig(t, nil)
			g.registerAfterReads(writes)
			r := &replacement{localNode: g.node}
			end := r.logWrites(t.Context())
			owned, err := r.readAndStop(t.Context(), &javanodes.Cluster{Client: r.Client, Nodes: []string{r.Self}})
			end()
			if want := min(writes, rereads); err != nil || len(owned) != want || g.signal != syscall.SIGKILL {
				t.Errorf("after %d writes, got %d lists, %v, and Java is %v; want %d, and Java killed", writes, len(owned), err, g.signal, want)
			}
			if warned := strings.Contains(g.output.String(), "instances of public##DEFAULT_GROUP@@s0)"); warned != (len(owned) < writes) {
				t.Errorf("with %d of %d writes, got the output %q", len(owned), writes, &g.output)
			}
		})
	}
}

// Only a node that keeps running needs its level back.
func TestLogWritesRestoresLevel(t *testing.T) {
	for stopped, want := range map[bool][]string{false: {"debug", "info"}, true: {"debug"}} {
		distrosim.Run(t, func(t *distrosim.T) {
			r := &replacement{localNode: newEmbeddedRig(t, nil).node, javaStopped: stopped}
			var levels []string
			r.Self = t.Serve(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
				if req.Method == http.MethodPut && req.URL.Path == "/nacos/v1/core/ops/log" && req.FormValue("logName") == "core-distro" {
					levels = append(levels, req.FormValue("logLevel"))
				}
			}))
			ctx, interrupt := context.WithCancel(t.Context())
			end := r.logWrites(ctx)
			interrupt()
			end()
			if !slices.Equal(levels, want) {
				t.Errorf("got the levels %v, want %v", levels, want)
			}
		})
	}
}
