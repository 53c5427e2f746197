package nacosclient

import (
	"cmp"
	"context"
	"errors"
	"net/http"
)

// State is what a server says of itself.
type State struct {
	Version    string // of Nacos
	Standalone bool
	Bridge     string // id of the bridge that leads from it to another server; "": there is none
}

// State asks what a server is: Nactor, or a Nacos of any version.
func (c *Client) State(ctx context.Context) (State, error) {
	var told struct {
		Version        string
		StandaloneMode string `json:"standalone_mode"`
		StartupMode    string `json:"startup_mode"` // the same from 2.2 on
		Bridge         string
	}
	err := c.ask(ctx, "/v1/console/server/state", nil, &told)
	if refusal, ok := errors.AsType[*Refusal](err); ok && (refusal.Status == http.StatusGone || refusal.Status == http.StatusNotFound) {
		err = nacos3{c}.ask(ctx, statePath3, nil, &told)
	}
	return State{told.Version, cmp.Or(told.StartupMode, told.StandaloneMode) == "standalone", told.Bridge}, err
}

// Tally is how much a server keeps, in all namespaces.
type Tally struct{ Services, Instances, Configurations int }

// Tally counts what a Nacos keeps. It takes an administrator where clients have to sign in.
func (c *Client) Tally(ctx context.Context) (t Tally, err error) {
	from, err := c.generation(ctx)
	if err != nil {
		return t, err
	}
	list, _, err := from.listServices(ctx)
	for _, s := range list {
		t.Services, t.Instances = t.Services+1, t.Instances+s.instances
	}
	if err == nil {
		t.Configurations, err = from.configCount(ctx)
	}
	return t, err
}

// namespace is one as lists have it.
type namespace struct{ ConfigCount int }

func sum(list []namespace) (all int) {
	for _, n := range list {
		all += n.ConfigCount
	}
	return all
}

func (c *Client) configCount(ctx context.Context) (int, error) {
	var list struct{ Data []namespace }
	err := c.ask(ctx, "/v1/console/namespaces", nil, &list)
	return sum(list.Data), err
}

func (n nacos3) configCount(ctx context.Context) (int, error) {
	var list []namespace
	err := n.ask(ctx, namespacePath3+"/list", nil, &list)
	return sum(list), err
}
