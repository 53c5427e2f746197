package sim

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"nactor/cluster/raftpeers"
	"nactor/internal/nacosclient/admin"
)

// This file has what an administrator does to a cluster, and sees of it.

// flags are the part of a node's command line that differs between nodes.
type flags struct {
	members []string // -c; without it and join, all nodes that have no join
	join    []string
	expect  string
	replace *raftpeers.Replacement
	home    string // of its first process; by default a new one
	remote  bool
	mayFail bool // it may log errors, and exit with one
}

func (w *world) memberList(f flags) []string {
	if f.members != nil || f.join != nil {
		return f.members
	}
	return slices.DeleteFunc(slices.Clone(w.names), func(name string) bool { return w.flags[name].join != nil })
}

// setNames sets the nodes that clients use and checkers judge.
func (w *world) setNames(names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.names = names
}

func (w *world) setVersion(name, version string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.versions[name] = version
}

// launch starts a node that is not one of the world's yet.
func (w *world) launch(name string, f flags) *node {
	w.flags[name] = f
	w.setNames(append(w.others(name), name))
	w.recordEvent()
	return w.start(name)
}

// join starts one more node, which knows only a.
func (w *world) join(name, version string) *node {
	w.setVersion(name, version)
	return w.launch(name, flags{join: []string{"a"}})
}

// startLimit is how long a node may take to become ready.
const startLimit = 15 * time.Second

func (w *world) awaitServing(names ...string) {
	w.t.Helper()
	w.within(startLimit, fmt.Sprint(names, " serve"), func() bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !w.node(name).serving() })
	})
	w.recordEvent()
}

// startTogether starts nodes that may need each other for a quorum.
func (w *world) startTogether(names ...string) {
	w.t.Helper()
	for _, name := range names {
		w.start(name)
	}
	w.awaitServing(names...)
}

// stopLimit is how long a graceful stop may take while other nodes run.
const stopLimit = 5 * time.Second

// terminate stops a node like SIGTERM.
func (w *world) terminate(name string) {
	w.t.Helper()
	w.trace("stop %s", name)
	w.recordEvent()
	defer w.recordEvent()
	began := time.Now()
	if w.node(name).leave(); time.Since(began) > stopLimit {
		w.t.Errorf("%s took %v to stop", name, time.Since(began))
	}
}

// retire takes a node out of the clients' list, and stops it.
func (w *world) retire(name string) {
	w.t.Helper()
	w.setNames(w.others(name))
	w.terminate(name)
}

// lose kills a node, and waits until the others have noticed.
func (w *world) lose(name string) {
	w.t.Helper()
	w.recordEvent()
	w.kill(name)
	w.within(startLimit, name+" is reported as down", func() bool {
		return !slices.ContainsFunc(w.serving(), func(n *node) bool {
			m := n.members().Find(w.node(name).Directory.ID)
			return m != nil && m.Present()
		})
	})
}

// wipe gives a node that is down an empty home, and so a new ID.
func (w *world) wipe(name string) { w.node(name).home = w.t.TempDir() }

// awaitFailure returns the error with which a node exits.
func (w *world) awaitFailure(n *node) error {
	w.t.Helper()
	w.within(startLimit, n.name+" exits", func() bool { return n.ctx.Err() != nil })
	return *n.startErr.Load()
}

// holds checks that cond stays true for d.
func (w *world) holds(d time.Duration, what string, cond func() bool) {
	w.t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(50 * time.Millisecond) {
		if !cond() {
			w.t.Fatalf("%s: only for %v", what, time.Since(began))
		}
	}
}

func (a application) admin(name string) *admin.Client { return &admin.Client{Client: a.at(name)} }

// try sends a request with its query, and returns the response or the error.
func (a application) try(name, method, request string) (string, error) {
	path, query, _ := strings.Cut(request, "?")
	values, err := url.ParseQuery(query)
	if err != nil {
		return "", err
	}
	body, err := a.at(name).Send(a.w.t.Context(), method, path, values)
	return string(body), err
}

// must is like try, for a request that has to succeed.
func (a application) must(name, method, request string) string {
	a.w.t.Helper()
	body, err := a.try(name, method, request)
	if err != nil {
		a.w.t.Fatalf("%s %s at %s: %v", method, request, name, err)
	}
	return body
}

// await repeats a GET until the response or the error contains text.
func (a application) await(limit time.Duration, name, request, text string) {
	a.w.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		body, err := a.try(name, "GET", request)
		if mentions(err, text) || strings.Contains(body, text) {
			return
		}
		if time.Since(began) > limit {
			a.w.t.Fatalf("%s at %s: no %q within %v: %s %v", request, name, text, limit, body, err)
		}
	}
}

// remove removes a member permanently.
func (a application) remove(through, name string) error {
	return a.admin(through).RemoveMember(a.w.t.Context(), a.w.address(name))
}

func mentions(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

const (
	readinessPath = "/v1/console/health/readiness"
	membersPath   = "/v1/core/cluster/nodes"
	configPath    = "/v1/cs/configs?dataId=a&group=G"
)
