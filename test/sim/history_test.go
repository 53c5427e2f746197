package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/test/harness/historytest"
	"nactor/test/harness/tier"
)

const (
	historyFaults  = 8
	scriptInterval = 125 * time.Millisecond
	burstTime      = 5 * time.Millisecond
)

// TestSimHistories checks that durable writes through different nodes are linearizable under
// faults.
func TestSimHistories(t *testing.T) {
	tier.CI(t)
	for i := range max(*seeds/4, 1) {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			inWorld(t, seed, threeNodes, (*world).simHistories)
			if t.Failed() {
				t.Logf("to reproduce: go test -tags ci ./test/sim -run 'TestSimHistories$' -sim.seeds 1 -sim.seed %d", seed)
			}
		})
	}
}

func (w *world) simHistories() {
	w.maxSpan = 10 * time.Second // stale writes occur when a fault begins and ends
	w.startAll()
	load := historytest.NewLoad(durableAPI{w}, w.seed, w.began)
	w.within(10*time.Second, "all nodes accept writes", func() bool { return load.Probe() == nil })
	w.runUnderFaults(load)
	var err error
	for range 30 {
		time.Sleep(time.Second)
		if err = load.Settle(); err == nil {
			break
		}
	}
	if err != nil {
		w.t.Fatalf("30 s after the last fault: %v", err)
	}
	report := load.Check()
	w.t.Log(report)
	if err := report.Err(); err != nil {
		w.t.Error(err)
	}
}

// runUnderFaults runs the load while one fault follows another. Every second fault is a pause or a
// partition, because those leave a stale owner that still has queued commands.
func (w *world) runUnderFaults(load *historytest.Load) {
	load.Start(scriptInterval)
	defer load.Stop()
	for i := range historyFaults {
		candidates := slices.DeleteFunc(slices.Concat(faults, diskFaults, overlappingFaults), func(f fault) bool {
			if *simFault != "" {
				return !strings.Contains(f.name, *simFault)
			}
			return (f.name == "pause" || f.name == "partition") != (i%2 == 0)
		})
		f := w.anyFault(candidates)
		time.Sleep(w.randDuration(3*time.Second, 8*time.Second))
		load.Burst(burstTime)
		time.Sleep(w.randDuration(0, burstTime))
		w.t.Logf("%9.4f fault %d: %s", time.Since(w.began).Seconds(), i, f.name)
		w.t.Logf("          %s", f.run(w))
	}
}

// durableAPI implements [historytest.Cluster] by calling what the HTTP handlers call.
type durableAPI struct{ w *world }

func configName(k historytest.Key) configs.Name {
	return configs.Name{Key: configs.Key{Group: naming.DefaultGroup, DataID: k.String()}}
}

func (d durableAPI) Write(node int, key historytest.Key, r historytest.Request) historytest.Outcome {
	n := d.w.node(d.w.names[node])
	var err error
	switch key.Kind {
	case historytest.Instance:
		_, err = d.w.request(n, serviceKey(key.Service()), instanceCommand(key, r))
	case historytest.Config:
		err = d.w.call(n, func(ctx context.Context) error { return n.writeConfig(ctx, key, r) })
	case historytest.Namespace:
		err = d.w.call(n, func(ctx context.Context) error { return n.writeNamespace(ctx, key, r) })
	}
	switch {
	case err == nil:
		return historytest.Acknowledged
	case errors.Is(err, errRefused):
		return historytest.NotSent
	case errors.Is(err, configs.ErrStale), errors.Is(err, errExists), errdefs.KindOf(err) == errdefs.KindNotFound:
		return historytest.Rejected
	case !errors.Is(err, errUnknown) && errdefs.KindOf(err) != errdefs.KindUnavailable:
		d.w.t.Errorf("%s of %v through %s: unexpected error: %v", r.Verb, key, n.name, err)
	}
	return historytest.Unknown
}

func instanceCommand(key historytest.Key, r historytest.Request) naming.Command {
	in, weight, enabled := instance(key.IP(), false), float64(r.Value.N), !r.Value.Offline
	switch r.Verb {
	case historytest.Delete:
		return naming.Deregister{Addr: in.Addr()}
	case historytest.Override:
		return naming.Update{Addr: in.Addr(), Override: naming.Override{Weight: weight, Enabled: enabled}}
	case historytest.PatchWeight:
		return naming.Patch{Addr: in.Addr(), Weight: &weight}
	case historytest.PatchEnabled:
		return naming.Patch{Addr: in.Addr(), Enabled: &enabled}
	}
	in.Weight = weight
	return naming.Register{Instance: in}
}

func (n *node) writeConfig(ctx context.Context, key historytest.Key, r historytest.Request) error {
	p := &configs.Publish{Name: configName(key), Content: strconv.Itoa(r.Value.N)}
	switch r.Verb {
	case historytest.Delete:
		return n.Configs.Remove(ctx, p.Name, configs.Author{})
	case historytest.CAS:
		p.CAS = configs.MD5(strconv.Itoa(r.From.N))
	}
	return n.Configs.Publish(ctx, p)
}

var errExists = errors.New("the namespace exists")

func (n *node) writeNamespace(ctx context.Context, key historytest.Key, r historytest.Request) error {
	ns := naming.Namespace{ID: key.String(), Name: strconv.Itoa(r.Value.N)}
	switch r.Verb {
	case historytest.Delete:
		return n.Switches.RemoveNamespace(ctx, ns.ID)
	case historytest.Rename:
		return n.Switches.UpdateNamespace(ctx, ns)
	}
	created, err := n.Switches.CreateNamespace(ctx, ns)
	if err == nil && !created {
		return errExists
	}
	return err
}

func (d durableAPI) Read(node int, key historytest.Key) (v historytest.Value, ok bool) {
	n := d.w.node(d.w.names[node])
	err := d.w.call(n, func(context.Context) (err error) {
		if !n.serving() {
			return errRefused
		}
		switch key.Kind {
		case historytest.Instance:
			if in := n.findInstance(serviceKey(key.Service()), key.IP(), false); in != nil {
				v = historytest.Value{N: int(in.Weight), Offline: !in.Enabled}
			}
		case historytest.Config:
			var c *configs.Config
			if c, err = n.Configs.Get(configName(key).Key, configs.Caller{}); c != nil {
				v.N, err = strconv.Atoi(c.Content)
			}
		case historytest.Namespace:
			for _, ns := range n.Switches.Namespaces() {
				if ns.ID == key.String() {
					v.N, err = strconv.Atoi(ns.Name)
				}
			}
		}
		return err
	})
	return v, err == nil
}
