package nacosclient

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"nactor/internal/backup"
	"nactor/internal/naming"
)

const switchesPath = "/v1/ns/operator/switches"

func (c *Client) switches(ctx context.Context) (*naming.Switches, error) {
	s := naming.DefaultSwitches()
	return s, c.getJSON(ctx, switchesPath, nil, s)
}

// MayHideSwitches reports whether a Nacos version may report the default switches instead of its own. Nacos 2.1
// does, unless it supports the upgrade from 1.x.
func MayHideSwitches(version string) bool {
	v := naming.ParseNacosVersion(version)
	return v.AtLeast(2, 1) && v.Before(2, 2)
}

// Frozen reports whether Nacos 2.x has stopped its pushes for a takeover. Since it may hide its switches, it
// also counts as frozen if its limitedUrlMap responds to this request with 423.
func (c *Client) Frozen(ctx context.Context) (bool, error) {
	s := naming.DefaultSwitches()
	err := c.getJSON(ctx, switchesPath, url.Values{"frozen": {""}}, s)
	if e, ok := errors.AsType[*StatusError](err); ok && e.Status == http.StatusLocked {
		return true, nil
	}
	return err == nil && !s.PushEnabled, err
}

// Frozen implements [dialect].
func (n nacos3) Frozen(ctx context.Context) (bool, error) {
	s, err := n.switches(ctx)
	return err == nil && !s.PushEnabled, err
}

func yieldSwitches(ctx context.Context, api dialect, yield func(*backup.Object, error) bool) {
	switches, err := api.switches(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	changed := backup.SwitchesOf(switches)
	for _, s := range changed {
		if !yield(&backup.Object{Switch: s}, nil) {
			return
		}
	}
	if state, err := api.clients().State(ctx); err == nil && len(changed) == 0 && MayHideSwitches(state.Version) {
		yield(nil, &backup.OmittedError{What: "changed switches, if any: the API of Nacos 2.1 hides them", Unlikely: true})
	}
}
