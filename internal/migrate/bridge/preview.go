package bridge

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/migrate/compat"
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
	// ConfigsUndecided are the configs and gray releases that keep the bridge from starting.
	ConfigsUndecided PreviewList `json:"configurationsUndecided,omitzero"`
	// Unsupported is what the remote uses that does not work on this server.
	Unsupported []compat.Finding `json:"unsupported,omitzero"`
}

// PreviewRequest is the body of a preview.
type PreviewRequest struct {
	Settings
	UnsupportedOnly bool `json:"unsupportedOnly,omitempty"` // skip the comparison
}

// PreviewList is a list of names that may be truncated.
type PreviewList struct {
	Count int      `json:"count"`
	Names []string `json:"names,omitempty"`
}

const maxPreviewNames = 1000

func (p *PreviewList) add(name string) {
	p.Count++
	if len(p.Names) < maxPreviewNames {
		p.Names = append(p.Names, name)
	}
}

// Preview is a dry run of [Bridge.Set]: it compares both sides and changes nothing.
func (b *Bridge) Preview(ctx context.Context, body []byte) (out Preview, err error) {
	settings, err := b.parseSettings(body)
	if err != nil {
		return out, err
	}
	s, err := b.probe(ctx, settings)
	if err != nil {
		return out, err
	}
	defer s.server.Close()
	out.Version = s.server.Version()
	var request PreviewRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return out, errdefs.Invalid("invalid request: %v", err)
	}
	if !request.UnsupportedOnly {
		if err := s.previewChanges(ctx, &out); err != nil {
			return out, err
		}
	}
	out.Unsupported = s.unsupported(ctx)
	return out, nil
}

func (s *session) unsupported(ctx context.Context) []compat.Finding {
	findings := append([]compat.Finding{}, compat.UnseenHome(ctx, s.server.Client)...)
	if !s.cfg.Contents.Access.Required() {
		findings = append(findings, compat.LostLogin(ctx, s.server.Client, s.cfg.Contents.Access.ProtectsManagement())...)
	}
	ctx, cancel := context.WithTimeout(ctx, compat.QuickTimeout)
	defer cancel()
	return append(findings, compat.Remote(ctx, s.server.Client, s.cfg.Decrypts)...)
}

func (s *session) previewChanges(ctx context.Context, out *Preview) error {
	keys, err := s.server.API.Keys(ctx)
	if err == nil {
		err = s.previewServices(ctx, keys, out)
	}
	if err != nil {
		return errdefs.Unavailable("list the services of the remote server: %w", err)
	}
	undecided, err := s.undecidedConfigs(ctx)
	if err == nil {
		err = s.previewConfigs(ctx, keys, out)
	}
	if err != nil {
		return errdefs.Unavailable("list the configs of the remote server: %w", err)
	}
	for _, name := range undecided {
		out.ConfigsUndecided.add(name)
	}
	return nil
}

// previewConfigs adds the configs whose content would be copied. It reads only those whose listed
// checksums differ.
func (s *session) previewConfigs(ctx context.Context, services []naming.Key, out *Preview) error {
	c, err := s.newComparer(ctx)
	if err != nil {
		return err
	}
	var namespaces []string
	for _, key := range services {
		namespaces = append(namespaces, key.Namespace)
	}
	c.discovery = c.api.Discover(ctx)
	if err := c.list(ctx, namespaces); err != nil {
		return err
	}
	if seeded, err := c.seeded(); err != nil {
		return err
	} else if !seeded {
		c.seed()
	}
	subjects := slices.DeleteFunc(slices.SortedFunc(maps.Keys(c.configSubjects()), subject.compare), func(s subject) bool {
		return c.listedAlike(s.configKey())
	})
	var mu sync.Mutex
	plans, errs := map[subject]merge.Plan{}, slices.Collect(maps.Values(c.listing.failed))
	forEach(ctx, subjects, func(s subject) {
		objects, err := c.inspect(ctx, s)
		mu.Lock()
		defer mu.Unlock()
		errs = append(errs, err)
		if err == nil && objects[0].unreadable == nil {
			plans[s] = merge.Merge(c.baseline.get(s, "").Base, objects[0].State)
		}
	})
	for _, s := range subjects {
		switch p := plans[s]; {
		case p.Action == merge.CreateLocal:
			out.ConfigsLocal.add(s.configKey().String())
		case slices.Contains(p.Pull, fieldContent):
			out.ConfigsReplaced.add(s.configKey().String())
		case slices.Contains(p.Push, fieldContent):
			out.ConfigsRemote.add(s.configKey().String())
		}
	}
	return firstError(append(errs, ctx.Err()))
}

func (s *session) previewServices(ctx context.Context, keys []naming.Key, out *Preview) error {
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
