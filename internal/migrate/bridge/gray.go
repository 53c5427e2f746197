package bridge

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/configrules"
	"nactor/internal/nacosclient"
)

// Gray releases (beta and tag) are synced too, but the remote's config listing does not include
// them. They are therefore read one config at a time: when they have changed locally, and otherwise
// round-robin.

// grayVisibilityDelay is the maximum delay between Nacos accepting a tag release and serving it.
const grayVisibilityDelay = 15 * time.Second

// syncGrays syncs the gray releases that have changed locally, and those of next, the config whose
// turn it is in the round-robin. It skips configs whose main content differs between the sides.
func (c *configSyncer) syncGrays(ctx context.Context, local, remote configrules.Sums, next configs.Key) error {
	localSums := map[configs.Name]string{}
	due := map[configs.Key]bool{next: true}
	for _, name := range c.cfg.Contents.Configs.Names() {
		if name.Variant == configs.Main || local[name.Key] == "" {
			continue
		}
		for published, s := range c.cfg.Contents.Configs.Entry(name.Key).Published(name.Key) {
			if published == name {
				localSums[name] = graySum(s.MD5, s.IPs)
			}
		}
		if localSums[name] != c.grayBaseline[name] {
			due[name.Key] = true
		}
	}
	for name := range c.grayBaseline {
		if localSums[name] == "" {
			due[name.Key] = true
		}
		if local[name.Key] == "" || remote[name.Key] == "" { // deleted with its config; must not count as a deletion if the config is recreated
			delete(c.grayBaseline, name)
		}
	}
	maps.DeleteFunc(c.grayPushedAt, func(_ configs.Name, at time.Time) bool { return time.Since(at) >= grayVisibilityDelay })
	var errs []error
	for k := range due {
		if sum := local[k]; sum == "" || sum != remote[k] || ctx.Err() != nil {
			continue
		}
		if err := c.syncGraysOf(ctx, k, localSums); err != nil {
			errs = append(errs, fmt.Errorf("gray releases of config %s: %w", k, err))
		}
	}
	return firstError(errs)
}

// syncGraysOf syncs the gray releases of one config. localSums holds the checksums of all local
// gray releases.
func (c *configSyncer) syncGraysOf(ctx context.Context, k configs.Key, localSums map[configs.Name]string) error {
	names := map[configs.Name]bool{}
	var tags []string
	for _, sums := range []map[configs.Name]string{localSums, c.grayBaseline} {
		for name := range sums {
			if name.Key == k && !names[name] {
				names[name] = true
				if tag := name.Variant.Tag(); tag != "" {
					tags = append(tags, tag)
				}
			}
		}
	}
	list, complete, err := c.server.API.GrayReleases(ctx, k, tags)
	if err != nil {
		return err
	}
	if !complete {
		return errors.New("not synced: the remote server returns the beta release to this machine instead of the tag releases, or does not return the key of an encrypted one")
	}
	remote := map[configs.Name]*backup.Config{}
	for _, x := range list {
		remote[x.Name()], names[x.Name()] = x, true
	}
	for name := range names {
		if err := c.syncGray(ctx, name, localSums[name], remote[name]); err != nil {
			return err
		}
	}
	return nil
}

// syncGray syncs one gray release. localSum is "" if it does not exist locally. The remote wins on
// the first sync, and when both sides have changed it.
func (c *configSyncer) syncGray(ctx context.Context, name configs.Name, localSum string, remote *backup.Config) (err error) {
	remoteSum, last := "", c.grayBaseline[name]
	if remote != nil {
		remoteSum = graySum(configs.MD5(remote.Content), remote.BetaIPs)
	}
	sum := remoteSum
	switch {
	case localSum == remoteSum:
	case remote == nil && time.Since(c.grayPushedAt[name]) < grayVisibilityDelay:
		return nil
	case remoteSum != last && (remoteSum != "" || localSum == last):
		if remote == nil {
			err = c.cfg.Contents.Configs.Remove(ctx, name, bridgeAuthor)
		} else {
			_, err = c.cfg.Contents.Put(ctx, &backup.Object{Config: remote}, server.PutOptions{Overwrite: true, By: bridgeAuthor})
		}
	case localSum == "":
		sum, err = "", c.server.API.RemoveConfig(ctx, name)
	default:
		config, readErr := c.cfg.Contents.Configs.Read(name)
		if readErr != nil || config == nil {
			return readErr // nil if it has just been deleted
		}
		sum, err = graySum(config.MD5, config.IPs), c.server.API.PutConfig(ctx, backup.ConfigOf(config), "")
		c.grayPushedAt[name] = time.Now()
	}
	if err != nil {
		return err
	}
	if localSum != remoteSum && localSum != last && remoteSum != last {
		winner := remoteWins
		if sum != remoteSum {
			winner = localWins
		}
		c.reportConflict(fmt.Sprintf("%s, release %s", name.Key, name.Variant), winner)
	}
	if c.grayBaseline[name] = sum; sum == "" {
		delete(c.grayBaseline, name)
	}
	return nil
}

// removeRemoteGrays deletes the remote gray releases of a config that was deleted locally. Nacos
// would keep them, and they would reappear with the next config of that name.
func (c *configSyncer) removeRemoteGrays(ctx context.Context, k configs.Key) error {
	for name := range c.grayBaseline {
		if name.Key != k {
			continue
		}
		err := c.server.API.RemoveConfig(ctx, name)
		if _, rejected := errors.AsType[*nacosclient.StatusError](err); err != nil && !rejected { // Nacos rejects deleting one that is already gone
			return err
		}
	}
	return nil
}

func graySum(md5 string, ips []string) string {
	return md5 + " " + strings.Join(slices.Sorted(slices.Values(ips)), ",")
}
