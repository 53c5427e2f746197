package nacosclient

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"nactor/internal/configs"
)

// releasesPath lists the gray releases of a config. Nacos does not have it.
const releasesPath = configsPath + "/releases"

// ConfigAPI reads and writes the configs of a directory, with the permissions of an ordinary user.
type ConfigAPI struct {
	*SyncAPI
	nactor bool
}

// ConfigAPI finds out what the server supports.
func (c *Client) ConfigAPI(ctx context.Context) (*ConfigAPI, error) {
	_, err := c.Get(ctx, releasesPath, nil)
	if _, noResponse := errors.AsType[*TransportError](err); noResponse {
		return nil, err
	}
	if !NoSuchAPI(err) {
		// Whatever version Nactor reports, its HTTP API takes data keys and casMd5 as Nacos 2.3 does.
		return &ConfigAPI{c.WithHeader(configs.DirectoryHeader, "true").SyncAPI("2.3.0"), true}, nil
	}
	state, err := c.State(ctx)
	return &ConfigAPI{c.SyncAPI(state.Version), false}, err
}

// Config is like [SyncAPI.Config], but a config that is [ConfigState.Decrypted] comes as plain text.
func (a *ConfigAPI) Config(ctx context.Context, k configs.Key, tags []string) (*ConfigState, error) {
	return configReader{Client: a.c, api: a.dialect, version: a.version, plaintext: true}.read(ctx, nameOf(k), tags)
}

// GrayReleases returns the gray releases of a config, sorted, and the ID of its rollout, if any. Nacos
// before 2.5 reveals no tag releases.
func (a *ConfigAPI) GrayReleases(ctx context.Context, state *ConfigState) (list []configs.Variant, rollout string, err error) {
	for v := range state.Variants {
		list = append(list, v)
	}
	for v := range state.Unreadable {
		list = append(list, v)
	}
	if a.nactor {
		var releases struct {
			Data []struct{ Tag, Rollout string }
		}
		if err := a.c.getJSON(ctx, releasesPath, nameOf(state.Key).query("show", "all"), &releases); err != nil {
			return nil, "", err
		}
		for _, r := range releases.Data {
			rollout = cmp.Or(rollout, r.Rollout)
			if r.Tag != "" {
				list = append(list, configs.TagVariant(r.Tag))
			}
		}
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(v configs.Variant) bool { return v == configs.Main }), rollout, nil
}

// MarkApplied makes the source of a config [configs.Applied], by publishing the content that it has.
func (a *ConfigAPI) MarkApplied(ctx context.Context, state *ConfigState) error {
	path, form := a.configParams(state.Key)
	form.Set("content", state.main.Content)
	return a.acknowledged(a.c.WithHeader("casMd5", state.main.MD5).Form(ctx, http.MethodPost, path, form))
}

// RemoveIf deletes a config if its content has an MD5. Nacos ignores the condition.
func (a *ConfigAPI) RemoveIf(ctx context.Context, k configs.Key, md5 string) error {
	path, query := a.configParams(k)
	return a.acknowledged(a.c.WithHeader("casMd5", md5).Send(ctx, http.MethodDelete, path, query))
}

// Stale reports whether a write was rejected because its compare-and-set failed.
func Stale(err error) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && strings.Contains(e.Reason, configs.ErrStale.Error())
}
