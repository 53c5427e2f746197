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

// Since 2.5, Nacos has no listing of tag gray releases, but they appear in the history.

const (
	publishTypeGray = "gray" // of beta and tag releases
	tagPrefix       = "tag_" // of a tag release's gray name
	historyPageSize = 500    // the maximum that Nacos allows
)

const expiredTagsNote = "tag gray releases whose history entries have expired, if any"

// historyEntry is an entry of a config's history.
type historyEntry struct{ ID, PublishType, GrayName string }

// hasGrayHistory reports whether the history of a Nacos before 3.0 includes gray releases.
func (c *Client) hasGrayHistory(ctx context.Context) bool {
	state, err := c.State(ctx)
	return err == nil && naming.ParseNacosVersion(state.Version).AtLeast(2, 5)
}

// entriesForTags returns synthetic history entries for the given tags.
func entriesForTags(tags []string) (out []historyEntry) {
	for _, tag := range tags {
		out = append(out, historyEntry{GrayName: tagPrefix + tag})
	}
	return out
}

// GrayReleases returns the gray releases of a config: the beta release, and the tag releases that
// are named in tags or in the history. The bool reports whether all known releases could be read.
func (c *Client) GrayReleases(ctx context.Context, k configs.Key, tags []string) ([]*backup.Config, bool, error) {
	name := nameOf(k)
	export, err := c.config(ctx, name)
	if err != nil || len(export.variants) == 0 {
		return nil, false, err
	}
	history, err := readAllPages[historyEntry](ctx, c, "/v1/cs/history", name.query("search", "accurate"), historyPageSize)
	if err == nil {
		err = c.addTagReleases(ctx, name, &export, append(history, entriesForTags(tags)...))
	}
	return export.grays(err)
}

func (t configExport) grays(err error) ([]*backup.Config, bool, error) {
	if err != nil || len(t.variants) == 0 {
		return nil, false, err
	}
	return t.variants[1:], len(t.skipped) == 0, nil
}

// addTagReleases adds the tag releases that the history names to an export.
func (c *Client) addTagReleases(ctx context.Context, name configName, export *configExport, history []historyEntry) error {
	main, others := export.variants[0], export.variants[1:]
	var tags []string
	for _, r := range history {
		if tag, ok := strings.CutPrefix(r.GrayName, tagPrefix); ok && !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	slices.Sort(tags)
	for _, tag := range tags {
		content, err := c.Get(ctx, configsPath, name.query("tag", tag))
		if isNotFound(err) {
			continue // deleted since
		}
		if err != nil {
			return err
		}
		if slices.ContainsFunc(others, func(beta *backup.Config) bool { return beta.Content == string(content) }) {
			export.skipped = append(export.skipped, fmt.Sprintf("the gray release of config %s for tag %s: the server returns the beta release to this machine instead; run this command from another machine", name.key(), tag))
			continue
		}
		if main.EncryptedDataKey != "" {
			export.skipped = append(export.skipped, fmt.Sprintf("the gray release of config %s for tag %s: it is encrypted, and the server does not return its key", name.key(), tag))
			continue
		}
		export.variants = append(export.variants, &backup.Config{Namespace: main.Namespace, Group: main.Group, DataID: main.DataID, GrayRelease: string(configs.TagVariant(tag)),
			Type: main.Type, AppName: main.AppName, Content: string(content)})
	}
	return nil
}
