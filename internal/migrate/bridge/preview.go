package bridge

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/configrules"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
)

// Preview describes what a bridge would do when started. Each list has at most [maxPreviewNames]
// names.
type Preview struct {
	Version string `json:"version"` // of the remote
	// Services that would gain instances on each side, with the number of instances.
	ServicesLocal  PreviewList `json:"servicesHere"`
	ServicesRemote PreviewList `json:"servicesThere"`
	// Configs that would be created on each side, and those whose local content would be replaced.
	ConfigsLocal    PreviewList `json:"configurationsHere"`
	ConfigsRemote   PreviewList `json:"configurationsThere"`
	ConfigsReplaced PreviewList `json:"configurationsReplaced"`
}

// PreviewList is a list of names that may be truncated.
type PreviewList struct {
	Count int      `json:"count"`
	Names []string `json:"names,omitempty"`
}

const maxPreviewNames = 1000

func (p *PreviewList) add(name string) {
	if p.Count++; len(p.Names) < maxPreviewNames {
		p.Names = append(p.Names, name)
	}
}

// Preview is a dry run of [Bridge.Set]: it compares both sides and changes nothing.
func (b *Bridge) Preview(ctx context.Context, body []byte) (out Preview, err error) {
	s, err := b.probe(ctx, body)
	if err != nil {
		return out, err
	}
	defer s.server.Close()
	out.Version = s.server.Version()
	if err := s.previewServices(ctx, &out); err != nil {
		return out, naming.Unavailable("list the services of the remote server: %w", err)
	}
	remote, _, err := s.server.API.Checksums(ctx, s.localNamespaces())
	if err != nil {
		return out, naming.Unavailable("list the configs of the remote server: %w", err)
	}
	local, remote := s.selectedSums(remote)
	c := &configSyncer{session: s}
	if err := c.loadBaseline(); err != nil {
		return out, err
	}
	c.pruneInherited(local, remote)
	for _, step := range configrules.Compare(c.baseline, local, remote) {
		_, exists := local[step.Key]
		switch {
		case step.Action == configrules.Push:
			out.ConfigsRemote.add(step.Key.String())
		case step.Action == configrules.Pull && exists, step.Action == configrules.Conflict:
			out.ConfigsReplaced.add(step.Key.String())
		case step.Action == configrules.Pull:
			out.ConfigsLocal.add(step.Key.String())
		}
	}
	return out, nil
}

func (s *session) previewServices(ctx context.Context, out *Preview) error {
	keys, err := s.server.API.Keys(ctx)
	if err != nil {
		return err
	}
	remote := map[naming.Key][]*naming.Instance{}
	seen := map[string]bool{}
	for _, key := range keys {
		if !seen[key.Namespace] {
			seen[key.Namespace] = true
			all, err := s.server.Instances(ctx, key.Namespace)
			if err != nil {
				return err
			}
			maps.Copy(remote, all)
		}
	}
	for key := range s.cfg.Views.Services("") {
		if _, known := remote[key]; !known {
			remote[key] = nil
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(remote), naming.Key.Compare) {
		if !s.settings.selects(key) {
			continue
		}
		localInstances, remoteInstances := services.Applications(s.cfg.Views.View(key)), remote[key]
		countMissing := func(list, all []*naming.Instance) (n int) {
			for _, in := range all {
				if !slices.ContainsFunc(list, func(o *naming.Instance) bool { return o.IP == in.IP && o.Port == in.Port }) {
					n++
				}
			}
			return n
		}
		if n := countMissing(localInstances, remoteInstances); n > 0 {
			out.ServicesLocal.add(fmt.Sprintf("%s: %d", key, n))
		}
		if n := countMissing(remoteInstances, localInstances); n > 0 {
			out.ServicesRemote.add(fmt.Sprintf("%s: %d", key, n))
		}
	}
	return nil
}

// selectedSums returns the checksums of the selected configs on both sides. The argument holds all
// of the remote's checksums and is filtered in place.
func (s *session) selectedSums(all configrules.Sums) (local, remote configrules.Sums) {
	local = configrules.Sums{}
	for _, name := range s.cfg.Contents.Configs.Names() {
		if sum := s.localSum(name.Key); sum != "" && name.Variant == configs.Main && s.settings.selectsConfig(name.Key) {
			local[name.Key] = sum
		}
	}
	maps.DeleteFunc(all, func(k configs.Key, _ string) bool { return !s.settings.selectsConfig(k) })
	return local, all
}

// localNamespaces returns the namespaces of the selected local configs.
func (s *session) localNamespaces() map[string]bool {
	used := map[string]bool{}
	for _, name := range s.cfg.Contents.Configs.Names() {
		if s.settings.selectsConfig(name.Key) {
			used[name.Namespace] = true
		}
	}
	return used
}

// localSum returns the checksum of a local config, or "" if it does not exist.
func (s *session) localSum(k configs.Key) string {
	if e := s.cfg.Contents.Configs.Entry(k); e != nil && e.Main != nil {
		return e.Main.MD5
	}
	return ""
}
