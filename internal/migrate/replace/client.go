package replace

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming/switchover"
)

// client is a client of one node, Java or Nactor.
type client struct {
	*api.Client
	env *Env
}

// newClient uses the token of nactor login, unless the options have one.
func (p *place) newClient(address string, o api.Options) *client {
	if o.Token == nil {
		o.Token = func() string { return p.env.SavedToken(address) }
	}
	return &client{api.New(address, o), p.env}
}

func (c *client) explain(err error) error { return c.env.Explain(c.Client, err) }

// setLead tells a node of Nactor who decides about services: "java" or "nactor".
func (c *client) setLead(ctx context.Context, by string) error {
	_, err := c.Form(ctx, "PUT", leadPath, url.Values{"by": {by}})
	return c.explain(err)
}

// askTime is longer than a node may take to give the lead away.
const askTime = 35 * time.Second

// leadPath is where a node of ours is told who leads.
const leadPath = "/v1/ns/upgrade/ops/lead"

// upgradeAt returns how far the upgrade is, as a node of ours sees it.
func (p *place) upgradeAt(ctx context.Context, ours string) (e switchover.Explanation, err error) {
	c := p.askOurs(ours)
	body, err := c.Get(ctx, "/v1/ns/upgrade/ops/explain", nil)
	if err != nil {
		return e, c.explain(err)
	}
	if err := json.Unmarshal(body, &e); err != nil {
		return e, fmt.Errorf("the answer is not the state of an upgrade: %w", err)
	}
	return e, nil
}

type askedAs struct {
	address  string
	operator bool
}

// ask returns a client of a node of either make.
func (p *place) ask(address string) *client { return p.clientOf(askedAs{address, false}, p.token) }

// askOurs returns a client of a node of ours, as one of its administrators.
func (p *place) askOurs(address string) *client {
	return p.clientOf(askedAs{address, true}, p.operator)
}

func (p *place) clientOf(who askedAs, token func() string) *client {
	if p.asked[who] == nil {
		if p.asked == nil {
			p.asked = map[askedAs]*client{}
		}
		p.asked[who] = p.newClient(who.address, api.Options{Timeout: askTime, Token: token})
	}
	return p.asked[who]
}
