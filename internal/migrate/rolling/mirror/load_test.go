package mirror

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// tap counts requests by their path below /v1/ns, and fails those that reject selects.
type tap struct {
	mu     sync.Mutex
	counts map[string]int
	reject func(path string, count int) bool
}

func (p *tap) intercept(r *http.Request) error {
	path := strings.TrimPrefix(r.URL.Path, "/nacos/v1/ns")
	p.mu.Lock()
	rejected := p.reject != nil && p.reject(path, p.counts[path])
	if !rejected {
		p.counts[path]++
	}
	p.mu.Unlock()
	if rejected {
		return errors.New("rejected")
	}
	return nil
}

func (p *tap) count(path string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[path]
}

// silentJava starts a Java node that sends nothing to the syncer.
func silentJava(t *distrosim.T) string {
	java := t.Cluster(1, distrotest.Options{Timing: distrotest.NoExpiry})[0]
	eventually(t, "it accepts persistent instances", java.PersistentReady)
	return java.Address
}

func runSyncer(t *distrosim.T, cfg SyncerConfig, reject func(string, int) bool) (*Syncer, *tap) {
	p := &tap{counts: map[string]int{}, reject: reject}
	cfg.Client.HTTP = t.Intercept(p.intercept)
	f := NewSyncer(cfg)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { f.Run(ctx); close(done) }()
	t.Cleanup(func() { cancel(); <-done })
	return f, p
}

func awaitLoad(t *distrosim.T, f *Syncer) {
	t.Helper()
	eventually(t, "the mirror is complete", func() bool { return f.Mirror.CheckComplete() == nil })
}

func TestLoadReadsOnlyWhatIsMissing(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := silentJava(t)
		const each = 10
		for i := range each {
			do(t, "POST", java, "/instance", "serviceName", fmt.Sprint("e", i), "ip", "127.0.0.9", "port", "80")
			do(t, "POST", java, "/instance", "serviceName", fmt.Sprint("p", i), "ip", "127.0.0.9", "port", "80", "ephemeral", "false")
		}
		do(t, "PUT", java, "/service", "serviceName", "e0", "protectThreshold", "0.5")
		var resumed atomic.Bool
		first, requests := runSyncer(t, syncerConfig(t, java), func(path string, count int) bool {
			return path == "/catalog/service" && count >= each && !resumed.Load()
		})
		eventually(t, "half is loaded", func() bool { return strings.HasSuffix(first.LoadProgress().String(), ": 10 of 20") })
		if first.Mirror.CheckComplete() == nil || !first.Stale(naming.Key{}) {
			t.Error("half of the services count as all")
		}
		resumed.Store(true)
		awaitLoad(t, first)
		if settings, instances := requests.count("/catalog/service"), requests.count("/catalog/instances"); settings != 2*each || instances != each {
			t.Errorf("the first node read settings %d times, and instances %d times", settings, instances)
		}

		// A later node takes what the cluster has, if it is up to date.
		cfg := syncerConfig(t, java)
		local := map[naming.Key]*naming.View{}
		for _, k := range first.Mirror.Services() {
			local[k] = first.Mirror.View(k)
		}
		cfg.Local, cfg.Owns = func(k naming.Key) *naming.View { return local[k] }, func(naming.Key) bool { return false }
		do(t, "POST", java, "/instance", "serviceName", "p0", "ip", "127.0.0.9", "port", "80", "ephemeral", "false", "weight", "5")
		later, requests := runSyncer(t, cfg, nil)
		awaitLoad(t, later)
		m := later.Mirror
		if n := requests.count("/catalog/service"); n != 1 {
			t.Errorf("the later node read %d services", n)
		}
		if m.View(key("p0")).Instances[0].Weight != 5 || !hasInstances(m, key("p1"), "127.0.0.9:80") || m.View(key("e0")).Meta.ProtectThreshold != 0.5 {
			t.Errorf("the later node has %+v, %+v and %+v", m.View(key("p0")), m.View(key("p1")), m.View(key("e0")))
		}
	})
}

