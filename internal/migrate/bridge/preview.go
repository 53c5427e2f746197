package bridge

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/migrate/bridge/texts"
	"nactor/internal/naming"
)

// Preview is what a bridge would do at its beginning. The lists have at most [mostPreviewed] names each.
type Preview struct {
	Version string `json:"version"` // of the other side
	// Services whose instances would be listed on a side that does not list them yet, with how many.
	ServicesHere  Previewed `json:"servicesHere"`
	ServicesThere Previewed `json:"servicesThere"`
	// Configurations that would be new on a side, and those whose text here would be replaced.
	ConfigurationsHere     Previewed `json:"configurationsHere"`
	ConfigurationsThere    Previewed `json:"configurationsThere"`
	ConfigurationsReplaced Previewed `json:"configurationsReplaced"`
}

// Previewed is a list that may be cut short.
type Previewed struct {
	Count int      `json:"count"`
	Names []string `json:"names,omitempty"`
}

const mostPreviewed = 1000

func (p *Previewed) add(name string) {
	if p.Count++; len(p.Names) < mostPreviewed {
		p.Names = append(p.Names, name)
	}
}

// Preview looks at both sides and changes nothing.
func (b *Bridge) Preview(ctx context.Context, text []byte) (out Preview, err error) {
	s, err := b.try(ctx, text)
	if err != nil {
		return out, err
	}
	defer s.server.Close()
	out.Version = s.server.Version()
	if err := s.previewServices(ctx, &out); err != nil {
		return out, naming.Unavailable("read the services of the other side: %w", err)
	}
	there, _, err := s.server.Live.Sums(ctx, s.namespacesHere())
	if err != nil {
		return out, naming.Unavailable("read the configurations of the other side: %w", err)
	}
	here, there := s.chosen(there)
	c := &configurations{session: s}
	if err := c.recall(); err != nil {
		return out, err
	}
	c.resume(here, there)
	for _, step := range texts.Compare(c.common, here, there) {
		_, is := here[step.Key]
		switch {
		case step.Action == texts.Send:
			out.ConfigurationsThere.add(step.Key.String())
		case step.Action == texts.Bring && is, step.Action == texts.Decide:
			out.ConfigurationsReplaced.add(step.Key.String())
		case step.Action == texts.Bring:
			out.ConfigurationsHere.add(step.Key.String())
		}
	}
	return out, nil
}

func (s *session) previewServices(ctx context.Context, out *Preview) error {
	keys, err := s.server.Live.Keys(ctx)
	if err != nil {
		return err
	}
	there := map[naming.Key][]*naming.Instance{}
	read := map[string]bool{}
	for _, key := range keys {
		if !read[key.Namespace] {
			read[key.Namespace] = true
			all, err := s.server.Instances(ctx, key.Namespace)
			if err != nil {
				return err
			}
			maps.Copy(there, all)
		}
	}
	for key := range s.cfg.Views.Services("") {
		if _, known := there[key]; !known {
			there[key] = nil
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(there), naming.Key.Compare) {
		if !s.settings.selects(key) {
			continue
		}
		ours, theirs := services.Applications(s.cfg.Views.View(key)), there[key]
		lacks := func(list, all []*naming.Instance) (n int) {
			for _, in := range all {
				if !slices.ContainsFunc(list, func(o *naming.Instance) bool { return o.IP == in.IP && o.Port == in.Port }) {
					n++
				}
			}
			return n
		}
		if n := lacks(ours, theirs); n > 0 {
			out.ServicesHere.add(fmt.Sprintf("%s: %d", key, n))
		}
		if n := lacks(theirs, ours); n > 0 {
			out.ServicesThere.add(fmt.Sprintf("%s: %d", key, n))
		}
	}
	return nil
}

// chosen returns the checksums of the chosen configurations on both sides.
func (s *session) chosen(all texts.Sums) (here, there texts.Sums) {
	here = texts.Sums{}
	for _, name := range s.cfg.Contents.Configs.Names() {
		if sum := s.sum(name.Key); sum != "" && name.Variant == configs.Main && s.settings.selectsConfig(name.Key) {
			here[name.Key] = sum
		}
	}
	maps.DeleteFunc(all, func(k configs.Key, _ string) bool { return !s.settings.selectsConfig(k) })
	return here, all
}

// namespacesHere returns those of the chosen configurations here.
func (s *session) namespacesHere() map[string]bool {
	used := map[string]bool{}
	for _, name := range s.cfg.Contents.Configs.Names() {
		if s.settings.selectsConfig(name.Key) {
			used[name.Namespace] = true
		}
	}
	return used
}

// sum returns the checksum of a configuration here, "" if there is none.
func (s *session) sum(k configs.Key) string {
	if e := s.cfg.Contents.Configs.Entry(k); e != nil && e.Main != nil {
		return e.Main.MD5
	}
	return ""
}
