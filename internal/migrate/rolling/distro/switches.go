package distro

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
)

const switchesPath = "/v1/ns/operator/switches"

// pathPrefix returns the context path without a trailing slash.
func (c *Client) pathPrefix() string { return strings.TrimSuffix(cmp.Or(c.ContextPath, "/nacos"), "/") }

// Switches returns the node's switches. Switches that the node lacks have their defaults.
func (n *Node) Switches(ctx context.Context) (*naming.Switches, error) {
	b, err := n.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return nil, err
	}
	s := naming.DefaultSwitches()
	if err := json.Unmarshal(b, s); err != nil {
		return nil, fmt.Errorf("GET %s of %s: %w", switchesPath, n.Address, err)
	}
	return s, nil
}

// batchEntry is the entry name that sets all switches at once, from JSON.
const batchEntry = "batch"

func (n *Node) setSwitch(ctx context.Context, entry, value string, localOnly bool) error {
	c := n.client.Catalog(n.Address)
	defer c.Close()
	_, err := c.Form(ctx, http.MethodPut, switchesPath, url.Values{
		"entry": {entry},
		"value": {value},
		"debug": {strconv.FormatBool(localOnly)},
	})
	if err != nil {
		return fmt.Errorf("set the switch %s: %w", entry, err)
	}
	return nil
}

// BroadcastSwitches makes the node's switches those of the whole cluster.
func (n *Node) BroadcastSwitches(ctx context.Context) error {
	value, err := n.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return err
	}
	return n.setSwitch(ctx, batchEntry, string(value), false)
}

// CopySwitchesFrom copies another node's switches to this node only. A node that has just started
// does not know its cluster's switches.
func (n *Node) CopySwitchesFrom(ctx context.Context, from *Node) error {
	value, err := from.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return err
	}
	return n.setSwitch(ctx, batchEntry, string(value), true)
}

// Rejection lists the path prefixes that a paused node rejects, so that clients fail over to another
// node. Java matches by prefix, so the paths are truncated on purpose. That keeps them distinct from
// the full paths that an operator may have put in limitedUrlMap, which must survive a resume.
type Rejection []string

// What a paused node rejects.
var (
	RejectNothing Rejection
	RejectQueries = Rejection{"/v1/ns/instance/lis"}
	// RejectWrites lets heartbeats and queries pass.
	RejectWrites = Rejection{"/v1/ns/instance?", "/v1/ns/instance/metadat", "/v1/ns/service?", "/v1/ns/cluste"}
	// RejectInstances covers queries, heartbeats and writes.
	RejectInstances = Rejection{"/v1/ns/instanc", "/v1/ns/service?", "/v1/ns/cluste"}
	// RejectServices covers queries, and writes to the settings of services and clusters.
	RejectServices = slices.Concat(RejectQueries, RejectSettings)
	RejectSettings = Rejection{"/v1/ns/service?", "/v1/ns/cluste"}
	// RejectUntilLead is RejectInstances for a node that the Nactor nodes resume once it leads.
	RejectUntilLead = append(Rejection{awaitsLeadMarker}, RejectInstances...)
)

// pushes matches a Java node's requests for lists, which have no query, but not those of [Client].
const pushes = datumPath + "?null"

// IgnoringPushes also makes the node acknowledge the lists that Java nodes push to it, without applying them.
func (r Rejection) IgnoringPushes() Rejection { return append(slices.Clip(r), pushes) }

// ExceptHeartbeats narrows [RejectInstances] or [RejectUntilLead], so that heartbeats pass.
func (r Rejection) ExceptHeartbeats() Rejection {
	rest := slices.DeleteFunc(slices.Clone(r), func(path string) bool { return slices.Contains(RejectInstances, path) })
	return slices.Concat(rest, RejectWrites, RejectQueries)
}

const awaitsLeadMarker = "/nactor/awaits-lead"

// AwaitsLead reports whether s belongs to a node that was paused with [RejectUntilLead].
func (c *Client) AwaitsLead(s *naming.Switches) bool {
	return s.LimitedURLMap[c.pathPrefix()+awaitsLeadMarker] != 0
}

// RejectsQueries reports whether s belongs to a node that is paused because it lacks data.
func (c *Client) RejectsQueries(s *naming.Switches) bool {
	return s.LimitedURLMap[c.pathPrefix()+RejectQueries[0]]+s.LimitedURLMap[c.pathPrefix()+RejectInstances[0]] != 0
}

// RejectsInstances reports whether s belongs to a node that is paused with [RejectInstances].
func (c *Client) RejectsInstances(s *naming.Switches) bool {
	return s.LimitedURLMap[c.pathPrefix()+RejectInstances[0]] != 0
}

// RejectsSettings reports whether s belongs to a node that is paused with [RejectSettings], or more.
func (c *Client) RejectsSettings(s *naming.Switches) bool {
	return s.LimitedURLMap[c.pathPrefix()+RejectSettings[0]] != 0
}

// antiEntropyPaths are where nodes exchange list checksums and instance health every 5 s. During a
// membership change two nodes may both believe that they own a service. Anti-entropy would then
// drop the instances that the other node does not know yet, or mark them unhealthy. Changes are
// still pushed while these paths are blocked.
var antiEntropyPaths = []string{"/v1/ns/distro/checksu", "/v1/ns/service/statu"}

