package bridge

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/texts"
)

// What is said about a configuration, such as its type and description, may change while its text stays. Lists do not tell it. So after
// each comparison of the texts one configuration is read on both sides.

// details has the same said about one configuration on both sides, and its releases be the same. here and there have the checksums of all.
func (c *configurations) details(ctx context.Context, here, there texts.Sums) error {
	maps.DeleteFunc(c.said, func(k configs.Key, _ texts.Details) bool { return c.common[k] == "" })
	k, ok := c.next(here, there)
	errs := []error{c.releases(ctx, here, there, k)}
	if ok {
		errs = append(errs, c.detail(ctx, k))
	}
	return first(errs)
}

func (c *configurations) detail(ctx context.Context, k configs.Key) error {
	theirs, changed, err := c.server.Live.Config(ctx, k)
	if err != nil || theirs == nil {
		return err
	}
	ours, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil || ours == nil || ours.MD5 != configs.MD5(theirs.Content) {
		return err // another text is seen by the next comparison
	}
	last := c.said[k]
	action := texts.CompareDetails(last, detailsOf(backup.ConfigOf(ours)), detailsOf(theirs))
	winner := winsHere
	switch {
	case action == texts.Remember:
		c.agree(k, theirs)
	case action == texts.Bring, action == texts.Decide && c.later(changed, ours):
		winner = winsThere
		_, err = c.bring(ctx, k, ours.MD5)
	default:
		_, err = c.send(ctx, k, ours.MD5)
	}
	if err == nil && action == texts.Decide && last != "" {
		c.conflict(k.String()+", type, description or labels", winner)
	}
	return err
}

// agree notes that both sides say the same about a configuration.
func (c *configurations) agree(k configs.Key, config *backup.Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.said[k] = detailsOf(config)
}

// next returns the configuration whose turn it is: of those that were not looked at since they changed here, the newest.
func (c *configurations) next(here, there texts.Sums) (next configs.Key, ok bool) {
	newest := int64(0)
	for k, sum := range here {
		if e := c.cfg.Contents.Configs.Entry(k); there[k] == sum && e != nil && e.Main != nil && e.Main.Modified != c.looked[k] && e.Main.Modified > newest {
			next, newest = k, e.Main.Modified
		}
	}
	if newest == 0 {
		c.looked = map[configs.Key]int64{} // everyone has had a turn
		return next, false
	}
	c.looked[next] = newest
	return next, true
}

func detailsOf(c *backup.Config) texts.Details {
	return texts.Details(fmt.Sprintf("%q %q %q", configs.TypeOf(c.Type), c.Desc, slices.Sorted(slices.Values(c.Tags))))
}

// later reports whether the other side's change, at a time of its clock, came after ours.
func (c *configurations) later(changed int64, ours *configs.Config) bool {
	return changed-c.server.Ahead().Milliseconds() > ours.Modified
}
