package nacosclient

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// From 2.5 on Nacos lists the releases of configurations for tags nowhere, but its history tells of them.

const (
	gray        = "gray" // what Nacos calls beta releases and those for tags
	tagged      = "tag_" // how their names begin for tags
	historySize = 500    // the most that the history tells at a time
)

const oldTags = "releases of configurations for tags that were published so long ago that the history has no entry any more, if there are any"

// release is an entry of the history.
type release struct{ ID, PublishType, GrayName string }

// keepsHistoryOfTags reports whether a Nacos before 3.0 has these entries.
func (c *Client) keepsHistoryOfTags(ctx context.Context) bool {
	state, err := c.State(ctx)
	return err == nil && naming.ParseNacosVersion(state.Version).AtLeast(2, 5)
}

// releasesFor returns entries of a history that tells of releases for tags.
func releasesFor(tags []string) (out []release) {
	for _, tag := range tags {
		out = append(out, release{GrayName: tagged + tag})
	}
	return out
}

// Releases returns the releases of a configuration: the beta release, and those for tags that are asked for or that the history knows.
// whole: there are no others that are known and not told.
func (c *Client) Releases(ctx context.Context, k configs.Key, tags []string) ([]*backup.Config, bool, error) {
	name := nameOf(k)
	told, err := c.config(ctx, name)
	if err != nil || len(told.all) == 0 {
		return nil, false, err
	}
	history, err := pages[release](ctx, c, "/v1/cs/history", name.query("search", "accurate"), historySize)
	if err == nil {
		err = c.addTagReleases(ctx, name, &told, append(history, releasesFor(tags)...))
	}
	return told.releases(err)
}

func (t toldConfig) releases(err error) ([]*backup.Config, bool, error) {
	if err != nil || len(t.all) == 0 {
		return nil, false, err
	}
	return t.all[1:], len(t.untold) == 0, nil
}

// addTagReleases adds the releases for tags to a configuration.
func (c *Client) addTagReleases(ctx context.Context, name configName, told *toldConfig, history []release) error {
	main, others := told.all[0], told.all[1:]
	var tags []string
	for _, r := range history {
		if tag, ok := strings.CutPrefix(r.GrayName, tagged); ok && !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	slices.Sort(tags)
	for _, tag := range tags {
		text, err := c.Get(ctx, configsPath, name.query("tag", tag))
		if isUnknown(err) {
			continue // it was removed since
		}
		if err != nil {
			return err
		}
		if slices.ContainsFunc(others, func(beta *backup.Config) bool { return beta.Content == string(text) }) {
			told.untold = append(told.untold, fmt.Sprintf("the release of configuration %s for the tag %s: this machine gets the beta release instead; run this command on another one", name.key(), tag))
			continue
		}
		if main.EncryptedDataKey != "" {
			told.untold = append(told.untold, fmt.Sprintf("the release of configuration %s for the tag %s: it is encrypted, and its key is not told", name.key(), tag))
			continue
		}
		told.all = append(told.all, &backup.Config{Namespace: main.Namespace, Group: main.Group, DataID: main.DataID, Release: string(configs.TagRelease(tag)),
			Type: main.Type, AppName: main.AppName, Content: string(text)})
	}
	return nil
}