// pausedMarker is an unused path whose entry in limitedUrlMap marks a node as paused. The status
// code of the entry records whether health checks were enabled before the pause.
const (
	pausedMarker      = "/nactor/paused"
	healthCheckWasOn  = http.StatusServiceUnavailable
	healthCheckWasOff = http.StatusNotFound
)

// Paused reports whether s belongs to a paused node.
func Paused(s *naming.Switches) bool { return s.LimitedURLMap[pausedMarker] != 0 }

// pauseSwitches are the switches that pausing a node changes.
type pauseSwitches struct {
	HealthCheck bool           `json:"healthCheckEnabled"`
	Limited     map[string]int `json:"limitedUrlMap"`
}

func (p *pauseSwitches) pause(contextPath string, rejected Rejection) {
	p.resume(contextPath)
	if p.Limited == nil {
		p.Limited = map[string]int{}
	}
	p.Limited[pausedMarker] = healthCheckWasOff
	if p.HealthCheck {
		p.Limited[pausedMarker] = healthCheckWasOn
	}
	p.HealthCheck = false
	for _, path := range antiEntropyPaths {
		p.Limited[contextPath+path] = http.StatusNotFound
	}
	for _, path := range rejected {
		p.Limited[contextPath+path] = http.StatusServiceUnavailable
		if path == pushes { // the sender would retry after an error
			p.Limited[contextPath+path] = http.StatusOK
		}
	}
}

func (p *pauseSwitches) resume(contextPath string) {
	if p.Limited[pausedMarker] == 0 {
		return
	}
	p.HealthCheck = p.Limited[pausedMarker] == healthCheckWasOn
	delete(p.Limited, pausedMarker)
	for _, path := range slices.Concat(RejectQueries, RejectWrites, RejectUntilLead.IgnoringPushes(), antiEntropyPaths) {
		delete(p.Limited, contextPath+path)
	}
}

// Pause disables heartbeat expiry, health checks and incoming anti-entropy on the node, and makes
// it reject requests with the given path prefixes, until [Node.Resume]. It sets node-local switches,
// which the node loses when it restarts. If an operator sets a cluster-wide switch during the
// pause, the whole cluster gets the switches of a paused node.
func (n *Node) Pause(ctx context.Context, rejected Rejection) error {
	_, err := n.updateSwitches(ctx, func(p *pauseSwitches) { p.pause(n.client.pathPrefix(), rejected) })
	return err
}

// PauseWith is like [Node.Pause], but also replaces the node's other switches.
func (n *Node) PauseWith(ctx context.Context, s *naming.Switches, rejected Rejection) error {
	p := pauseSwitches{HealthCheck: s.HealthCheckEnabled, Limited: maps.Clone(s.LimitedURLMap)}
	p.pause(n.client.pathPrefix(), rejected)
	paused := *s
	paused.HealthCheckEnabled, paused.LimitedURLMap = p.HealthCheck, p.Limited
	value, err := json.Marshal(&paused)
	if err != nil {
		return err
	}
	return n.setSwitch(ctx, batchEntry, string(value), true)
}

// Hold pauses the node, in addition to any pause that it is in. Even after an error, call release.
func (n *Node) Hold(ctx context.Context, rejected Rejection) (release func(context.Context) error, err error) {
	restore := func(*pauseSwitches) {}
	_, err = n.updateSwitches(ctx, func(p *pauseSwitches) {
		old := pauseSwitches{p.HealthCheck, maps.Clone(p.Limited)}
		restore = func(p *pauseSwitches) { *p = old }
		p.pause(n.client.pathPrefix(), rejected)
		maps.Copy(p.Limited, old.Limited)
	})
	return func(ctx context.Context) error { _, err := n.updateSwitches(ctx, restore); return err }, err
}

// Resume undoes [Node.Pause] and reports whether the node was paused.
func (n *Node) Resume(ctx context.Context) (bool, error) {
	return n.updateSwitches(ctx, func(p *pauseSwitches) { p.resume(n.client.pathPrefix()) })
}

func (n *Node) updateSwitches(ctx context.Context, update func(*pauseSwitches)) (changed bool, err error) {
	body, err := n.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return false, err
	}
	s, p := map[string]json.RawMessage{}, pauseSwitches{}
	if err := cmp.Or(json.Unmarshal(body, &s), json.Unmarshal(body, &p)); err != nil {
		return false, fmt.Errorf("GET %s of %s: %w", switchesPath, n.Address, err)
	}
	before, err := json.Marshal(p)
	if err != nil {
		return false, err
	}
	update(&p)
	after, err := json.Marshal(p)
	if err != nil || string(after) == string(before) {
		return false, err
	}
	if err := json.Unmarshal(after, &s); err != nil {
		return false, err
	}
	value, err := json.Marshal(s)
	if err != nil {
		return false, err
	}
	err = n.setSwitch(ctx, batchEntry, string(value), true) // setting one switch would reset the rest to the cluster's values
	return err == nil, err
}

// PausedSwitches returns switches that make a node start paused, with [RejectInstances].
func (c *Client) PausedSwitches() []byte {
	p := pauseSwitches{HealthCheck: true}
	p.pause(c.pathPrefix(), RejectInstances)
	body, _ := json.Marshal(p) // cannot fail
	return body
}
