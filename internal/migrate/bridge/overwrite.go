package bridge

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/migrate/bridge/merge"
)

// maxNamed limits the names in an error.
const maxNamed = 5

// checkNoOverwrite returns an error if the bridge would replace local content that may be the newer.
func (s *session) checkNoOverwrite(ctx context.Context) error {
	names, err := s.undecidedConfigs(ctx)
	if err != nil {
		return errdefs.Unavailable("compare the configs with those of the remote server: %w", err)
	}
	if len(names) == 0 {
		return nil
	}
	return errdefs.Rejected("the bridge was not started, because the content of %d configs or gray releases differs, and either may be "+
		"the newer: %s. To keep this server's content, publish it on the remote server too. "+
		"To take the remote's for all configs, also those outside the bridge's filters, run: %s --overwrite",
		len(names), strings.Join(names[:min(len(names), maxNamed)], "; "), s.settings.importCommand("configs"))
}

// undecidedConfigs returns the configs and gray releases whose content differs, and has no baseline.
func (s *session) undecidedConfigs(ctx context.Context) (names []string, _ error) {
	c, err := s.newComparer(ctx)
	if err != nil {
		return nil, err
	}
	unknown := map[configs.Name]bool{}
	for _, name := range c.cfg.Contents.Configs.Names() {
		_, known := c.baseline.get(configSubject(name.Key), string(name.Variant)).Fields[fieldContent]
		if !known && c.settings.selectsConfig(name.Key) {
			unknown[name] = true
		}
	}
	if len(unknown) == 0 {
		return nil, nil
	}
	if err := c.list(ctx, nil); err != nil {
		return nil, err
	}
	subjects := map[subject]bool{}
	for name := range unknown {
		if name.Variant != configs.Main || !c.listedAlike(name.Key) { // listings show no gray releases
			subjects[configSubject(name.Key)] = true
		}
	}
	var mu sync.Mutex
	var errs []error
	forEach(ctx, slices.Collect(maps.Keys(subjects)), func(s subject) {
		objects, err := c.inspect(ctx, s)
		mu.Lock()
		defer mu.Unlock()
		errs = append(errs, err)
		for _, o := range objects {
			if !unknown[configs.Name{Key: s.configKey(), Variant: configs.Variant(o.part)}] || o.unreadable != nil {
				continue // what cannot be read is not copied either
			}
			if slices.Contains(merge.Merge(c.baseline.get(s, o.part).Base, o.State).Lost, fieldContent) {
				names = append(names, o.name)
			}
		}
	})
	slices.Sort(names)
	return names, firstError(append(errs, ctx.Err()))
}

// listedAlike reports whether the remote lists a config with the checksum of the local content.
func (c *comparer) listedAlike(k configs.Key) bool {
	e := c.cfg.Contents.Configs.Entry(k)
	return e != nil && e.Main != nil && e.Main.MD5 == c.listing.configs[k].MD5
}
