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

// RestoreConfigurations makes the namespaces and configurations of a Java node those of one of our nodes, and
// returns how many configurations differed. A Java node that keeps them in itself has none when it comes back,
// and its clients would forget what they have.
func (c *Cluster) RestoreConfigurations(ctx context.Context, from *nacosclient.Client, java string) (int, error) {
	to := c.Client.Catalog(java)
	defer to.Close()
	there := map[string]*backup.Object{}
	for _, kind := range []backup.Kind{backup.Namespaces, backup.Configurations} {
		for o, err := range to.Contents(ctx, kind) {
			if errors.As(err, new(*backup.Untold)) {
				continue
			}
			if err != nil {
				return 0, err
			}
			there[o.ID()] = o // ids of configurations have slashes
		}
	}
	for o, err := range from.Contents(ctx, backup.Namespaces) {
		if err != nil {
			return 0, err
		}
		if there[o.ID()] != nil {
			continue
		}
		n := o.Namespace
		if _, err := to.Form(ctx, "POST", "/v1/console/namespaces", url.Values{
			"customNamespaceId": {n.ID}, "namespaceName": {n.Name}, "namespaceDesc": {n.Description}}); err != nil {
			return 0, fmt.Errorf("create namespace %s: %w", n.ID, err)
		}
	}
	changed := 0
	var all errgroup.Group // clients that ask meanwhile are told that there is no such configuration
	all.SetLimit(publishedAtOnce)
	for o, err := range from.Contents(ctx, backup.Configurations) {
		if err != nil {
			return changed, errors.Join(err, all.Wait())
		}
		old := there[o.ID()]
		delete(there, o.ID())
		if old != nil && old.Config.Content == o.Config.Content {
			continue
		}
		changed++
		all.Go(func() error {
			if err := publish(ctx, to, o.Config); err != nil {
				return fmt.Errorf("publish configuration %s: %w", o.ID(), err)
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return changed, err
	}
	for id, o := range there {
		if o.Config == nil {
			continue
		}
		if err := remove(ctx, to, o.Config); err != nil {
			return changed, fmt.Errorf("remove configuration %s: %w", id, err)
		}
		changed++
	}
	return changed, nil
}

const publishedAtOnce = 16

const configsPath = "/v1/cs/configs"

func nameOf(c *backup.Config) url.Values {
	return url.Values{"dataId": {c.DataID}, "group": {c.Group}, "tenant": {c.Namespace}}
}

func publish(ctx context.Context, to *nacosclient.Client, c *backup.Config) error {
	values := nameOf(c)
	for name, v := range map[string]string{
		"content": c.Content, "type": c.Type, "appName": c.AppName, "config_tags": strings.Join(c.Tags, ","), "desc": c.Desc, "use": c.Use,
		"effect": c.Effect, "schema": c.Schema, "tag": c.Name().Variant.Tag(),
	} {
		if v != "" {
			values.Set(name, v)
		}
	}
	if c.Name().Variant == configs.Beta {
		to = to.With("betaIps", strings.Join(c.BetaIPs, ","))
	}
	_, err := to.Form(ctx, "POST", configsPath, values)
	return err
}

func remove(ctx context.Context, to *nacosclient.Client, c *backup.Config) error {
	values := nameOf(c)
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
