package handover

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"golang.org/x/sync/errgroup"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/nacosclient"
)

// RestoreConfigs makes a Java node's namespaces and configs match those of a Nactor node, and
// returns how many configs differed. After a rollback, a Java node with embedded storage starts
// empty, and its clients would drop their configs.
func (c *Cluster) RestoreConfigs(ctx context.Context, from *nacosclient.Client, java string) (int, error) {
	to := c.Client.Catalog(java)
	defer to.Close()
	existing := map[string]*backup.Object{}
	for _, kind := range []backup.Kind{backup.Namespaces, backup.Configs} {
		for o, err := range to.Contents(ctx, kind) {
			if errors.As(err, new(*backup.OmittedError)) {
				continue
			}
			if err != nil {
				return 0, err
			}
			existing[o.ID()] = o // config IDs contain slashes, so the kinds cannot collide
		}
	}
	for o, err := range from.Contents(ctx, backup.Namespaces) {
		if err != nil {
			return 0, err
		}
		if existing[o.ID()] != nil {
			continue
		}
		n := o.Namespace
		if _, err := to.Form(ctx, "POST", "/v1/console/namespaces", url.Values{
			"customNamespaceId": {n.ID}, "namespaceName": {n.Name}, "namespaceDesc": {n.Description}}); err != nil {
			return 0, fmt.Errorf("create namespace %s: %w", n.ID, err)
		}
	}
	changed := 0
	var group errgroup.Group // publish in parallel: clients get "config not found" meanwhile
	group.SetLimit(publishConcurrency)
	for o, err := range from.Contents(ctx, backup.Configs) {
		if err != nil {
			return changed, errors.Join(err, group.Wait())
		}
		old := existing[o.ID()]
		delete(existing, o.ID())
		if old != nil && old.Config.Content == o.Config.Content {
			continue
		}
		changed++
		group.Go(func() error {
			if err := publish(ctx, to, o.Config); err != nil {
				return fmt.Errorf("publish config %s: %w", o.ID(), err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return changed, err
	}
	for id, o := range existing {
		if o.Config == nil {
			continue
		}
		if err := remove(ctx, to, o.Config); err != nil {
			return changed, fmt.Errorf("remove config %s: %w", id, err)
		}
		changed++
	}
	return changed, nil
}

const publishConcurrency = 16

const configsPath = "/v1/cs/configs"

func keyParams(c *backup.Config) url.Values {
	return url.Values{"dataId": {c.DataID}, "group": {c.Group}, "tenant": {c.Namespace}}
}

func publish(ctx context.Context, to *nacosclient.Client, c *backup.Config) error {
	values := keyParams(c)
	for name, v := range map[string]string{
		"content": c.Content, "type": c.Type, "appName": c.AppName, "config_tags": strings.Join(c.Tags, ","), "desc": c.Desc, "use": c.Use,
		"effect": c.Effect, "schema": c.Schema, "tag": c.Name().Variant.Tag(),
	} {
		if v != "" {
			values.Set(name, v)
		}
	}
	if c.Name().Variant == configs.Beta {
		to = to.WithHeader("betaIps", strings.Join(c.BetaIPs, ","))
	}
	_, err := to.Form(ctx, "POST", configsPath, values)
	return err
}

func remove(ctx context.Context, to *nacosclient.Client, c *backup.Config) error {
	values := keyParams(c)
	switch v := c.Name().Variant; v {
	case configs.Main:
	case configs.Beta:
		values.Set("beta", "true")
	default:
		values.Set("tag", v.Tag())
	}
	_, err := to.Send(ctx, "DELETE", configsPath, values)
	return err
}