// Changes that keep the number of instances arrive without any checksum.
func TestListingRevealsChanges(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := silentJava(t)
		changes := map[string]struct {
			params []string
			shown  func(*naming.Instance) bool
		}{
			"weight":    {[]string{"ephemeral", "false", "weight", "5"}, func(in *naming.Instance) bool { return in.Weight == 5 }},
			"offline":   {[]string{"ephemeral", "false", "enabled", "false"}, func(in *naming.Instance) bool { return !in.Enabled }},
			"metadata":  {[]string{"ephemeral", "false", "metadata", `{"a":"b"}`}, func(in *naming.Instance) bool { _, ok := in.Metadata.Get("a"); return ok }},
			"ephemeral": {[]string{"ephemeral", "true", "weight", "5"}, func(in *naming.Instance) bool { return in.Weight == 5 }},
		}
		write := func(name string, params []string) {
			do(t, "POST", java, "/instance", append([]string{"serviceName", name, "ip", "127.0.0.9", "port", "80"}, params...)...)
		}
		for name, c := range changes {
			write(name, c.params[:2])
		}
		cfg := syncerConfig(t, java)
		cfg.Owns = func(naming.Key) bool { return false }
		f, requests := runSyncer(t, cfg, nil)
		awaitLoad(t, f)
		for name, c := range changes {
			write(name, c.params)
		}
		for name, c := range changes {
			eventually(t, "the change arrives: "+name, func() bool { return c.shown(f.Mirror.View(key(name)).Instances[0]) })
		}
		eventually(t, "nothing is suspect", func() bool { return f.Poll(t.Context()) == nil && !f.Stale(naming.Key{}) })
		before := requests.count("/catalog/service") + requests.count("/distro/datum")
		if err := f.Poll(t.Context()); err != nil || len(f.Suspects()) > 0 || requests.count("/catalog/service")+requests.count("/distro/datum") != before {
			t.Errorf("a listing without changes caused fetches; %v", err)
		}
	})
}

// A listing lacks the protect threshold. Even the first status checksum reveals its change.
func TestStatusChecksumsRevealSettings(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := silentJava(t)
		do(t, "POST", java, "/instance", "serviceName", "s", "ip", "127.0.0.9", "port", "80")
		f, _ := runSyncer(t, syncerConfig(t, java), nil)
		awaitLoad(t, f)
		set := func(threshold float64) {
			do(t, "PUT", java, "/service", "serviceName", "s", "protectThreshold", fmt.Sprint(threshold))
		}
		report := func(threshold float64) {
			const status = `{"clientIP":%q,"statuses":"{\"namespaceId\":\"public\",\"serviceName2Checksum\":{\"DEFAULT_GROUP@@s\":\"%v\"}}"}`
			if err := f.HandleStatus(fmt.Appendf(nil, status, java, threshold)); err != nil {
				t.Fatal(err)
			}
		}
		change := func(threshold float64) {
			set(threshold)
			report(threshold)
			proctest.Eventually(t, 30*time.Second, "the threshold arrives before the next sweep", func() bool {
				meta := f.Mirror.View(key("s")).Meta
				return meta != nil && meta.ProtectThreshold == threshold && !f.Stale(key("s"))
			})
		}
		change(0.25)
		change(0.5)
		eventually(t, "a repeated checksum causes no fetch", func() bool { report(0.5); return len(f.Suspects()) == 0 })

		// A write that is undone between two reports leaves the checksum as it was.
		set(0.75)
		if err := f.Fetch(t.Context(), key("s")); err != nil {
			t.Fatal(err)
		}
		change(0.5)
	})
}

func TestStaleWhileJavaFails(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := silentJava(t)
		var failing atomic.Value
		failing.Store("")
		f, _ := runSyncer(t, syncerConfig(t, java), func(path string, _ int) bool { return path == failing.Load() })
		eventually(t, "the mirror is fresh", func() bool { return !f.Stale(naming.Key{}) })
		failing.Store("/catalog/service")
		do(t, "POST", java, "/instance", "serviceName", "s", "ip", "127.0.0.9", "port", "80", "ephemeral", "false")
		eventually(t, "only the service is stale", func() bool { return f.Stale(key("s")) && !f.Stale(key("other")) })
		failing.Store("/service/names")
		eventually(t, "without listings all are", func() bool { return f.Stale(key("other")) })
		failing.Store("")
		eventually(t, "the mirror is fresh again", func() bool { return !f.Stale(naming.Key{}) && hasInstances(f.Mirror, key("s"), "127.0.0.9:80") })
	})
}
