package compat

import (
	"context"
	"maps"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// QuickTimeout limits [Remote] for commands whose main purpose is another.
const QuickTimeout = 30 * time.Second

// NotChecked returns the finding for a check that has failed.
func NotChecked(what string, err error, advice string) Finding {
	return note("not checked", what+" could not be checked ("+err.Error()+")", advice)
}

// Remote checks the contents of a running server. It lists all configs, and takes one request for each
// service. What it cannot read becomes a finding too.
func Remote(ctx context.Context, c *nacosclient.Client, decrypts bool) []Finding {
	var contents Contents
	var failures []Finding
	failed := func(what string, err error) {
		if nacosclient.Denied(err) {
			failures = append(failures, NotChecked(what, err,
				"run this again as an administrator of that server: after nactor login, or for a bridge with --user"))
		} else if err != nil {
			failures = append(failures, NotChecked(what, err,
				"fix the cause; on a large server, run nactor upgrade preflight, which has no time limit"))
		}
	}
	state, err := c.State(ctx)
	if err != nil {
		failed("services and configs", err)
		return failures
	}
	api, namespaces := c.SyncAPI(state.Version), map[string]bool{"": true}
	for s, err := range api.ServiceSettings(ctx) {
		if err != nil {
			failed("selectors", err)
			break
		}
		contents.AddService(s.Key, &s.Meta)
		namespaces[configs.Namespace(s.Key.Namespace)] = true
	}
	failed("encrypted configs and entries of the AI registry", contents.readConfigs(ctx, api, namespaces))
	for o, err := range c.Contents(ctx, backup.Permissions) {
		if err != nil {
			failed("permissions", err)
			break
		}
		contents.Add(o)
	}
	return append(contents.Findings(decrypts), failures...)
}

// readConfigs adds the configs of the given namespaces, and of all that the server reveals.
func (c *Contents) readConfigs(ctx context.Context, api *nacosclient.SyncAPI, namespaces map[string]bool) error {
	created, err := api.Namespaces(ctx)
	if err != nil {
		return err
	}
	for _, ns := range created {
		namespaces[configs.Namespace(ns.ID)] = true
	}
	for _, name := range api.ConfigNamespaces(ctx) {
		namespaces[configs.Namespace(name)] = true
	}
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		list, err := api.ListConfigs(ctx, namespace)
		if err != nil {
			return err
		}
		for _, listed := range list {
			c.AddConfig(configs.NewKey(listed.Namespace, listed.Group, listed.DataID))
		}
	}
	return nil
}

// UnseenHome returns a finding if the server is Java Nacos, whose files no API reveals.
func UnseenHome(ctx context.Context, c *nacosclient.Client) []Finding {
	if _, err := c.Get(ctx, distro.OpenAPIPath, nil); err == nil {
		return nil
	}
	return []Finding{note("not checked", "Nacos's plugins and limit rules do not apply in Nactor; they, its settings and its database cannot be seen over the network",
		"on its machine, run nactor upgrade preflight --home with its home directory")}
}

// LostLogin returns a finding if the server requires a login where its successor does not. Call it if
// that has authentication off.
func LostLogin(ctx context.Context, c *nacosclient.Client, protectsManagement bool) []Finding {
	switch {
	case c.RequiresLogin(ctx):
		return []Finding{note("sign-in", "the old server requires a login, but authentication is OFF for Nactor", settings.EnableAuthAdvice)}
	case !protectsManagement && c.RequiresAdminLogin(ctx):
		return []Finding{note("sign-in", "the old server requires a login for its admin API, but Nactor's console and management APIs need none",
			settings.ManagementAuthAdvice)}
	}
	return nil
}
