package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/events"
	"nactor/internal/nacosclient"
)

const configsPath = "/v1/cs/configs"

// Config is a config as the API returns it and --json prints it.
type Config struct {
	DataID  string `json:"dataId"`
	Group   string `json:"group"`
	Type    string `json:"type"`
	MD5     string `json:"md5"`
	Content string `json:"content,omitempty"`
	DataKey string `json:"encryptedDataKey,omitempty"`
	Gray    bool   `json:"hasGrayRelease,omitempty"` // only in lists
	// Decrypted means that Content is plain text, and that the server encrypts what replaces it.
	Decrypted bool `json:"decrypted,omitempty"`
}

// params returns the parameters that name a config, followed by the given names and values.
func params(k configs.Key, more ...string) url.Values {
	v := url.Values{"tenant": {k.Namespace}, "group": {k.Group}, "dataId": {k.DataID}}
	for i := 0; i < len(more); i += 2 {
		v.Set(more[i], more[i+1])
	}
	return v
}

// Config returns a config, or nil if it does not exist. It never returns a gray release.
func (c *Client) Config(ctx context.Context, k configs.Key) (config *Config, err error) {
	err = c.getJSON(ctx, configsPath, params(k, "show", "all"), &config)
	return config, err
}

// SearchConfigs returns the configs that match the group and data ID of a pattern, without content.
func (c *Client) SearchConfigs(ctx context.Context, pattern configs.Key) ([]Config, error) {
	all := []Config{}
	for no := 1; ; no++ {
		var page struct {
			PagesAvailable int
			PageItems      []Config
		}
		query := params(pattern, "search", "blur", "pageNo", strconv.Itoa(no), "pageSize", "100", "withStatus", "true")
		if err := c.getJSON(ctx, configsPath, query, &page); err != nil {
			return nil, err
		}
		for _, item := range page.PageItems {
			if !item.Decrypted {
				item.MD5 = configs.MD5(item.Content)
			}
			all = append(all, Config{DataID: item.DataID, Group: item.Group, Type: item.Type, MD5: item.MD5, Gray: item.Gray})
		}
		if no >= page.PagesAvailable {
			return all, nil
		}
	}
}

// ConfigWrite is new content for a config or, with Tag or BetaIPs, for a gray release.
type ConfigWrite struct {
	Content, DataKey string
	Tag              string
	BetaIPs          []string
	// An attribute that is nil is not sent.
	Type, AppName, Desc, Tags, Use, Effect, Schema *string
}

// Publish publishes p. If cas is set, it does so only if the current content has that MD5; see
// [nacosclient.Stale].
func (c *Client) Publish(ctx context.Context, k configs.Key, p ConfigWrite, cas string) error {
	values, sender := params(k, "content", p.Content, "encryptedDataKey", p.DataKey), c.writer(ctx, cas)
	for name, value := range map[string]*string{
		"type": p.Type, "appName": p.AppName, "desc": p.Desc, "config_tags": p.Tags, "use": p.Use, "effect": p.Effect, "schema": p.Schema,
	} {
		if value != nil {
			values.Set(name, *value)
		}
	}
	if p.Tag != "" {
		values.Set("tag", p.Tag)
	}
	if len(p.BetaIPs) > 0 {
		ips := strings.Join(p.BetaIPs, ",")
		values.Set("betaIps", ips)
		sender = sender.WithHeader("betaIps", ips) // servers read it only as a header
	}
	return c.written(sender.Form(ctx, http.MethodPost, configsPath, values))
}

// DeleteConfig deletes a config. cas is as in [Client.Publish], but Nacos ignores it.
func (c *Client) DeleteConfig(ctx context.Context, k configs.Key, cas string) error {
	return c.written(c.writer(ctx, cas).Send(ctx, http.MethodDelete, configsPath, params(k)))
}

// writer returns a client that sends the condition of a write, and the cause in ctx.
func (c *Client) writer(ctx context.Context, cas string) *nacosclient.Client {
	w := c.WithHeader("casMd5", cas)
	if cause := events.OriginOf(ctx).Cause; cause != "" {
		w = w.WithHeader(events.CauseHeader, string(cause))
	}
	return w
}

// GrayRelease is a beta or tag release as the API returns it and --json prints it.
type GrayRelease struct {
	Tag      string `json:"tag"` // "" for the beta release
	IPs      string `json:"betaIps"`
	MD5      string `json:"md5"`
	DataKey  string `json:"encryptedDataKey,omitempty"`
	Content  string `json:"content,omitempty"`
	Modified int64  `json:"lastModified"`
	Outdated bool   `json:"outdated,omitempty"`
	Rollout  string `json:"rollout,omitempty"`
}

// GrayReleases returns the gray releases of a config. Nacos has no such route.
func (c *Client) GrayReleases(ctx context.Context, k configs.Key) ([]GrayRelease, error) {
	var list struct{ Data []GrayRelease }
	err := c.getJSON(ctx, configsPath+"/releases", params(k), &list)
	return list.Data, err
}

// PromoteGrayRelease publishes g to everyone, unless it has changed, and returns the config. baseMD5,
// if set, is the MD5 that the config must have.
func (c *Client) PromoteGrayRelease(ctx context.Context, k configs.Key, g GrayRelease, baseMD5 string) (Config, error) {
	result := Config{DataID: k.DataID, Group: k.Group}
	err := c.postForData(ctx, configsPath+"/releases/promote", params(k, "tag", g.Tag, "md5", g.MD5, "baseMd5", baseMD5), &result)
	return result, err
}

// StopGrayRelease stops g, unless it has changed; see [nacosclient.Stale].
func (c *Client) StopGrayRelease(ctx context.Context, k configs.Key, g GrayRelease) error {
	values := params(k, "beta", "true")
	if g.Tag != "" {
		values = params(k, "tag", g.Tag)
	}
	return c.written(c.writer(ctx, g.MD5).Send(ctx, http.MethodDelete, configsPath, values))
}
