package healthcheck

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

var key = naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}

// view returns a view with these instances, which must be sorted by address.
func view(meta *naming.ServiceMeta, instances ...*naming.Instance) *naming.View {
	return &naming.View{Key: key, Meta: meta, Instances: instances}
}

func persistent(ip string, healthy bool) *naming.Instance {
	return &naming.Instance{IP: ip, Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: healthy}
}

// withChecker returns service metadata whose DEFAULT cluster uses checker c.
func withChecker(c naming.HealthChecker) *naming.ServiceMeta {
	return &naming.ServiceMeta{Clusters: []naming.ClusterMeta{{Name: naming.DefaultCluster, CheckPort: 80, UseInstancePort: true, Checker: c}}}
}

// rig is a prober with a fake network, and a fake owner that turns reports into new views.
type rig struct {
	*Prober

	switches atomic.Pointer[naming.Switches]

	mu        sync.Mutex
	dialFn    func(ctx context.Context, address string) (net.Conn, error)
	dialed    []string
	reports   []naming.SetHealth
	reportErr error        // returned by report
	current   *naming.View // nil if reports do not update the view
}

// start starts a prober for which every address accepts connections.
func start(t testing.TB, cfg Config) *rig {
	w := &rig{dialFn: accept}
	w.switches.Store(naming.DefaultSwitches())
	cfg.Switches = w.switches.Load
	cfg.Report = w.report
	cfg.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		w.mu.Lock()
		w.dialed = append(w.dialed, address)
		dialFn := w.dialFn
		w.mu.Unlock()
		return dialFn(ctx, address)
	}
	w.Prober = New(cfg)
	t.Cleanup(w.Stop)
	return w
}

func accept(context.Context, string) (net.Conn, error) { return eofConn{}, nil }

// eofConn is a connection whose peer closes without sending anything.
type eofConn struct{ net.Conn }

func (eofConn) Close() error                    { return nil }
func (eofConn) Read([]byte) (int, error)        { return 0, io.EOF }
func (eofConn) Write(b []byte) (int, error)     { return len(b), nil }
func (eofConn) SetDeadline(time.Time) error     { return nil }
func (eofConn) SetReadDeadline(time.Time) error { return nil }

// fails returns a dial function that always fails with err.
func fails(err error) func(context.Context, string) (net.Conn, error) {
	return func(context.Context, string) (net.Conn, error) { return nil, err }
}

func hangs(ctx context.Context, _ string) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (w *rig) report(_ context.Context, k naming.Key, c naming.SetHealth) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if k != key || !c.Probe {
		return errors.New("unexpected report")
	}
	w.reports = append(w.reports, c)
	if w.reportErr != nil || w.current == nil {
		return w.reportErr
	}
	next := view(w.current.Meta)
	for _, in := range w.current.Instances {
		if in.Addr() == c.Addr {
			changed := *in
			changed.Healthy = c.Healthy
			in = &changed
		}
		next.Instances = append(next.Instances, in)
	}
	w.current = next
	w.Watch(next)
	return nil
}

// publish passes a view to the prober. Later reports are applied to it.
func (w *rig) publish(v *naming.View) {
	w.mu.Lock()
	w.current = v
	w.mu.Unlock()
	w.Watch(v)
}

func (w *rig) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// drain returns the dials and reports since the last call.
func (w *rig) drain() (dialed []string, reports []naming.SetHealth) {
	w.mu.Lock()
	defer w.mu.Unlock()
	dialed, reports = w.dialed, w.reports
	w.dialed, w.reports = nil, nil
	return dialed, reports
}
