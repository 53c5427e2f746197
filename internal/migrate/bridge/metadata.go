package bridge

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/configrules"
)

// A config's metadata (type, description, tags) can change while its content does not, and listings
// do not include it. So each sync round also compares the metadata of one config, chosen
// round-robin.

// syncMetadataAndGray syncs the metadata of the next config, and the gray releases that are due.
// local and remote hold the checksums of all configs.
func (c *configSyncer) syncMetadataAndGray(ctx context.Context, local, remote configrules.Sums) error {
	maps.DeleteFunc(c.metaBaseline, func(k configs.Key, _ configrules.Metadata) bool { return c.baseline[k] == "" })
	k, ok := c.nextToCheck(local, remote)
	errs := []error{c.syncGrays(ctx, local, remote, k)}
	if ok {
		errs = append(errs, c.syncMetadata(ctx, k))
	}
	return firstError(errs)
}

func (c *configSyncer) syncMetadata(ctx context.Context, k configs.Key) error {
	remoteConfig, modified, err := c.server.API.Config(ctx, k)
	if err != nil || remoteConfig == nil {
		return err
	}
	localConfig, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil || localConfig == nil || localConfig.MD5 != configs.MD5(remoteConfig.Content) {
		return err // if the content differs, the next round syncs it
	}
	last := c.metaBaseline[k]
	action := configrules.CompareMetadata(last, metadataOf(backup.ConfigOf(localConfig)), metadataOf(remoteConfig))
	winner := localWins
	switch {
	case action == configrules.InSync:
		c.setMetaBaseline(k, remoteConfig)
	case action == configrules.Pull, action == configrules.Conflict && c.remoteIsNewer(modified, localConfig):
		winner = remoteWins
		_, err = c.pull(ctx, k, localConfig.MD5)
	default:
		_, err = c.push(ctx, k, localConfig.MD5)
	}
	if err == nil && action == configrules.Conflict && last != "" {
		c.reportConflict(k.String()+", type, description or tags", winner)
	}
	return err
}

// setMetaBaseline records that both sides have the same metadata for a config.
func (c *configSyncer) setMetaBaseline(k configs.Key, config *backup.Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.metaBaseline[k] = metadataOf(config)
}

// nextToCheck returns the most recently modified config among those whose metadata has not been
// checked since their last local change.
func (c *configSyncer) nextToCheck(local, remote configrules.Sums) (next configs.Key, ok bool) {
	newest := int64(0)
	for k, sum := range local {
		if e := c.cfg.Contents.Configs.Entry(k); remote[k] == sum && e != nil && e.Main != nil && e.Main.Modified != c.metaChecked[k] && e.Main.Modified > newest {
			next, newest = k, e.Main.Modified
		}
	}
	if newest == 0 {
		c.metaChecked = map[configs.Key]int64{} // all checked: start the next round
		return next, false
	}
	c.metaChecked[next] = newest
	return next, true
}

func metadataOf(c *backup.Config) configrules.Metadata {
	return configrules.Metadata(fmt.Sprintf("%q %q %q", configs.TypeOf(c.Type), c.Desc, slices.Sorted(slices.Values(c.Tags))))
}

// remoteIsNewer reports whether a remote change, timestamped by the remote's clock, is later than
// the local one.
func (c *configSyncer) remoteIsNewer(modified int64, localConfig *configs.Config) bool {
	return modified-c.server.ClockOffset().Milliseconds() > localConfig.Modified
}
