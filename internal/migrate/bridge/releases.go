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
	"nactor/internal/migrate/bridge/texts"
	"nactor/internal/nacosclient"
)

// Beta releases and releases for tags are copied, too. No list tells of them. So a configuration is read on the other side when its releases
// have changed here, and in its turn.

// releaseLate is how late a Nacos at most tells of a release for a tag that it has taken.
const releaseLate = 15 * time.Second

// releases makes those of configurations the same whose text is so: of all that have changed here, and of the one whose turn it is.
func (c *configurations) releases(ctx context.Context, here, there texts.Sums, turn configs.Key) error {
	ours := map[configs.Name]string{}
	due := map[configs.Key]bool{turn: true}
	for _, name := range c.cfg.Contents.Configs.Names() {
		if name.Variant == configs.Main || here[name.Key] == "" {
			continue
		}
		for of, s := range c.cfg.Contents.Configs.Entry(name.Key).Published(name.Key) {
			if of == name {
				ours[name] = releaseSum(s.MD5, s.IPs)
			}
		}
		if ours[name] != c.released[name] {
			due[name.Key] = true
		}
	}
	for name := range c.released {
		if ours[name] == "" {
			due[name.Key] = true
		}
		if here[name.Key] == "" || there[name.Key] == "" { // they have gone with it, and nobody has removed them if it comes back
			delete(c.released, name)
		}
	}
	maps.DeleteFunc(c.sent, func(_ configs.Name, at time.Time) bool { return time.Since(at) >= releaseLate })
	var errs []error
	for k := range due {
		if sum := here[k]; sum == "" || sum != there[k] || ctx.Err() != nil {
			continue
		}
		if err := c.compareReleases(ctx, k, ours); err != nil {
			errs = append(errs, fmt.Errorf("releases of configuration %s: %w", k, err))
		}
	}
	return first(errs)
}

// compareReleases makes the releases of a configuration the same. ours are the checksums of all that are here.
func (c *configurations) compareReleases(ctx context.Context, k configs.Key, ours map[configs.Name]string) error {
	names := map[configs.Name]bool{}
	var tags []string
	for _, sums := range []map[configs.Name]string{ours, c.released} {
		for name := range sums {
			if name.Key == k && !names[name] {
				names[name] = true
				if tag := name.Variant.Tag(); tag != "" {
					tags = append(tags, tag)
				}
			}
		}
	}
	list, whole, err := c.server.Live.Releases(ctx, k, tags)
	if err != nil {
		return err
	}
	if !whole {
		return errors.New("they are left as they are: the other server gives this machine its beta release in place of those for tags, or does not tell the key of an encrypted one")
	}
	there := map[configs.Name]*backup.Config{}
	for _, x := range list {
		there[x.Name()], names[x.Name()] = x, true
	}
	for name := range names {
		if err := c.settleRelease(ctx, name, ours[name], there[name]); err != nil {
			return err
		}
	}
	return nil
}

// settleRelease makes a release the same on both sides. ours is its checksum here, "" for none. At the first contact, and if both sides have
// changed it, the one of the other side counts.
func (c *configurations) settleRelease(ctx context.Context, name configs.Name, ours string, there *backup.Config) (err error) {
	theirs, last := "", c.released[name]
	if there != nil {
		theirs = releaseSum(configs.MD5(there.Content), there.BetaIPs)
	}
	sum := theirs
	switch {
	case ours == theirs:
	case there == nil && time.Since(c.sent[name]) < releaseLate:
		return nil
	case theirs != last && (theirs != "" || ours == last):
		if there == nil {
			err = c.cfg.Contents.Configs.Remove(ctx, name, by)
		} else {
			_, err = c.cfg.Contents.Put(ctx, &backup.Object{Config: there}, server.Rules{Overwrite: true, By: by})
		}
	case ours == "":
		sum, err = "", c.server.Live.RemoveConfig(ctx, name)
	default:
		config, failed := c.cfg.Contents.Configs.Read(name)
		if failed != nil || config == nil {
			return failed // it has just been removed
		}
		sum, err = releaseSum(config.MD5, config.IPs), c.server.Live.PutConfig(ctx, backup.ConfigOf(config), "")
		c.sent[name] = time.Now()
	}
	if err != nil {
		return err
	}
	if ours != theirs && ours != last && theirs != last {
		winner := winsThere
		if sum != theirs {
			winner = winsHere
		}
		c.conflict(fmt.Sprintf("%s, release %s", name.Key, name.Variant), winner)
	}
	if c.released[name] = sum; sum == "" {
		delete(c.released, name)
	}
	return nil
}

// removeReleases removes there the releases of a configuration that has been removed here. Nacos would keep them, and they would come back with
// the next configuration of that name.
func (c *configurations) removeReleases(ctx context.Context, k configs.Key) error {
	for name := range c.released {
		if name.Key != k {
			continue
		}
		err := c.server.Live.RemoveConfig(ctx, name)
		if _, refused := errors.AsType[*nacosclient.Refusal](err); err != nil && !refused { // Nacos refuses to remove one that has gone already
			return err
		}
	}
	return nil
}

func releaseSum(md5 string, ips []string) string {
	return md5 + " " + strings.Join(slices.Sorted(slices.Values(ips)), ",")
}
