package rolling

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	"nactor/internal/migrate/machine"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// client is a client of one node, Java or Nactor.
type client struct {
	*api.Client
	env *machine.Env
}

// newClient uses the token of nactor login, unless the options have one.
func (n *localNode) newClient(address string, o api.Options) *client {
	if o.Token == nil {
		o.Token = func() string { return n.SavedToken(address) }
	}
	o.ContextPath = n.Config.ContextPath
	return &client{api.New(address, o), n.Env}
}

func (c *client) explain(err error) error { return c.env.Explain(c.Client, err) }

// setLead requests that a Nactor node make the given side lead: "java" or "nactor".
func (c *client) setLead(ctx context.Context, side string) error {
	_, err := c.Form(ctx, "PUT", leadPath, url.Values{"by": {side}})
	return c.explain(err)
}

// syncServices makes a Nactor node copy services from the Java nodes, which must lead. Without
// keys, it copies those that their listing shows to differ.
func (c *client) syncServices(ctx context.Context, keys []naming.Key) error {
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = k.String()
	}
	services, _ := json.Marshal(names) // cannot fail
	_, err := c.Form(ctx, "PUT", leadPath, url.Values{"by": {"java"}, "services": {string(services)}})
	return c.explain(err)
}

// requestTimeout is long enough for a node to give up the lead.
const requestTimeout = 35 * time.Second

// leadPath is the Nactor endpoint that sets the leading side.
const leadPath = "/v1/ns/upgrade/ops/lead"

// upgradeStatus returns the state of the upgrade as a Nactor node sees it.
func (n *localNode) upgradeStatus(ctx context.Context, nactor string) (e switchover.Explanation, err error) {
	c := n.adminClient(nactor)
	body, err := c.Get(ctx, "/v1/ns/upgrade/ops/explain", nil)
	if err != nil {
		return e, c.explain(err)
	}
	if err := json.Unmarshal(body, &e); err != nil {
		return e, fmt.Errorf("decode upgrade status: %w", err)
	}
	return e, nil
}

// nactorLeads reports whether the other Nactor nodes lead, and so ignore the data of Java nodes.
func (n *localNode) nactorLeads(ctx context.Context) (bool, error) {
	nactor := n.otherNactorNodes()
	if len(nactor) == 0 {
		return false, nil
	}
	e, err := n.upgradeStatus(ctx, nactor[0])
	return err == nil && e.Lead != nil && e.Lead.By == "nactor", err
}

// otherNactorNodes returns the addresses of the other Nactor nodes that are ready.
func (n *localNode) otherNactorNodes() (addresses []string) {
	for _, m := range n.members {
		if m.Nactor && m.Problem == "" && m.Address != n.Self {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}

type clientKey struct {
	address  string
	operator bool
}

// clientFor returns a client for a Java or Nactor node.
func (n *localNode) clientFor(address string) *client {
	return n.cachedClient(clientKey{address, false}, n.Token)
}

// adminClient returns a client for a Nactor node, with administrator permissions.
func (n *localNode) adminClient(address string) *client {
	return n.cachedClient(clientKey{address, true}, n.OperatorToken)
}

func (n *localNode) cachedClient(key clientKey, token func() string) *client {
	if n.clients[key] == nil {
		if n.clients == nil {
			n.clients = map[clientKey]*client{}
		}
		n.clients[key] = n.newClient(key.address, api.Options{Timeout: requestTimeout, Token: token})
	}
	return n.clients[key]
}
