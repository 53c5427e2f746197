package distro

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"nactor/internal/naming"
)

const (
	contextPath  = "/nacos"
	switchesPath = "/v1/ns/operator/switches"
)

// Switches returns the switches of the node. Those that it does not know have their defaults.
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

// SetSwitch sets a switch of the whole cluster.
func (n *Node) SetSwitch(ctx context.Context, entry, value string) error {
	return n.setSwitch(ctx, entry, value, false)
}

// all stands for all switches, as JSON.
const all = "batch"

func (n *Node) setSwitch(ctx context.Context, entry, value string, onlyHere bool) error {
	c := n.client.Catalog(n.Address)
	defer c.Close()
	_, err := c.Form(ctx, http.MethodPut, switchesPath, url.Values{"entry": {entry}, "value": {value}, "debug": {strconv.FormatBool(onlyHere)}})
	if err != nil {
		return fmt.Errorf("set the switch %s: %w", entry, err)
	}
	return nil
}

// ShareSwitches gives the switches of this node to the whole cluster.
func (n *Node) ShareSwitches(ctx context.Context) error {
	value, err := n.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return err
	}
	return n.setSwitch(ctx, all, string(value), false)
}

// TakeSwitches gives this node the switches of another one. After a start it does not know those of its cluster.
func (n *Node) TakeSwitches(ctx context.Context, from *Node) error {
	value, err := from.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return err
	}
	return n.setSwitch(ctx, all, string(value), true)
}

// What a paused node refuses, so that clients ask another one. Java goes by how paths begin, so these are cut short:
// an operator who limits the same paths writes them in full, and that stays.
const (
	RefuseNothing   = ""
	RefuseQueries   = "/v1/ns/instance/lis"
	RefuseInstances = "/v1/ns/instanc" // queries, heartbeats, and changes
)

// comparisons are where nodes tell each other every 5 s what their lists look like and which instances are healthy.
// While nodes come and go, two of them take themselves for responsible for a service. Then a node throws away what
// the other does not know yet, or takes it for unhealthy. What changes is sent anyway.
var comparisons = []string{"/v1/ns/distro/checksu", "/v1/ns/service/statu"}

// paused is a path that nobody asks for. A paused node refuses it, with a status that says whether it judged
// instances before.
const (
	paused    = "/nactor/paused"
	judged    = http.StatusServiceUnavailable
	notJudged = http.StatusNotFound
)

// Paused reports whether these are the switches of a paused node.
func Paused(s *naming.Switches) bool { return s.LimitedURLMap[paused] != 0 }

// pausing is the switches by which a node is paused.
type pausing struct {
	Check   bool           `json:"healthCheckEnabled"`
	Limited map[string]int `json:"limitedUrlMap"`
}

func (p *pausing) pause(refused string) {
	p.resume()
	if p.Limited == nil {
		p.Limited = map[string]int{}
	}
	p.Limited[paused] = notJudged
	if p.Check {
		p.Limited[paused] = judged
	}
	p.Check = false
	for _, path := range comparisons {
		p.Limited[contextPath+path] = http.StatusNotFound
	}
	if refused != RefuseNothing {
		p.Limited[contextPath+refused] = http.StatusServiceUnavailable
	}
}

func (p *pausing) resume() {
	if p.Limited[paused] == 0 {
		return
	}
	p.Check = p.Limited[paused] == judged
	delete(p.Limited, paused)
	for _, path := range append([]string{RefuseQueries, RefuseInstances}, comparisons...) {
		delete(p.Limited, contextPath+path)
	}
}

// Pause has the node take all instances for alive, without heartbeats and health checks, and refuse some requests,
// until [Node.Resume]. Nor does it look at what others tell of their lists. It does so by its switches, which are then
// its own: it forgets them when it is started again. An operator who sets a switch of the cluster meanwhile gives it
// all switches of a paused node.
func (n *Node) Pause(ctx context.Context, refused string) error {
	_, err := n.change(ctx, func(p *pausing) { p.pause(refused) })
	return err
}

// Resume has a paused node serve as before, and reports whether it was paused.
func (n *Node) Resume(ctx context.Context) (bool, error) {
	return n.change(ctx, func(p *pausing) { p.resume() })
}

func (n *Node) change(ctx context.Context, do func(*pausing)) (changed bool, err error) {
	text, err := n.call(ctx, http.MethodGet, switchesPath, nil, nil)
	if err != nil {
		return false, err
	}
	s, p := map[string]json.RawMessage{}, pausing{}
	if err := cmp.Or(json.Unmarshal(text, &s), json.Unmarshal(text, &p)); err != nil {
		return false, fmt.Errorf("GET %s of %s: %w", switchesPath, n.Address, err)
	}
	before, err := json.Marshal(p)
	if err != nil {
		return false, err
	}
	do(&p)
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
	err = n.setSwitch(ctx, all, string(value), true) // one switch alone would bring back what the cluster has set of the others
	return err == nil, err
}

// PausedSwitches returns switches with which a node that starts is paused from the beginning, and refuses [RefuseInstances].
func (c *Client) PausedSwitches() []byte {
	p := pausing{Check: true}
	p.pause(RefuseInstances)
	text, _ := json.Marshal(p) // it has nothing that cannot be written
	return text
}
