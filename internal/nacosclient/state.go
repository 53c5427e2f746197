package nacosclient

import (
	"cmp"
	"context"
	"fmt"
)

// State is what a server reports about itself.
type State struct {
	Version    string // Nacos version
	Standalone bool
	Bridge     string // ID of the server's bridge; "" if it runs none
	Open       bool   // it reports that authentication is off
	LoginPage  bool   // its console requires a login
	// ContextPath is set by Nactor if it has one beside /nacos. The Java nodes of its cluster serve only that.
	ContextPath string
}

// State returns the state of a server, which may be Nactor or any version of Nacos.
//
// It also locates the API for later requests: if there is none below /nacos, the server's URL is
// taken to include the context path.
func (c *Client) State(ctx context.Context) (State, error) {
	state, err := c.state(ctx)
	if !isStatusError(err) {
		return state, err
	}
	other := &Client{&endpoint{url: c.url, name: c.name}, c.options}
	other.bare.Store(!c.bare.Load())
	otherState, otherErr := other.state(ctx)
	if otherErr == nil && otherState.Version != "" || NoSuchAPI(err) && Denied(otherErr) {
		c.bare.Store(other.bare.Load())
		return otherState, otherErr
	}
	return state, err
}

func (c *Client) state(ctx context.Context) (State, error) {
	var resp struct {
		Version        string
		StandaloneMode string `json:"standalone_mode"`
		StartupMode    string `json:"startup_mode"` // replaces standalone_mode since 2.2
		Bridge         string
		ContextPath    string `json:"context_path"`
		AuthEnabled    string `json:"auth_enabled"`
		LoginPage      string `json:"login_page_enabled"`
	}
	err := c.getJSON(ctx, "/v1/console/server/state", nil, &resp)
	if NoSuchAPI(err) {
		err = nacos3{c}.getJSON(ctx, statePath3, nil, &resp)
	}
	if NoSuchAPI(err) {
		err = fmt.Errorf("%w; if its context path is not /nacos, add the path to the address", err)
	}
	return State{
		Version: resp.Version, Standalone: cmp.Or(resp.StartupMode, resp.StandaloneMode) == "standalone", Bridge: resp.Bridge,
		Open: resp.AuthEnabled == "false", LoginPage: resp.LoginPage == "true", ContextPath: resp.ContextPath,
	}, err
}

// Totals counts a server's data across all namespaces.
type Totals struct{ Services, Instances, Configurations int }

// Totals counts the data of a Nacos server. With authentication enabled, it requires an
// administrator.
func (c *Client) Totals(ctx context.Context) (t Totals, err error) {
	api, err := c.detectAPI(ctx)
	if err != nil {
		return t, err
	}
	list, _, err := api.listServices(ctx)
	for _, s := range list {
		t.Services, t.Instances = t.Services+1, t.Instances+s.instances
	}
	if err == nil {
		t.Configurations, err = api.configCount(ctx)
	}
	return t, err
}

// namespaceSummary is a namespace in a listing.
type namespaceSummary struct{ ConfigCount int }

func totalConfigs(list []namespaceSummary) (total int) {
	for _, n := range list {
		total += n.ConfigCount
	}
	return total
}

func (c *Client) configCount(ctx context.Context) (int, error) {
	var list struct{ Data []namespaceSummary }
	err := c.getJSON(ctx, "/v1/console/namespaces", nil, &list)
	return totalConfigs(list.Data), err
}

func (n nacos3) configCount(ctx context.Context) (int, error) {
	var list []namespaceSummary
	err := n.getJSON(ctx, namespacePath3+"/list", nil, &list)
	return totalConfigs(list), err
}
