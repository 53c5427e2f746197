package http

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/debuginfo"
	"nactor/internal/events"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/rollout"
	"nactor/internal/rollout/rollouttest"
)

// complete fills in what a node always provides and most tests do not care about.
func complete(c Config) Config {
	c.Partition = func(p int) (views []*naming.View) {
		for key := range c.Reader.Services("") {
			if key.Partition() == p {
				views = append(views, c.Reader.View(key))
			}
		}
		return views
	}
	c.ServicesOf = func(...string) []naming.Key { return slices.Collect(c.Reader.Services("")) }
	c.Irregular = func() []naming.Key {
		return slices.DeleteFunc(c.ServicesOf(), func(k naming.Key) bool { v := c.Reader.View(k); return v == nil || v.Regular() })
	}
	if c.SameUser == nil {
		c.SameUser = func(_, _ netip.AddrPort) bool { return true }
	}
	if c.Version == "" {
		c.Version = "2.0.3"
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Metrics == nil {
		c.Metrics = prometheus.NewRegistry()
	}
	if c.In1XMode == nil {
		c.In1XMode = func() bool { return false }
	}
	if c.Listeners == nil {
		c.Listeners = localListeners{c.Configs}
	}
	c.MCP = &mcp.Registry{Configs: c.Configs, Services: c.Reader}
	c.Rollouts = rollout.New(rollout.Config{
		Logger: slog.New(slog.DiscardHandler), Documents: &rollouttest.Documents{}, Configs: c.Configs, Registry: c.Reader,
		Prometheus: rollout.Prometheus{URL: &url.URL{}}, // no request can be made to it
		Cluster:    twoClients{&rollouttest.Cluster{Configs: c.Configs, Clients: []string{"127.0.0.5", "127.0.0.6"}}},
	})
	if c.SyncStore == nil {
		c.SyncStore = func(context.Context) error { return nil }
	}
	if c.SyncConfigs == nil {
		c.SyncConfigs = func(context.Context) error { return nil }
	}
	if c.Paused == nil {
		c.Paused = func() bool { return false }
	}
	if c.Database == nil {
		c.Database = func() error { return nil }
	}
	if c.Owner == nil {
		c.Owner = func(naming.Key) string { return c.Members.Self().Address() }
	}
	if c.SetLogLevel == nil {
		c.SetLogLevel = func(string, slog.Level) {}
	}
	if c.Checks == nil {
		c.Checks = func() CheckStats { return CheckStats{} }
	}
	if c.Silence == nil {
		c.Silence = func(context.Context, naming.Key, naming.Addr) time.Duration { return 0 }
	}
	if c.FailedChecks == nil {
		c.FailedChecks = func(context.Context, naming.Key) []naming.CheckResult { return nil }
	}
	c.EachUDPSubscription = func(visit func(naming.Key, netip.AddrPort)) {
		for key := range c.Reader.Services("") {
			for _, sub := range c.Subscriptions.Subscribers(key) {
				visit(key, sub.Addr)
			}
		}
	}
	if c.PeerSamples == nil {
		c.PeerSamples = func(context.Context) [][]byte { return nil }
	}
	c.DebugReport = func() debuginfo.Report {
		return debuginfo.Report{Files: map[string]string{"settings.txt": ""}, Missing: []string{}}
	}
	if c.Changes == nil {
		c.Changes = func(context.Context) (map[string][]audit.Change, []string) {
			return map[string][]audit.Change{c.Members.Self().Address(): c.Access.Audit().Changes()}, nil
		}
	}
	if c.Timeline == nil {
		c.Timeline = &events.Timeline{}
	}
	if c.Loader == nil {
		c.Loader = noLoader{}
	}
	if c.Pushes == nil {
		c.Pushes = func() PushStats { return PushStats{} }
	}
	c.ContextPath = cmp.Or(c.ContextPath, contextPath)
	c.Limits = Limits{
		Header:          cmp.Or(c.Limits.Header, 512<<10),
		Body:            cmp.Or(c.Limits.Body, 2<<20),
		Content:         cmp.Or(c.Limits.Content, configs.MaxContent),
		Connections:     cmp.Or(c.Limits.Connections, 20_000),
		ConnectionsByIP: cmp.Or(c.Limits.ConnectionsByIP, 10_000),
	}
	return c
}

type twoClients struct{ *rollouttest.Cluster }

func (c twoClients) Listeners(_ context.Context, k configs.Key) rollout.Listeners {
	return rollout.Listeners{Processes: c.Listening(k)}
}

// localListeners implements [ConfigListeners] for this node only.
type localListeners struct{ *center.Service }

func (l localListeners) Of(_ context.Context, k configs.Key) (map[string]string, naming.Coverage) {
	return l.Listeners(k), naming.Complete
}

func (l localListeners) At(_ context.Context, ip string) (map[configs.Key]string, naming.Coverage) {
	return l.ListenedBy(ip), naming.Complete
}

// noLoader is the [Loader] of a node that serves no 2.x clients.
type noLoader struct{}

func (noLoader) Clients() []Client                                 { return nil }
func (noLoader) Count() int                                        { return 0 }
func (noLoader) Client(string) (Client, bool)                      { return Client{}, false }
func (noLoader) Loads(context.Context) []ClientLoad                { return nil }
func (noLoader) Reset(string, string)                              {}
func (noLoader) Shrink(context.Context, string, int, string) error { return nil }
