//go:build full && linux

package apps

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

const (
	startTimeout   = 10 * time.Minute // detects a hang while several JVMs start on a small machine
	configInterval = 4 * time.Second
)

// lab is a set of servers, providers and consumers. Scenes share it, because JVMs start slowly.
type lab struct {
	owner      *testing.T // its end stops all processes
	ip         string     // Dubbo refuses to register a loopback address
	servers    *servers
	projects   []*project
	classPaths map[*project]string
	providers  []*provider
	launched   int
	log        callLog
}

// provider is one JVM of each project. They go through a scene together.
type provider struct {
	name   string
	jvms   []*jvm
	online bool
}

// newLab starts providers and a consumer of each project, and a writer of their config.
func newLab(t *testing.T, s *servers, providers int, projects ...*project) *lab {
	l := &lab{owner: t, ip: proctest.OwnAddress(t), servers: s, projects: projects, classPaths: map[*project]string{}}
	l.log.calls = map[string][]call{}
	for _, p := range projects {
		l.classPaths[p] = p.build(t)
	}
	var writer sync.WaitGroup
	writer.Go(func() { l.writeConfigs(t.Context()) })
	t.Cleanup(writer.Wait)
	for range providers {
		l.addProvider(t)
	}
	for _, p := range projects {
		l.launch(t, p, "demo.Consumer", "consumer", &callParser{log: &l.log})
	}
	l.awaitTraffic(t, startTimeout)
	return l
}

// writeConfigs raises the counter in the consumers' config. Writes may fail during a server fault.
func (l *lab) writeConfigs(ctx context.Context) {
	for {
		counter := fmt.Sprint(time.Now().Unix())
		if l.servers.publish("DEFAULT_GROUP", "shop.yaml", "counter: "+counter) == nil {
			l.log.add(configWriter, false, counter)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(configInterval):
		}
	}
}

func (l *lab) callers() (all []string) {
	for _, p := range l.projects {
		all = append(all, p.callers...)
	}
	return all
}

// addProvider starts a provider without waiting.
func (l *lab) addProvider(t *testing.T) {
	l.launched++
	added := &provider{name: fmt.Sprint("provider", l.launched), online: true}
	for _, p := range l.projects {
		added.jvms = append(added.jvms, l.launch(t, p, "demo.Provider", added.name, io.Discard))
	}
	l.providers = append(l.providers, added)
}

// removeProvider ends the first provider.
func (l *lab) removeProvider(t *testing.T, signal syscall.Signal) {
	jvms := l.providers[0].jvms
	l.providers = l.providers[1:]
	for _, j := range jvms {
		must(t, j.process.Signal(signal))
	}
	for _, j := range jvms {
		awaitExit(t, j.exited)
	}
}

func (p *provider) switches() (all []func(online bool) error) {
	for _, j := range p.jvms {
		all = append(all, j.switches()...)
	}
	return all
}

func (p *provider) setOnline(t *testing.T, online bool) {
	if p.online == online {
		return
	}
	p.online = online
	for _, set := range p.switches() {
		must(t, set(online))
	}
}

// serveWith leaves the first count providers online, and starts those that are missing.
func (l *lab) serveWith(t *testing.T, count int) {
	for len(l.providers) < count {
		l.addProvider(t)
	}
	for i, p := range l.providers {
		p.setOnline(t, i < count)
	}
	l.awaitTraffic(t, startTimeout)
}

// awaitTraffic waits until every caller reaches all providers that are online, and only those.
func (l *lab) awaitTraffic(t *testing.T, timeout time.Duration) {
	t.Helper()
	var want []string
	for _, p := range l.providers {
		if p.online {
			want = append(want, p.name)
		}
	}
	slices.Sort(want)
	proctest.Eventually(t, timeout, fmt.Sprint("calls go to ", want), func() error {
		for _, caller := range l.callers() {
			if got := values(l.log.since(caller, time.Now().Add(-2*time.Second))); !slices.Equal(got, want) {
				return fmt.Errorf("%s got %q; -apps.logs keeps the applications' output", caller, got)
			}
		}
		return nil
	})
}
